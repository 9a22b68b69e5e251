/* Each member here is a TLS listener that sends a fixed reply to the request for a stream. */
#include "etcd/client/outbound_route.h"
#include "core/base/mem.h"
#include "net/io/blocking.h"
#include "net/io/dial.h"
#include "net/io/listener.h"
#include "net/stream/outbound_message.h"

#include "../../net/tls/lab.h"

#include <stdio.h>
#include <stdlib.h>

struct member {
    struct tls *tls;
    struct io_listener *listener;
    char url[32];
    char reply[64];       /* "" means none */
    uint64_t accepted_ns; /* the last connection */
    unsigned asked;
    unsigned open;
};

struct connection {
    struct layer layer;
    struct member *member;
    struct buf out;
};

struct site {
    struct lab lab;
    struct blocking_loop loop;
    struct member members[3];
    struct layer caller;
    char outcome[ERR_TEXT_MAX]; /* the stream's first bytes, or the error */
};

static enum rc member_feed(struct layer *l, struct slice in)
{
    struct connection *c = (void *)l;
    assert_true(slice_is(in, "far.moat.invalid:2379\n"));
    c->member->asked++;
    buf_append_str(&c->out, c->member->reply);
    l->below->wake(l->below);
    return RC_OK;
}

static enum rc member_emit(struct layer *l, struct buf *out, size_t max)
{
    struct connection *c = (void *)l;
    (void)max;
    buf_append_slice(out, buf_slice(&c->out));
    buf_fini(&c->out);
    return RC_OK;
}

static bool nothing_pending(const struct layer *l)
{
    (void)l;
    return false;
}

static void member_close(struct layer *l, enum rc why)
{
    struct connection *c = (void *)l;
    (void)why;
    c->member->open--;
    buf_fini(&c->out);
    free(c);
}

static struct layer *on_ready(void *arg, const struct tls_peer *peer)
{
    static const struct layer_ops ops = {member_feed, member_emit, nothing_pending, member_close};
    struct connection *c = mem_alloc(sizeof(*c));
    assert_true(slice_is(peer->name, "common.example"));
    *c = (struct connection){{&ops}, arg};
    c->member->open++;
    return &c->layer;
}

static void on_refused(void *arg, const struct tls_failure *failure)
{
    (void)arg;
    (void)failure;
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    (void)c;
    (void)peer;
    ((struct member *)arg)->accepted_ns = blocking_now_ns();
    return tls_layer_new(
        &(struct tls_layer_options){((struct member *)arg)->tls, NULL, arg, on_ready, on_refused});
}

static int set_up(void **state)
{
    struct site *s = *state = mem_zalloc(sizeof(*s));
    lab_open(&s->lab);
    assert_int_equal(blocking_loop_init(&s->loop, NULL), RC_OK);
    for (struct member *m = s->members; m < s->members + ARRAY_LEN(s->members); m++) {
        const struct io_listener_options opt = {.address.host = "127.0.0.1",
                                                .limits = IO_LIMITS_DEFAULT,
                                                .arg = m,
                                                .on_accept = on_accept};
        m->tls = tls_new(&(struct tls_options){s->lab.cert, s->lab.cert, s->lab.key, .server = true,
                                               .protocols = OUTBOUND_STREAM_ALPN},
                         NULL);
        assert_int_equal(io_listener_bind(s->loop.io, &opt, &m->listener, NULL), RC_OK);
        assert_int_equal(io_listener_begin(m->listener, NULL), RC_OK);
        snprintf(m->url, sizeof(m->url), "https://127.0.0.1:%u", io_listener_port(m->listener));
    }
    return 0;
}

static int tear_down(void **state)
{
    struct site *s = *state;
    for (size_t i = 0; i < ARRAY_LEN(s->members); i++) {
        io_listener_close(s->members[i].listener);
        tls_destroy(s->members[i].tls);
    }
    blocking_loop_fini(&s->loop);
    lab_close(&s->lab);
    free(s);
    return 0;
}

static void open_route(struct site *s, size_t n)
{
    struct slice urls[] = {SLICE_LIT("https://far.moat.invalid:2379"), slice_str(s->members[0].url),
                           slice_str(s->members[1].url)};
    outbound_route_open(s->loop.io, &(struct outbound_route_options){
                                        urls, 1 + n, {s->lab.cert, s->lab.cert, s->lab.key}});
}

static enum rc caller_feed(struct layer *l, struct slice in)
{
    struct site *s = CONTAINER_OF(l, struct site, caller);
    snprintf(s->outcome, sizeof(s->outcome), "%.*s", (int)in.n, (const char *)in.p);
    return RC_OK;
}

static enum rc caller_emit(struct layer *l, struct buf *out, size_t max)
{
    (void)l;
    (void)out;
    (void)max;
    return RC_OK;
}

static void caller_close(struct layer *l, enum rc why)
{
    (void)l;
    (void)why;
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct layer_ops ops = {caller_feed, caller_emit, nothing_pending, caller_close};
    struct site *s = arg;
    (void)c;
    (void)peer;
    s->caller.ops = &ops;
    return &s->caller;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    (void)rc;
    snprintf(((struct site *)arg)->outcome, ERR_TEXT_MAX, "%s", why);
}

static struct io_dial *dial(struct site *s)
{
    *s->outcome = 0;
    return io_dial(s->loop.io, &(struct io_dial_options){.host = "far.moat.invalid",
                                                         .port = "2379",
                                                         .arg = s,
                                                         .on_connect = on_connect,
                                                         .on_fail = on_fail});
}

static void turn(struct site *s)
{
    (void)blocking_loop_wait(&s->loop, blocking_deadline(10), -1);
}

static const char *outcome(struct site *s)
{
    while (!*s->outcome)
        turn(s);
    return s->outcome;
}

static void a_silent_member_is_skipped_and_the_one_that_works_is_remembered(void **state)
{
    struct site *s = *state;
    strcpy(s->members[1].reply, "ok\nsecond");
    open_route(s, 2);
    dial(s);
    assert_string_equal(outcome(s), "second");
    while (s->members[0].open > 0)
        turn(s);
    strcpy(s->members[0].reply, "ok\nfirst");
    strcpy(s->members[1].reply, "no-link\n");
    const uint64_t begun_ns = blocking_now_ns();
    dial(s);
    assert_string_equal(outcome(s), "first");
    assert_in_range(s->members[1].accepted_ns, begun_ns, s->members[0].accepted_ns);
}

static void a_suggested_member_is_asked_once_and_each_reason_is_reported(void **state)
{
    struct site *s = *state;
    struct member *m = s->members;
    const size_t scheme = strlen("https://");
    snprintf(m[0].reply, sizeof(m->reply), "no-link %s\n", m[1].url + scheme);
    snprintf(m[1].reply, sizeof(m->reply), "limit %s %s\n", m[0].url + scheme, m[2].url + scheme);
    strcpy(m[2].reply, "maybe\n");
    open_route(s, 1);
    dial(s);
    AUTO(mem_free_at)
    char *wanted =
        mem_printf("no member could connect to this outbound member: %s has no link to the "
                   "member; %s has reached a limit on streams to outbound members; %s sent "
                   "an invalid reply",
                   m[0].url, m[1].url, m[2].url);
    assert_string_equal(outcome(s), wanted);
    assert_true(m[0].asked == 1 && m[1].asked == 1 && m[2].asked == 1);
}

static void a_dial_outlives_its_route_and_can_be_canceled(void **state)
{
    struct site *s = *state;
    open_route(s, 1);
    struct io_dial *d = dial(s);
    open_route(s, 0);
    while (s->members[0].asked == 0)
        turn(s);
    io_dial_cancel(d);
    while (s->members[0].open > 0)
        turn(s);
    assert_string_equal(s->outcome, "");
    dial(s);
    assert_non_null(strstr(outcome(s), "add a reachable member's https URL to the endpoints"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_silent_member_is_skipped_and_the_one_that_works_is_remembered),
        TEST(a_suggested_member_is_asked_once_and_each_reason_is_reported),
        TEST(a_dial_outlives_its_route_and_can_be_canceled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
