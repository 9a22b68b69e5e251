/* JSON files are taken as people leave them, and what cannot be taken is named with its place. */
#include "pki/cfssl/doc.h"

#include "lab.h"

static enum rc parse(struct lab *lab, struct doc *t, struct slice text)
{
    *t = (struct doc){.path = "a.json"};
    buf_append_slice(&t->bytes, text);
    return doc_parse(&lab->c, CFSSL_PLAIN, "", t);
}

static void texts_as_people_save_them_are_taken(void **state)
{
    static const char *const texts[] = {
        "{\"a\":\"x//#,}\",\"b\":[1,2]}",
        "\xef\xbb\xbf{\r\n  \"a\": \"x//#,}\",\r\n  \"b\": [1, 2]\r\n}\r\n",
        "// first\n{ # second, \"\n\"a\": /* third\n } */ \"x//#,}\", \"b\": [1, 2, ], }\n//",
        "{\"A\":\"x//#,}\",\"b\":[0],\"B\":[1,2]}",
    };
    struct lab lab;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct doc t;
        const char *a = NULL;
        assert_int_equal(parse(&lab, &t, slice_str(texts[i])), RC_OK);
        assert_int_equal(doc_string(&lab.c, &t, t.root, "a", &a), RC_OK);
        assert_string_equal(a, "x//#,}");
        const struct node *b = doc_member(t.root, "b");
        assert_string_equal(b->first->text, "1");
        assert_string_equal(b->first->next->text, "2");
        assert_null(b->first->next->next);
        doc_fini(&t);
    }
    lab_close(&lab);
}

static void what_is_no_json_is_named_with_its_place(void **state)
{
    static const struct {
        struct slice text;
        const char *why;
        const char *help;
    } texts[] = {
        {SLICE_INIT(""), "unexpected end of JSON input", "a.json:1:1: the input is empty"},
        {SLICE_INIT("{\n\"a\": 1\n \"b\": 2}"), "unexpected token",
         "a.json:3:2: a comma may be missing"},
        {SLICE_INIT("{\"a\": \"b"), "unexpected end of JSON input", "quotation mark is missing"},
        {SLICE_INIT("{'a': 1}"), "invalid value", "a.json:1:2: "},
        {SLICE_INIT("{} {}"), "unexpected token", "a.json:1:4: "},
        {SLICE_INIT("{\"a\": \"b\\u0000c\"}"), "NUL byte", "a.json:1:7: "},
        {SLICE_INIT("{\0\"\0a\0"), "UTF-16", "a.json:1:2: "},
    };
    struct lab lab;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct doc t;
        assert_int_equal(parse(&lab, &t, texts[i].text), RC_INVALID);
        lab_says(&lab, CFSSL_PLAIN, texts[i].why, texts[i].help);
        doc_fini(&t);
    }
    lab_close(&lab);
}

static void an_unclosed_comment_is_an_error_at_its_start(void **state)
{
    struct lab lab;
    struct doc t;
    (void)state;
    LAB_OPEN(&lab, "version");
    assert_int_equal(parse(&lab, &t, SLICE_LIT("/*a*/[/*b*/1, /* c /* d #e\n/* ,]")), RC_INVALID);
    lab_says(&lab, CFSSL_PLAIN, "invalid value /", "a.json:1:15: ");
    assert_true(slice_is(buf_slice(&t.bytes), "     [     1, /* c /* d   \n/*  ]"));
    doc_fini(&t);
    lab_close(&lab);
}

static void a_text_cut_anywhere_is_none(void **state)
{
    const struct slice text = SLICE_LIT("{\"a\":[{\"b\":\"\\u00e4\"},true,null,-1.5e3],\"c\":{}}");
    struct lab lab;
    struct doc t;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t n = 0; n <= text.n; n++) {
        assert_int_equal(parse(&lab, &t, slice_of(text.p, n)), n == text.n ? RC_OK : RC_INVALID);
        doc_fini(&t);
    }
    lab_close(&lab);
}

static void depth_has_an_end(void **state)
{
    struct lab lab;
    struct doc t;
    char text[2 * DOC_DEPTH_MAX + 8];
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t n = DOC_DEPTH_MAX; n <= DOC_DEPTH_MAX + 1; n++) {
        memset(text, '[', n);
        memset(text + n, ']', n);
        assert_int_equal(parse(&lab, &t, slice_of(text, 2 * n)),
                         n == DOC_DEPTH_MAX ? RC_OK : RC_INVALID);
        doc_fini(&t);
    }
    lab_close(&lab);
}

static void a_value_of_another_kind_is_refused(void **state)
{
    struct lab lab;
    struct doc t;
    const char *text = NULL;
    unsigned number = 0;
    bool truth = false;
    (void)state;
    LAB_OPEN(&lab, "version");
    assert_int_equal(
        parse(&lab, &t, SLICE_LIT("{\"s\":\"12\",\n\"n\":-1, \"t\":true, \"0\":null}")), RC_OK);
    assert_int_equal(doc_unsigned(&lab.c, &t, t.root, "s", &number), RC_OK);
    assert_int_equal(number, 12);
    assert_int_equal(doc_bool(&lab.c, &t, t.root, "t", &truth), RC_OK);
    assert_true(truth);
    assert_int_equal(doc_string(&lab.c, &t, t.root, "0", &text), RC_OK);
    assert_null(text);
    assert_int_equal(doc_string(&lab.c, &t, t.root, "n", &text), RC_INVALID);
    lab_says(&lab, CFSSL_PLAIN, "cannot unmarshal",
             "a.json:2:5: \"n\" must be a string, not a number");
    assert_int_equal(doc_unsigned(&lab.c, &t, t.root, "n", &number), RC_INVALID);
    doc_fini(&t);
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_as_people_save_them_are_taken),
        cmocka_unit_test(what_is_no_json_is_named_with_its_place),
        cmocka_unit_test(an_unclosed_comment_is_an_error_at_its_start),
        cmocka_unit_test(a_text_cut_anywhere_is_none),
        cmocka_unit_test(depth_has_an_end),
        cmocka_unit_test(a_value_of_another_kind_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
