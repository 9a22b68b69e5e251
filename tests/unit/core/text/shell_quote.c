/* A shell reads each word as it was. */
#include "core/text/shell_quote.h"

#include "core/base/cc.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void plain_words_stay(void **state)
{
    (void)state;
    AUTO(mem_free_at) char *word = shell_word("unix:///run/moat-1/a_b.sock");
    assert_string_equal(word, "unix:///run/moat-1/a_b.sock");
}

static void a_shell_reads_them_again(void **state)
{
    (void)state;
    static const char *const words[] = {
        "", "a b", "Ann's", "''", "$HOME", "`id`", "http://[::1]:2379", "~/x", "a\\b\"c", "a;b&c|d",
    };
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        char got[64] = {0};
        AUTO(mem_free_at) char *word = shell_word(words[i]);
        AUTO(mem_free_at) char *command = mem_printf("printf %%s %s", word);
        FILE *p = popen(command, "r");
        assert_non_null(p);
        (void)!fread(got, 1, sizeof(got) - 1, p);
        assert_int_equal(pclose(p), 0);
        assert_string_equal(got, words[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_words_stay),
        cmocka_unit_test(a_shell_reads_them_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
