/* Fields of a later release are ignored, and fields of the wrong type are refused. */
#include "core/text/fields.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct sample {
    const char *text;
    struct texts list;
    int64_t number;
    uint64_t id;
    bool flag;
    unsigned word;
};

static const char *const words[] = {"one", "two", NULL};
static const struct field table[] = {
    {"text", FIELD_TEXT, offsetof(struct sample, text)},
    {"list", FIELD_TEXTS, offsetof(struct sample, list)},
    {"number", FIELD_NUMBER, offsetof(struct sample, number)},
    {"id", FIELD_ID, offsetof(struct sample, id)},
    {"flag", FIELD_BOOL, offsetof(struct sample, flag)},
    {"word", FIELD_WORD, offsetof(struct sample, word), words},
    {0},
};

static enum rc parse(struct slice json, struct buf *written)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct sample s;
    enum rc rc = fields_read(table, json, &arena, &s);
    if (rc == RC_OK && written)
        fields_write(table, &s, written);
    return rc;
}

static void test_known_fields_are_kept_and_unknown_ones_ignored(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf out = {0};
    const struct slice in = SLICE_LIT("{\"word\":\"two\", \"new\":{\"a\":[1]}, \"text\":\"x\","
                                      "\"list\":[\"a\"],\"number\":7,\"id\":\"FF\",\"flag\":true}");
    assert_int_equal(parse(in, &out), RC_OK);
    assert_true(slice_is(buf_slice(&out), "{\"text\":\"x\",\"list\":[\"a\"],\"number\":7,"
                                          "\"id\":\"ff\",\"flag\":true,\"word\":\"two\"}"));
    for (size_t n = 0; n < in.n; n++)
        assert_int_equal(parse(slice_of(in.p, n), NULL), RC_MALFORMED);
}

static void test_wrong_values_are_refused(void **state)
{
    (void)state;
    static const char *const wrong[] = {
        "{\"text\":1}",
        "{\"text\":\"a\\u0000\"}",
        "{\"list\":[1]}",
        "{\"number\":-1}",
        "{\"number\":9e18}",
        "{\"id\":\"11112222333344445\"}",
        "{\"id\":\"g\"}",
        "{\"flag\":0}",
        "{\"word\":\"three\"}",
        "{} {}",
        "[]",
    };
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_int_equal(parse(slice_str(wrong[i]), NULL), RC_MALFORMED);
}

static void test_a_list_has_a_limit(void **state)
{
    (void)state;
    for (size_t n = TEXTS_MAX; n <= TEXTS_MAX + 1; n++) {
        AUTO(buf_fini) struct buf json = {0};
        buf_append_str(&json, "{\"list\":[");
        for (size_t i = 0; i < n; i++)
            buf_append_str(&json, i ? ",\"a\"" : "\"a\"");
        buf_append_str(&json, "]}");
        assert_int_equal(parse(buf_slice(&json), NULL), n == TEXTS_MAX ? RC_OK : RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_known_fields_are_kept_and_unknown_ones_ignored),
        cmocka_unit_test(test_wrong_values_are_refused),
        cmocka_unit_test(test_a_list_has_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
