/* Each server has at most one request in progress, and a failure replaces its last report. */
#include "server/reconcile/contacts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define URL    "http://a:2380"
#define REPORT SLICE_LIT("{\"name\":\"a\",\"state\":\"empty\",\"member\":\"7\"}")

struct lab {
    struct contacts all;
    struct env env;
    struct clock clock;
    uint64_t now_ns;
    unsigned asked;
    unsigned released;
    struct server_contact *last;
};

static uint64_t mono_ns(struct clock *c)
{
    return CONTAINER_OF(c, struct lab, clock)->now_ns;
}

static void *ask(struct server_contact *c)
{
    struct lab *l = CONTAINER_OF(c->all, struct lab, all);
    l->asked++;
    l->last = c;
    return l;
}

static void release(void *request)
{
    ((struct lab *)request)->released++;
}

static enum rc poll_after(struct lab *l, uint64_t ms)
{
    l->now_ns += ms * NS_PER_MS;
    enum rc rc = contacts_poll(&l->all, URL, false)->outcome.rc;
    contacts_sweep(&l->all);
    return rc;
}

static void lab_init(struct lab *l)
{
    *l = (struct lab){.all = {&l->env, ask, release}, .env.clock = &l->clock, .clock = {mono_ns}};
    list_init(&l->all.v);
    assert_int_equal(poll_after(l, 0), RC_AGAIN);
}

static void lab_fini(struct lab *l)
{
    contacts_clear(&l->all);
    assert_int_equal(l->released, l->asked);
}

static void asks_after(struct lab *l, uint64_t ms, enum rc meanwhile)
{
    unsigned asked = l->asked;
    assert_int_equal(poll_after(l, ms - 1), meanwhile);
    assert_int_equal(l->asked, asked);
    (void)poll_after(l, 1);
    assert_int_equal(l->asked, asked + 1);
    assert_int_equal(l->released, asked);
}

static void a_report_is_kept_until_the_next_request_times_out(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab l;
    lab_init(&l);
    contacts_answer(l.last, RC_OK, REPORT);
    assert_int_equal(l.last->report.member, 7);
    asks_after(&l, CONTACTS_ASK_MS, RC_OK);
    asks_after(&l, CONTACTS_TIMEOUT_MS, RC_OK);
    assert_int_equal(poll_after(&l, 0), RC_CLOSED);
    assert_string_equal(l.last->outcome.text, "the request timed out");
}

static void only_a_response_ends_the_silence(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab l;
    lab_init(&l);
    (void)poll_after(&l, 1);
    contacts_answer(l.last, RC_CLOSED, SLICE_LIT("refused"));
    asks_after(&l, CONTACTS_RETRY_MS, RC_CLOSED);
    assert_string_equal(l.last->outcome.text, "refused");
    assert_int_equal(l.last->heard_ns, 0);
    contacts_answer(l.last, RC_NOT_FOUND, SLICE_LIT("busy with a snapshot"));
    assert_int_equal(l.last->heard_ns, l.now_ns);
}

static void another_programs_response_is_no_report(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab l;
    lab_init(&l);
    contacts_answer(l.last, RC_OK, SLICE_LIT("{}"));
    assert_int_equal(poll_after(&l, 0), RC_MALFORMED);
}

static void a_contact_that_is_not_polled_is_forgotten(void **state)
{
    (void)state;
    AUTO(lab_fini) struct lab l;
    lab_init(&l);
    contacts_answer(l.last, RC_OK, REPORT);
    assert_int_equal(contacts_poll(&l.all, URL, true)->outcome.rc,
                     RC_AGAIN); /* a seed is separate */
    contacts_sweep(&l.all);
    assert_int_equal(poll_after(&l, 0), RC_AGAIN);
    assert_int_equal(l.released, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_report_is_kept_until_the_next_request_times_out),
        cmocka_unit_test(only_a_response_ends_the_silence),
        cmocka_unit_test(another_programs_response_is_no_report),
        cmocka_unit_test(a_contact_that_is_not_polled_is_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
