/* restore.key is read however it was stored, and any other file is named for what it is. */
#include "backup/seal/key_file.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PREFIX "AGE-SECRET-KEY-1"
#define FIRST  "GFPYYSJZGFPYYSJZGFPYYSJZGFPYY"
#define SECOND "SJZGFPYYSJZGFPYYSJZGFPQ4EGAEX"
#define KEY    PREFIX FIRST SECOND

static void check_read(struct slice text)
{
    struct backup_keys k = {0};
    char found[AGE_IDENTITY_TEXT_MAX];
    assert_int_equal(key_file_parse(text, &k, NULL), RC_OK);
    assert_int_equal(k.identities_n, 1);
    assert_string_equal(age_identity_text(&k.identities[0], found), KEY);
}

static void the_key_is_found_however_it_was_saved(void **state)
{
    (void)state;
    static const char *const forms[] = {
        KEY,
        "\xef\xbb\xbf# comment\r\n  " KEY " \t\r\n\r\n",
        "# comment\r" KEY "\r",
        "# created: today # public key: age1xyz " KEY,
        "Restore key: \xe2\x80\x9c" KEY "\xe2\x80\x9d\nRegards",
        "> " PREFIX FIRST "\n> " SECOND "\n",
        "{\"key\": \"# comment\\n" KEY "\\n\"}",
        "AGE\xe2\x80\x93SECRET\xe2\x80\x93KEY\xe2\x80\x93"
        "1" FIRST "\xc2\xa0\xe2\x80\x8b" SECOND,
        "age-secret-key-1 gfpy ysjz gfpy ysjz gfpy ysjz gfpy ysjz gfpy ysjz gfpy ysjz gfpq 4ega ex",
        "# retired: " KEY "\n" KEY "\n",
        PREFIX "DAMAGED\n" KEY "\n",
    };
    for (size_t i = 0; i < ARRAY_LEN(forms); i++)
        check_read(slice_str(forms[i]));
    AUTO(buf_fini) struct buf utf16 = {0};
    buf_append_str(&utf16, "\xff\xfe");
    for (const char *c = "# comment\r\n" KEY "\r\n"; *c; c++)
        buf_append(&utf16, (const char[]){*c, 0}, 2);
    check_read(buf_slice(&utf16));
}

static void letters_that_look_like_digits_are_accepted(void **state)
{
    (void)state;
    struct age_identity id = {0};
    struct backup_keys k = {0};
    char text[AGE_IDENTITY_TEXT_MAX];
    memcpy(id.secret, "\x79\xff\x00", 3); /* in Bech32, this begins with 08L */
    age_identity_text(&id, text);
    assert_memory_equal(text + strlen(PREFIX), "08L", 3);
    memcpy(text + strlen(PREFIX), "OB1", 3);
    assert_int_equal(key_file_parse(slice_str(text), &k, NULL), RC_OK);
    assert_memory_equal(k.identities[0].secret, id.secret, AGE_KEY_LEN);
}

static void other_files_are_explained(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "empty"},
        {PREFIX FIRST "\n", "29 characters instead of 58"},
        {PREFIX SECOND FIRST, "checksum"},
        {"# public key: age1abc\n", "only a public key"},
        {"recipients: [age1abc]\nverify-key: moat-verify-key-1abc\n", "backup.yaml"},
        {"-----BEGIN EC PRIVATE KEY-----\n", "PEM"},
        {"-----BEGIN AGE ENCRYPTED FILE-----\n", "age -d"},
        {"AGE-PLUGIN-YUBIKEY-1ABC\n", "plugin"},
        {"hello\n", "no line that begins with"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct backup_keys k = {0};
        struct err err = {0};
        assert_int_not_equal(key_file_parse(slice_str(cases[i][0]), &k, &err), RC_OK);
        assert_non_null(strstr(err.text, cases[i][1]));
        assert_null(strstr(err.text, "GFPYY"));
    }
}

static void the_number_of_keys_is_limited(void **state)
{
    (void)state;
    struct backup_keys k = {0};
    for (int i = 0; i < BACKUP_IDENTITIES_MAX; i++)
        assert_int_equal(key_file_parse(SLICE_LIT(KEY), &k, NULL), RC_OK);
    assert_int_equal(key_file_parse(SLICE_LIT(KEY), &k, NULL), RC_LIMIT);
}

static void a_written_file_is_read_only_if_the_key_is_complete(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf file = {0};
    struct age_identity id;
    assert_int_equal(age_identity_parse(SLICE_LIT(KEY), &id, NULL), RC_OK);
    key_file_format(&id, "/a\nb", &file);
    check_read(buf_slice(&file));
    assert_null(memmem(file.p, file.n, "\nb", 2)); /* age would reject such a line */
    for (size_t n = 0; n < file.n - 1; n++)
        assert_int_not_equal(key_file_parse(slice_of(file.p, n), &(struct backup_keys){0}, NULL),
                             RC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_key_is_found_however_it_was_saved),
        cmocka_unit_test(letters_that_look_like_digits_are_accepted),
        cmocka_unit_test(other_files_are_explained),
        cmocka_unit_test(the_number_of_keys_is_limited),
        cmocka_unit_test(a_written_file_is_read_only_if_the_key_is_complete),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
