/* Where there is no terminal, each line of standard input answers one question. */
#include "pki/etcdca/passphrase.h"

#include "core/base/secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <unistd.h>

static void type(const char *text)
{
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], text, strlen(text)), strlen(text));
    assert_int_equal(dup2(ends[0], STDIN_FILENO), STDIN_FILENO);
    close(ends[0]);
    close(ends[1]);
}

static void assert_answer(const char *typed, const char *wanted)
{
    struct buf out = {0};
    type(typed);
    assert_int_equal(passphrase_new(&out, NULL), RC_OK);
    assert_string_equal((const char *)out.p, wanted);
    secret_buf_fini(&out);
}

static void assert_refused(const char *typed, enum rc rc)
{
    struct buf out = {0};
    type(typed);
    assert_int_equal(passphrase_new(&out, NULL), rc);
    secret_buf_fini(&out);
}

static void a_new_one_is_two_equal_lines(void **state)
{
    (void)state;
    assert_answer("a word\na word\n", "a word");
    assert_answer("word\r\nword", "word");
    assert_answer("\n\n", "");
    assert_refused("one\ntwo\n", RC_INVALID);
    assert_refused("one\n", RC_NOT_FOUND);
    assert_refused("", RC_NOT_FOUND);
}

static void a_longer_one_than_openssl_takes_is_refused(void **state)
{
    char text[2049];
    (void)state;
    memset(text, 'x', sizeof(text));
    text[1023] = '\n';
    text[2047] = '\n';
    text[2048] = '\0';
    char *second = text + 1024;
    char word[1024];
    memcpy(word, second, 1023);
    word[1023] = '\0';
    assert_answer(text, word);
    text[1023] = 'x';
    assert_refused(text, RC_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_one_is_two_equal_lines),
        cmocka_unit_test(a_longer_one_than_openssl_takes_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
