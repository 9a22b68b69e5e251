/* The derivation of keys is part of the stored format, and must never change. */
#include "backup/seal/keys.h"

#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check_hex(const uint8_t key[SIGN_KEY_LEN], const char *expected)
{
    char hex[2 * SIGN_KEY_LEN + 1];
    for (size_t i = 0; i < SIGN_KEY_LEN; i++)
        snprintf(hex + 2 * i, 3, "%02x", key[i]);
    assert_string_equal(hex, expected);
}

/* The expected values come from Python's hmac module and `openssl pkey`. */
static void the_derived_keys_are_the_documented_ones(void **state)
{
    (void)state;
    struct age_identity id = {0};
    struct backup_keys k = {0};
    memset(id.secret, 0x42, sizeof(id.secret));
    backup_keys_derive(&k, &id);
    check_hex(k.writer_verify.key,
              "420bb957083c05ea6ec6311c7319ddcaa7ae826f27b43e2aec80549559603c0d");
    check_hex(k.drill_verify.key,
              "eb492c62555265346358e6e3fed28c7b5d43096e87a599eec32a733e36d165c7");
    check_hex(k.digest_key, "45086b53ad04a0655ede0ade30d27cc370e5c6071c592f52a73cc3757e8216af");
}

static void the_identity_of_the_backup_is_selected(void **state)
{
    (void)state;
    struct backup_keys backup;
    struct backup_keys k = {.identities_n = 1};
    backup_keys_generate(&backup);
    age_identity_generate(&k.identities[0]);
    assert_false(backup_keys_select(&k, &backup.writer_verify));
    assert_false(k.can_verify || k.can_sign || k.can_sign_drill);
    k.identities[k.identities_n++] = backup.identities[0];
    assert_true(backup_keys_select(&k, &backup.writer_verify));
    assert_memory_equal(&k.drill_sign, &backup.drill_sign, sizeof(k.drill_sign));
}

static void recipients_are_distinct_and_limited(void **state)
{
    (void)state;
    struct backup_keys k = {0};
    for (uint8_t i = 0; i < AGE_RECIPIENTS_MAX; i++)
        assert_true(backup_keys_add_recipient(&k, &(struct age_recipient){{i}}));
    assert_true(backup_keys_add_recipient(&k, &(struct age_recipient){{3}}));
    assert_false(backup_keys_add_recipient(&k, &(struct age_recipient){{99}}));
    assert_int_equal(k.recipients_n, AGE_RECIPIENTS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_derived_keys_are_the_documented_ones),
        cmocka_unit_test(the_identity_of_the_backup_is_selected),
        cmocka_unit_test(recipients_are_distinct_and_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
