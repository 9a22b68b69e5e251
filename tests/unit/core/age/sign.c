/* A signature fits one key and one message. */
#include "core/age/sign.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void any_change_breaks_a_signature(void **state)
{
    (void)state;
    const struct slice message = SLICE_LIT("revision 7");
    uint8_t signature[SIGN_SIGNATURE_LEN];
    struct sign_key key;
    struct sign_key other;
    sign_key_init(&key, (const uint8_t[SIGN_KEY_LEN]){1});
    sign_key_init(&other, (const uint8_t[SIGN_KEY_LEN]){2});
    sign_message(&key, message, signature);
    assert_true(sign_verify(&key.verify, message, signature));
    assert_false(sign_verify(&other.verify, message, signature));
    assert_false(sign_verify(&key.verify, SLICE_LIT("revision 8"), signature));
    for (size_t i = 0; i < sizeof(signature); i++) {
        signature[i] ^= 0x10;
        assert_false(sign_verify(&key.verify, message, signature));
        signature[i] ^= 0x10;
    }
}

static void the_two_kinds_of_key_cannot_be_mixed_up(void **state)
{
    (void)state;
    char text[SIGN_KEY_TEXT_MAX];
    struct sign_key key;
    struct sign_key again;
    struct verify_key verify;
    sign_key_init(&key, (const uint8_t[SIGN_KEY_LEN]){1});
    assert_int_equal(sign_key_parse(slice_str(sign_key_text(&key, text)), &again, NULL), RC_OK);
    assert_memory_equal(&again, &key, sizeof(key));
    assert_int_equal(verify_key_parse(slice_str(text), &verify, NULL), RC_MALFORMED);
    verify_key_text(&key.verify, text);
    assert_int_equal(verify_key_parse(slice_str(text), &verify, NULL), RC_OK);
    assert_true(verify_key_eq(&verify, &key.verify));
    assert_int_equal(sign_key_parse(slice_str(text), &again, NULL), RC_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_change_breaks_a_signature),
        cmocka_unit_test(the_two_kinds_of_key_cannot_be_mixed_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
