/* What is printed for people comes from the table, whole. */
#include "etcd/conf/conf.h"
#include "etcd/conf/table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct buf text;

static int tear_down(void **state)
{
    (void)state;
    buf_fini(&text);
    return 0;
}

static const char *printed(void (*print)(struct buf *))
{
    buf_clear(&text);
    print(&text);
    buf_append_u8(&text, '\0');
    return (const char *)text.p;
}

static void test_version_begins_as_etcds(void **state)
{
    (void)state;
    const char *s = printed(conf_version);
    assert_true(strncmp(s, "etcd Version: 3.7.0\n", 20) == 0);
    assert_non_null(strstr(s, "\nmoat Version: " MOAT_VERSION "\n"));
    assert_int_equal(s[strlen(s) - 1], '\n');
}

static void test_help_shows_what_works_and_no_more(void **state)
{
    (void)state;
    const char *s = printed(conf_help);
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        char line[128];
        snprintf(line, sizeof(line), "\n  --%s '%s'\n", flag->name,
                 flag->unset_differs ? "" : flag->initial);
        bool works = flag->state == CONF_WORKS || flag->state == CONF_COMMAND;
        if (works != (strstr(s, line) != NULL))
            fail_msg("--%s", flag->name);
    }
    assert_non_null(strstr(s, "\nClustering:\n"));
    char title[64];
    snprintf(title, sizeof(title), "\n%s:\n", conf_group_title(CONF_TRACING));
    assert_null(strstr(s, title)); /* nothing of it works */
}

/* Nobody can guess them. */
static void test_every_word_to_choose_from_is_shown(void **state)
{
    (void)state;
    const char *s = printed(conf_help);
    size_t shown = 0;
    for (size_t i = 0; i < conf_flag_count; i++) {
        char line[128];
        snprintf(line, sizeof(line), "\n  --%s ", conf_flags[i].name);
        const char *entry = conf_flags[i].choices ? strstr(s, line) : NULL;
        if (!entry)
            continue;
        entry = strchr(entry + 1, '\n');
        struct slice about = slice_of(entry, (size_t)(strstr(entry, "\n  --") - entry));
        char words[128];
        snprintf(words, sizeof(words), "%s", conf_flags[i].choices);
        for (char *rest = words, *word; (word = strsep(&rest, "|"));)
            if (!memmem(about.p, about.n, word, strlen(word)))
                fail_msg("--%s: %s", conf_flags[i].name, word);
        shown++;
    }
    assert_true(shown > 0);
}

static void test_help_fits_a_terminal(void **state)
{
    (void)state;
    for (const char *s = printed(conf_help); *s;) {
        size_t n = strcspn(s, "\n");
        if (n > 80)
            fail_msg("%.*s", (int)n, s);
        s += n + 1;
    }
}

static void test_the_usage_opens_the_help(void **state)
{
    char usage[1024];
    (void)state;
    snprintf(usage, sizeof(usage), "%s", printed(conf_usage));
    assert_true(strncmp(printed(conf_help), usage, strlen(usage)) == 0);
}

static void test_the_reference_has_every_flag(void **state)
{
    (void)state;
    const char *s = printed(conf_reference);
    for (size_t i = 0; i < conf_flag_count; i++) {
        char key[CONF_ENV_KEY_MAX];
        char row[256];
        conf_env_key(conf_flags[i].name, key);
        snprintf(row, sizeof(row), "\n- `--%s=", conf_flags[i].name);
        if (!strstr(s, row) || !strstr(strstr(s, row), key))
            fail_msg("%s", row);
    }
    for (size_t i = 0; i < conf_alias_count; i++) {
        char row[256];
        snprintf(row, sizeof(row), "\n| `--%s` | %s | `--%s` |\n", conf_aliases[i].name,
                 conf_aliases[i].versions, conf_aliases[i].now);
        assert_non_null(strstr(s, row));
    }
}

static void test_every_feature_gate_is_explained(void **state)
{
    static void (*const prints[])(struct buf *) = {conf_help, conf_reference};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(prints); i++) {
        const char *s = printed(prints[i]);
        assert_non_null(strstr(s, "InitialCorruptCheck=false: check the data for corruption"));
        assert_non_null(strstr(s, "FastLeaseKeepAlive=true: no effect in moat, "));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_version_begins_as_etcds),
        cmocka_unit_test(test_help_shows_what_works_and_no_more),
        cmocka_unit_test(test_every_word_to_choose_from_is_shown),
        cmocka_unit_test(test_help_fits_a_terminal),
        cmocka_unit_test(test_the_usage_opens_the_help),
        cmocka_unit_test(test_the_reference_has_every_flag),
        cmocka_unit_test(test_every_feature_gate_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
