/* Documents become trees with positions, and each kind of error is reported with its position. */
#include "core/text/yaml.h"

#include "core/base/buf.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_nodes_have_kinds_texts_and_positions(void **state)
{
    (void)state;
    AUTO(yml_fini) struct yml_reader r;
    const struct yml_node *root = NULL;
    yml_init(&r, SLICE_LIT("a: one\n  two\nb: [\"x\\0y\", {}]\n"));
    assert_true(yml_read(&r, &root));
    assert_true(root->kind == YML_MAPPING && root->n == 2 && root->text.n == 0);
    assert_string_equal((const char *)root->keys[1]->text.p, "b");
    const struct yml_node *a = root->values[0];
    assert_string_equal((const char *)a->text.p, "one two");
    assert_true(a->kind == YML_SCALAR && a->plain && a->n == 0);
    assert_true(a->at.line == 1 && a->at.column == 4 && a->end_line == 2);
    const struct yml_node *b = root->values[1];
    assert_true(b->kind == YML_SEQUENCE && b->n == 2 && b->at.line == 3);
    assert_true(!b->values[0]->plain && slice_eq(b->values[0]->text, SLICE_LIT("x\0y")));
    assert_true(b->values[1]->kind == YML_MAPPING && b->values[1]->n == 0);
}

static void test_an_alias_is_the_node_of_its_anchor(void **state)
{
    (void)state;
    AUTO(yml_fini) struct yml_reader r;
    const struct yml_node *root = NULL;
    yml_init(&r, SLICE_LIT("&all [*all]"));
    assert_true(yml_read(&r, &root));
    assert_ptr_equal(root->values[0], root);
}

static void test_an_anchor_is_defined_once_and_for_one_document(void **state)
{
    (void)state;
    AUTO(yml_fini) struct yml_reader twice;
    AUTO(yml_fini) struct yml_reader later;
    const struct yml_node *root = NULL;
    yml_init(&twice, SLICE_LIT("- &a x\n- &a y\n"));
    assert_false(yml_read(&twice, &root));
    assert_true(twice.error.at.line == 2 && twice.error.context_line == 1);
    yml_init(&later, SLICE_LIT("[&a ! x, *a, \"y\"]\n---\n*a\n"));
    assert_true(yml_read(&later, &root));
    assert_true(root->values[1]->tagged && !root->tagged && root->values[2]->double_quoted);
    assert_false(yml_read(&later, &root));
    assert_string_equal(later.error.problem, "found undefined alias");
}

static void test_documents_are_read_one_at_a_time(void **state)
{
    (void)state;
    AUTO(yml_fini) struct yml_reader r;
    AUTO(yml_fini) struct yml_reader empty;
    const struct yml_node *root = NULL;
    yml_init(&r, SLICE_LIT("a\n---\nb: 'open\n\n"));
    assert_true(yml_read(&r, &root));
    assert_false(yml_read(&r, &root));
    assert_string_equal((const char *)root->text.p, "a");
    assert_true(r.error.kind == YML_SYNTAX && r.error.context_line == 3 && r.error.at.line == 5);
    assert_non_null(strstr(r.error.context, "quoted"));
    yml_init(&empty, (struct slice){0});
    assert_true(yml_read(&empty, &root));
    assert_null(root);
}

static void test_the_check_reports_the_first_error(void **state)
{
    (void)state;
    struct yml_error e;
    assert_true(yml_check(SLICE_LIT("---\na: [b]\nc: [d]\n"), 2, &e));
    assert_false(yml_check(SLICE_LIT("a: [[b]]\n---\n"), 2, &e));
    assert_true(e.kind == YML_TOO_DEEP && e.at.line == 1 && e.at.column == 5);
    assert_false(yml_check(SLICE_LIT("a\n---\n[[[b]]]\n"), 2, &e));
    assert_true(e.kind == YML_SECOND_DOCUMENT && e.at.line == 2);
    assert_false(yml_check(SLICE_LIT("a: \xff\n"), 2, &e));
    assert_true(e.kind == YML_ENCODING && e.offset == 3);
}

/* Read `before`, n copies of `middle` with # replaced by a number, and `after`. Return the problem,
 * or "". *unread is how much of the text the parser has not seen. */
static const char *problem_of(const char *before, const char *middle, size_t n, const char *after,
                              size_t *unread)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(yml_fini) struct yml_reader r;
    const struct yml_node *root = NULL;
    buf_append_str(&text, before);
    for (size_t i = 0; i < n; i++)
        for (const char *c = middle; *c; c++)
            if (*c == '#')
                buf_printf(&text, "%zu", i);
            else
                buf_append_u8(&text, (uint8_t)*c);
    buf_append_str(&text, after);
    yml_init(&r, buf_slice(&text));
    const char *problem = yml_read(&r, &root) ? "" : r.error.problem;
    *unread = r.unread.n;
    return problem;
}

static void test_deep_nesting_is_refused_before_the_rest_is_read(void **state)
{
    (void)state;
    size_t unread;
    assert_string_equal(problem_of("", "- ", YML_DEPTH_MAX, "a", &unread), "");
    assert_non_null(strstr(problem_of("", "- ", YML_DEPTH_MAX + 1, "a", &unread), "too deeply"));
    assert_non_null(strstr(problem_of("", "[", 100000, "", &unread), "too deeply"));
    assert_true(unread > 50000);
}

static void test_excessive_tag_directives_are_refused_before_the_rest_is_read(void **state)
{
    (void)state;
    size_t unread;
    const char *tag = "%TAG !t#! x\n";
    assert_string_equal(problem_of("", tag, YML_TAGS_MAX, "--- !t1!y a", &unread), "");
    assert_non_null(strstr(problem_of("", tag, YML_TAGS_MAX + 1, "--- a", &unread), "%TAG"));
    assert_non_null(strstr(problem_of("", tag, 10000, "--- a", &unread), "%TAG"));
    assert_true(unread > 100000);
    assert_non_null(
        strstr(problem_of("%TAG !t! ", "x", YML_TAG_BYTES_MAX + 1, "\n--- a", &unread), "%TAG"));
}

static void test_the_expansion_of_aliases_is_limited(void **state)
{
    (void)state;
    size_t unread;
    const char *thousand = "- &a [xxxxxxxx, xxxxxxxx, xxxxxxxx, xxxxxxxx, xxxxxxxx, xxxxxxxx]\n"
                           "- &b [*a, *a, *a, *a, *a, *a, *a, *a, *a]\n"
                           "- &c [*b, *b]\n";
    assert_string_equal(problem_of(thousand, "- *c\n", 16000, "", &unread), "");
    assert_non_null(strstr(problem_of(thousand, "- *c\n", 17000, "", &unread), "aliases"));
    assert_non_null(strstr(problem_of("&all\n", "- *all\n", 17000, "", &unread), "aliases"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_have_kinds_texts_and_positions),
        cmocka_unit_test(test_an_alias_is_the_node_of_its_anchor),
        cmocka_unit_test(test_an_anchor_is_defined_once_and_for_one_document),
        cmocka_unit_test(test_documents_are_read_one_at_a_time),
        cmocka_unit_test(test_the_check_reports_the_first_error),
        cmocka_unit_test(test_deep_nesting_is_refused_before_the_rest_is_read),
        cmocka_unit_test(test_excessive_tag_directives_are_refused_before_the_rest_is_read),
        cmocka_unit_test(test_the_expansion_of_aliases_is_limited),
    };
    return cmocka_run_group_tests_name("yaml", tests, NULL, NULL);
}
