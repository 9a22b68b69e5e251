/* An event comes back from its line as it was; what is none says why. */
#include "pki/ca/event.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void assert_text(const char *a, const char *b)
{
    assert_int_equal(a == NULL, b == NULL);
    if (a)
        assert_string_equal(a, b);
}

static void an_event_comes_back_from_its_line(void **state)
{
    static const struct event events[] = {
        {EVENT_CA, 1766448000, .ca = "tls-1", .until_s = 2081808000, .cert = "-----\nx\n"},
        {EVENT_ISSUE, 1, "a \"b\"", "peer", "tls-1", "0AFF", 4102444800, 0, "\n"},
        {EVENT_REVOKE, 1766448000, .ca = "tls-1", .serial = "0AFF"},
        {EVENT_CRL, 1766448000, .ca = "tls-1", .until_s = 1, .number = UINT32_MAX},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        struct arena arena = {0};
        struct buf json = {0};
        struct event e;
        event_write(&events[i], &json);
        assert_null(memchr(json.p, '\n', json.n));
        assert_int_equal(event_read(buf_slice(&json), &arena, &e, NULL), RC_OK);
        assert_int_equal(e.kind, events[i].kind);
        assert_int_equal(e.at_s, events[i].at_s);
        assert_int_equal(e.until_s, events[i].until_s);
        assert_int_equal(e.number, events[i].number);
        assert_text(e.name, events[i].name);
        assert_text(e.profile, events[i].profile);
        assert_text(e.ca, events[i].ca);
        assert_text(e.serial, events[i].serial);
        assert_text(e.cert, events[i].cert);
        for (size_t n = 0; n < json.n; n++)
            assert_int_not_equal(event_read(slice_of(json.p, n), &arena, &e, NULL), RC_OK);
        arena_fini(&arena);
        buf_fini(&json);
    }
}

static void the_line_is_for_people_too(void **state)
{
    struct buf json = {0};
    (void)state;
    event_write(&(struct event){.kind = EVENT_CRL, .at_s = 1766448000, .ca = "tls-1", .number = 7},
                &json);
    assert_true(slice_eq(
        buf_slice(&json),
        SLICE_LIT(
            "{\"did\":\"crl\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"tls-1\",\"number\":7}")));
    buf_fini(&json);
}

static void what_is_not_understood_is_said(void **state)
{
    static const struct {
        const char *json;
        enum rc rc;
        const char *part;
    } cases[] = {
        {"{\"did\":\"fly\",\"ca\":\"tls-1\"}", RC_VERSION,
         "\"fly\" was recorded by a newer version of moat"},
        {"{\"did\":\"crl\"}", RC_MALFORMED, "its CA"},
        {"{\"ca\":\"tls-1\"}", RC_MALFORMED, "lacks its action"},
        {"{\"did\":\"crl\",\"ca\":\"a\"}", RC_MALFORMED, "its time"},
        {"{\"did\":\"crl\",\"ca\":\"a\",\"at\":\"noon\"}", RC_MALFORMED,
         "\"noon\" is not a valid time"},
        {"{\"did\":\"crl\",\"ca\":1}", RC_MALFORMED, ""},
        {"[]", RC_MALFORMED, ""},
        /* What later versions may add is passed over. */
        {"{\"did\":\"crl\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"a\",\"why\":[1,{}]}", RC_OK,
         ""},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct arena arena = {0};
        struct event e;
        struct err err = {0};
        assert_int_equal(event_read(slice_str(cases[i].json), &arena, &e, &err), cases[i].rc);
        if (!strstr(err.text, cases[i].part))
            fail_msg("\"%s\" is not in: %s", cases[i].part, err.text);
        arena_fini(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_event_comes_back_from_its_line),
        cmocka_unit_test(the_line_is_for_people_too),
        cmocka_unit_test(what_is_not_understood_is_said),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
