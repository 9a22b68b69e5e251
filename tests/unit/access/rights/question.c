/* Questions are parsed exactly, and those that could prove nothing are refused. */
#include "access/rights/question.h"

#include "oracle.h"

static void questions_are_parsed(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"read /a", "read /a"},
        {" write   /a/* ", "write /a/*"},
        {"write *", "write *"},
        {"read \"a b\"*", "read \"a b\"*"},
        {"read \"/a/\"", "read /a/"},
        {"read \"a\\x2a\"", "read \"a\\x2a\""},
        {"read \"\\xff\\x00\"", "read \"\\xff\\x00\""},
        {"snapshot", "snapshot"},
        {"reach localhost:2379", "reach localhost:2379"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_fini) struct arena a = {0};
        AUTO(buf_fini) struct buf text = {0};
        struct access_question q;
        assert_int_equal(access_question_parse(&a, slice_str(cases[i][0]), &q, NULL), RC_OK);
        access_question_text(&text, &q);
        assert_string_equal(arena_string(&a, buf_slice(&text)), cases[i][1]);
    }
}

static void doubtful_questions_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "unknown action"},
        {"wirte /a", "did you mean \"write\""},
        {"/a", "expected 'read PATTERN'"},
        {"read", "needs a key or a prefix"},
        {"root /a", "takes no argument"},
        {"read /a/*/b", "a * before its end"},
        {"read /a /b", "contains a space"},
        {"read /a,/b", "contains a comma"},
        {"read '/a'", "quotation mark"},
        {"read \"/a/*\"", "inside the double quotes"},
        {"read \"\"", "malformed"},
        {"read \"a\\q\"", "malformed"},
        {"reach a\x1b:1", "invisible"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_fini) struct arena a = {0};
        struct access_question q;
        struct err err = {0};
        assert_int_equal(access_question_parse(&a, slice_str(cases[i][0]), &q, &err), RC_INVALID);
        if (!strstr(err.text, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], err.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(questions_are_parsed),
        cmocka_unit_test(doubtful_questions_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
