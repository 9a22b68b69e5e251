/* A public key is read however it was saved, and anything else gets a message with the cause. */
#include "ssh/config/public_key.h"

#include "core/base/base64.h"
#include "unit/access/ssh/sample_keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect_key(struct slice text)
{
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf digits = {0};
    struct err err = {0};
    if (sshconf_public_key_parse(text, &blob, &err) != RC_OK)
        fail_msg("%.*s: %s", (int)text.n, (const char *)text.p, err.text);
    base64_encode(buf_slice(&blob), &digits);
    assert_true(slice_is(buf_slice(&digits), BLOB_A));
}

static void a_key_is_read_as_people_save_it(void **state)
{
    (void)state;
    static const char *const texts[] = {
        KEY_A,
        "\xef\xbb\xbf" KEY_A " ann@laptop\r\n\r\n",
        "# Ann's key\n\n  " KEY_A "\tJos\xc3\xa9's \"laptop\", AAAA  \n",
        "\"" KEY_A "\"\n",
        "ssh-ed25519\xc2\xa0" BLOB_A,
        "ssh-ed25519\n" BLOB_A "\nann@laptop\n",
        "---- BEGIN SSH2 PUBLIC KEY ----\r\nComment: \"a \\\r\nb\"\r\n" BLOB_A
        "\r\n---- END SSH2 PUBLIC KEY ----\r\n",
    };
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        expect_key(slice_str(texts[i]));
    AUTO(buf_fini) struct buf text = {0};
    buf_append_str(&text, "\xff\xfe");
    for (const char *c = KEY_A " ann\r\n"; *c; c++)
        buf_append(&text, (char[]){*c, 0}, 2);
    expect_key(buf_slice(&text));
}

static void a_key_may_be_wrapped_but_not_cut(void **state)
{
    (void)state;
    for (int n = 0; n < (int)strlen(KEY_A); n++) {
        AUTO(buf_fini) struct buf text = {0};
        assert_int_equal(sshconf_public_key_parse(slice_of(KEY_A, (size_t)n), &text, NULL),
                         RC_INVALID);
        buf_printf(&text, "%.*s\r\n%s ann", n, KEY_A, &KEY_A[n]);
        if (n >= (int)strlen("ssh-ed25519 AAAA"))
            expect_key(buf_slice(&text));
    }
}

static void other_texts_are_refused_with_the_cause(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "no SSH public key"},
        {"<html>Not found</html>", "no SSH public key"},
        {"-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl\n", "a private key"},
        {"PuTTY-User-Key-File-3: ssh-ed25519\nPublic-Lines: 2\n" BLOB_A, "a private key"},
        {"-----BEGIN PUBLIC KEY-----\nMCow\n", "PEM format"},
        {"from=\"10.0.0.1\" " KEY_A, "has options"},
        {"command=\"echo a\",pty " KEY_A, "has options"},
        {"cert-authority " KEY_A, "has options"},
        {KEY_A " a\n" KEY_B " b\n", "more than one key"},
        {KEY_A " a" KEY_B, "more than one key"},
        {"ssh-rsa " BLOB_A, "of type ssh-ed25519"},
        {KEY_RSA_1024, "too weak"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_fini) struct buf blob = {0};
        struct err err = {0};
        assert_int_equal(sshconf_public_key_parse(slice_str(cases[i][0]), &blob, &err), RC_INVALID);
        if (!strstr(err.text, cases[i][1]) || blob.n > 0)
            fail_msg("%s: %s", cases[i][0], err.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_read_as_people_save_it),
        cmocka_unit_test(a_key_may_be_wrapped_but_not_cut),
        cmocka_unit_test(other_texts_are_refused_with_the_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
