/* Keys have the text forms of age, and a mistyped key is never accepted. */
#include "core/age/age_key.h"

#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* The secret is 32 bytes of 0x42. The recipient is what `age-keygen -y` prints. */
#define IDENTITY  "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX"
#define RECIPIENT "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj"

static void a_key_has_the_same_text_as_in_age(void **state)
{
    (void)state;
    struct age_identity id;
    struct age_recipient r;
    char text[AGE_IDENTITY_TEXT_MAX];
    assert_int_equal(age_identity_parse(SLICE_LIT(IDENTITY), &id, NULL), RC_OK);
    assert_memory_equal(id.secret, "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB", AGE_KEY_LEN);
    assert_string_equal(age_identity_text(&id, text), IDENTITY);
    assert_string_equal(age_recipient_text(&id.recipient, text), RECIPIENT);
    assert_int_equal(age_recipient_parse(SLICE_LIT(RECIPIENT), &r, NULL), RC_OK);
    assert_memory_equal(r.key, id.recipient.key, AGE_KEY_LEN);
}

static void a_typing_error_is_located(void **state)
{
    (void)state;
    for (size_t i = strlen(AGE_IDENTITY_PREFIX); i < strlen(IDENTITY); i++) {
        char typed[] = IDENTITY;
        char place[32];
        struct age_identity id;
        struct err err = {0};
        typed[i] = '7';
        snprintf(place, sizeof(place), "character %zu after", i + 1 - strlen(AGE_IDENTITY_PREFIX));
        assert_int_equal(age_identity_parse(slice_str(typed), &id, &err), RC_MALFORMED);
        assert_non_null(strstr(err.text, place));
    }
}

static void a_truncated_key_is_rejected(void **state)
{
    (void)state;
    struct age_identity id;
    for (size_t n = 0; n < strlen(IDENTITY); n++)
        assert_int_equal(age_identity_parse(slice_of(IDENTITY, n), &id, NULL), RC_MALFORMED);
}

static void unusable_recipients_are_explained(void **state)
{
    (void)state;
    char weak[AGE_RECIPIENT_TEXT_MAX];
    const char *const cases[][2] = {
        {IDENTITY, "secret key"},
        {"ssh-ed25519 AAAA", "SSH keys"},
        {"age1yubikey1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj", "plugins"},
        {"age1bvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj", "cannot occur"},
        {age_recipient_text(&(struct age_recipient){{0}}, weak), "weak"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct age_recipient r;
        struct err err = {0};
        assert_int_not_equal(age_recipient_parse(slice_str(cases[i][0]), &r, &err), RC_OK);
        assert_non_null(strstr(err.text, cases[i][1]));
        assert_null(strstr(err.text, "GFPYY"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_has_the_same_text_as_in_age),
        cmocka_unit_test(a_typing_error_is_located),
        cmocka_unit_test(a_truncated_key_is_rejected),
        cmocka_unit_test(unusable_recipients_are_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
