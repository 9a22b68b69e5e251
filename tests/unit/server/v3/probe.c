/* /health and /readyz fail in time on a member that knows a leader but cannot read, and concurrent
 * probes share one read. */
#include "server/v3/inner.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct caller_reply *get(struct lab *l, const char *path)
{
    return caller_send(&l->caller,
                       &(struct caller_request){
                           .method = "GET", .path = path, .content_type = "", .no_body = true});
}

static void expect(const struct caller_reply *r, unsigned status, const char *body)
{
    assert_true(r->ended);
    assert_int_equal(r->status, status);
    assert_true(slice_eq(buf_slice(&r->body), slice_str(body)));
}

static size_t count_reads(const struct lab *l)
{
    size_t n = 0;
    list_each (item, &l->member->reads)
        n++;
    return n;
}

/* A leader whose only other voter does not answer. Its clock stands still, so it stays leader. */
static void open_unconfirmed(struct lab *l)
{
    lab_open(l, NULL);
    lab_add_voter(l, "http://10.0.0.2:2380");
    assert_int_equal(consensus_quorum(l->consensus).needed, 2);
}

/* Run the probes' timer alone. */
static void pass_ms(struct lab *l, uint64_t ms)
{
    l->now_ns += ms * NS_PER_MS;
    timer_stop(&l->timers, &l->api->probes.limit);
    l->api->probes.limit.fire(&l->api->probes.limit);
    caller_pump(&l->caller);
    assert_true(consensus_is_leader(l->consensus));
}

static void probes_share_a_read_and_each_has_its_time_limit(void **state)
{
    (void)state;
    struct lab l;
    open_unconfirmed(&l);
    struct caller_reply *health = get(&l, "/health");
    struct caller_reply *check = get(&l, "/readyz/linearizable_read");
    caller_cancel(&l.caller, get(&l, "/health"));
    pass_ms(&l, PROBE_WAIT_MS_MAX - 1);
    struct caller_reply *ready = get(&l, "/readyz");
    assert_false(health->ended || check->ended);
    assert_int_equal(count_reads(&l), 1);
    pass_ms(&l, 1);
    expect(health, 503,
           "{\"health\":\"false\",\"reason\":\"RANGE ERROR:etcdserver: request timed out\"}\n");
    expect(check, 503, "[-]linearizable_read failed: etcdserver: request timed out\n\n");
    assert_false(ready->ended);
    api_end_streams(l.api);
    caller_pump(&l.caller);
    assert_int_equal(ready->status, 503);
    lab_close(&l);
}

static void probes_that_name_no_linearizable_read_do_none(void **state)
{
    (void)state;
    struct lab l;
    open_unconfirmed(&l);
    expect(get(&l, "/health?serializable=true"), 200, "{\"health\":\"true\",\"reason\":\"\"}");
    expect(get(&l, "/readyz?exclude=linearizable_read"), 200, "ok\n");
    expect(get(&l, "/livez"), 200, "ok\n");
    assert_int_equal(count_reads(&l), 0);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(probes_share_a_read_and_each_has_its_time_limit),
        cmocka_unit_test(probes_that_name_no_linearizable_read_do_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
