/* The test plays the clients, and the transport that makes the call-backs. */
#include "server/outbound/streams.h"
#include "core/base/mem.h"
#include "net/io/blocking.h"
#include "net/io/dial.h"
#include "server/peer/call_back.h"
#include "server/peer/call_back_stream.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define CLIENTS_MAX 400
#define LEAF        "leaf.moat.invalid:2379\n"
#define OTHER_LEAF  "other.moat.invalid:2380\n"

_Static_assert(2 * OUTBOUND_CALLS_MAX < CALL_BACK_PENDING_MAX &&
                   2 * OUTBOUND_STREAMS_MAX <= CALL_BACK_STREAMS_MAX,
               "clients leave half of the call-backs to Raft");

struct side {
    struct layer_below below;
    struct layer *layer;
    bool finished;
    struct buf heard;
};

struct lab {
    struct blocking_loop loop;
    struct clock clock; /* of the streams, whose time the test advances */
    struct timers timers;
    struct env env;
    uint64_t now_ns;
    struct outbound_streams all;
    struct io_route route;
    struct member_row rows[4];
    struct members list;
    bool closed; /* the database */
    struct side clients[CLIENTS_MAX];
    size_t clients_n;
    struct call {
        struct io_dial_options opt;
        char to[64];
        bool pending;
        struct side side;
    } calls[CLIENTS_MAX];
    size_t calls_n;
};

static void wake(struct layer_below *b)
{
    (void)b;
}

static void pause_reading(struct layer_below *b, bool paused)
{
    (void)b;
    (void)paused;
}

static void finish(struct layer_below *b)
{
    CONTAINER_OF(b, struct side, below)->finished = true;
}

static void attach(struct side *s, struct layer *layer)
{
    *s = (struct side){{wake, pause_reading, finish, wake}, layer};
    if (layer)
        layer->below = &s->below;
}

static enum rc say(struct side *s, const char *text)
{
    return s->layer->ops->feed(s->layer, slice_str(text));
}

static const char *hear(struct side *s)
{
    buf_clear(&s->heard);
    assert_int_equal(s->layer->ops->emit(s->layer, &s->heard, 4096), RC_OK);
    buf_append_u8(&s->heard, 0);
    return (const char *)s->heard.p;
}

static void hang_up(struct side *s)
{
    if (s->layer)
        s->layer->ops->close(s->layer, RC_CLOSED);
    s->layer = NULL;
    buf_fini(&s->heard);
}

static void *dial(struct io_route *route, const struct io_dial_options *opt)
{
    struct lab *l = CONTAINER_OF(route, struct lab, route);
    struct call *c = &l->calls[l->calls_n++];
    *c = (struct call){*opt, .pending = true};
    snprintf(c->to, sizeof(c->to), "%s:%s\n", opt->host, opt->port);
    return c;
}

static void cancel(void *attempt)
{
    ((struct call *)attempt)->pending = false;
}

static void keep(struct io_route *route)
{
    (void)route;
}

static struct side *call_back(struct call *c)
{
    c->pending = false;
    attach(&c->side, c->opt.on_connect(c->opt.arg, NULL, SLICE_LIT("")));
    return &c->side;
}

static void call_all_back(struct lab *l)
{
    for (size_t i = 0; i < l->calls_n; i++)
        if (l->calls[i].pending)
            call_back(&l->calls[i]);
}

static const struct members *list_members(void *arg, uint64_t *self)
{
    const struct lab *l = arg;
    *self = 1;
    return l->closed ? NULL : &l->list;
}

static struct slice urls[][3] = {
    {SLICE_INIT("https://10.0.0.1:2380"), SLICE_INIT("https://10.0.0.1:2379"),
     SLICE_INIT("https://claimed.moat.invalid:22")},
    {SLICE_INIT("https://two:2380"), SLICE_INIT("https://localhost:2379"),
     SLICE_INIT("https://two:2379")},
    {SLICE_INIT("https://other.moat.invalid:2380"), SLICE_INIT("https://other.moat.invalid:2379"),
     SLICE_INIT("https://leaf.moat.invalid:22")},
    {SLICE_INIT("https://leaf.moat.invalid:2380"), SLICE_INIT("https://leaf.moat.invalid:2379"),
     SLICE_INIT("https://192.168.1.10:2381")},
};

static uint64_t now_ns(struct clock *c)
{
    return CONTAINER_OF(c, struct lab, clock)->now_ns;
}

static int set_up(void **state)
{
    struct lab *l = *state = mem_zalloc(sizeof(*l));
    assert_int_equal(blocking_loop_init(&l->loop, NULL), RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(urls); i++) {
        l->rows[i].m = (struct pb_member){.id = i + 1,
                                          .peer_urls = urls[i],
                                          .peer_urls_n = 1,
                                          .client_urls = urls[i] + 1,
                                          .client_urls_n = 2};
        l->list.v[l->list.n++] = &l->rows[i];
    }
    l->route = (struct io_route){.dial = dial, .cancel = cancel, .free = keep};
    io_dial_set_outbound_route(l->loop.io, &l->route);
    outbound_streams_init(&l->all, &(struct outbound_streams_options){l->loop.io, l, list_members});
    l->clock.mono_ns = now_ns;
    l->env = (struct env){.clock = &l->clock, .timers = &l->timers};
    l->all.env = &l->env;
    return 0;
}

static int tear_down(void **state)
{
    struct lab *l = *state;
    for (size_t i = 0; i < l->clients_n; i++)
        hang_up(&l->clients[i]);
    for (size_t i = 0; i < l->calls_n; i++)
        hang_up(&l->calls[i].side);
    blocking_loop_fini(&l->loop);
    assert_true(list_empty(&l->all.open));
    assert_int_equal(l->timers.n, 0);
    timers_fini(&l->timers);
    free(l);
    return 0;
}

static struct side *ask(struct lab *l, const char *user, const char *request)
{
    struct side *s = &l->clients[l->clients_n++];
    attach(s, outbound_streams_accept(&l->all, slice_str(user)));
    assert_int_equal(say(s, request), RC_OK);
    return s;
}

static void pass(struct lab *l, unsigned ms)
{
    for (unsigned i = 0; i < ms; i++)
        timers_run(&l->timers, l->now_ns += NS_PER_MS);
}

static const char *last_words(struct side *s)
{
    assert_true(s->finished);
    return hear(s);
}

static void bytes_pass_in_both_directions_until_the_client_leaves(void **state)
{
    struct lab *l = *state;
    struct side *client = ask(l, "ann", "leaf.moat.");
    assert_int_equal(say(client, "invalid:2379\n"), RC_OK);
    assert_string_equal(l->calls[0].to, LEAF);
    assert_string_equal(hear(client), "");
    struct side *member = call_back(&l->calls[0]);
    assert_int_equal(say(member, "early"), RC_OK);
    assert_string_equal(hear(client), "ok\nearly");
    assert_int_equal(say(client, "hello"), RC_OK);
    assert_string_equal(hear(member), "hello");
    assert_string_equal(hear(member), "");
    hang_up(client);
    assert_true(member->finished);
}

static void only_the_listed_ports_of_outbound_members_are_dialed(void **state)
{
    struct lab *l = *state;
    static const char *const unknown[] = {"leaf.moat.invalid:22\n", "leaf.moat.invalid:2381\n",
                                          "gone.moat.invalid:2379\n", "claimed.moat.invalid:22\n"};
    for (size_t i = 0; i < ARRAY_LEN(unknown); i++)
        assert_string_equal(last_words(ask(l, "ann", unknown[i])), "unknown two:2379\n");
    assert_string_equal(last_words(ask(l, "ann", "two:2379\n")), "malformed\n");
    assert_int_equal(l->calls_n, 0);
    ask(l, "ann", "LEAF.moat.invalid:2380\n");
    assert_int_equal(l->calls_n, 1);
}

static void only_an_enrolled_client_gets_a_stream_or_learns_of_members(void **state)
{
    struct lab *l = *state;
    assert_string_equal(last_words(ask(l, "", LEAF)), "denied\n");
    assert_string_equal(last_words(ask(l, "invite-0123abcd", LEAF)), "denied\n");
    assert_string_equal(last_words(ask(l, "", "gone.moat.invalid:1\n")), "denied\n");
    assert_int_equal(l->calls_n, 0);
}

static void a_refusal_gives_the_cause(void **state)
{
    struct lab *l = *state;
    struct side *unlinked = ask(l, "ann", LEAF);
    struct side *unanswered = ask(l, "ann", LEAF);
    struct side *silent = ask(l, "ann", "leaf");
    l->calls[0].opt.on_fail(l->calls[0].opt.arg, RC_CLOSED, "");
    l->calls[1].opt.on_fail(l->calls[1].opt.arg, RC_TIMEOUT, "");
    pass(l, OUTBOUND_STEP_MS);
    assert_string_equal(last_words(unlinked), "no-link two:2379\n");
    assert_string_equal(last_words(unanswered), "no-answer two:2379\n");
    assert_string_equal(last_words(silent), "malformed\n");
    assert_int_equal(say(ask(l, "ann", LEAF), "too early"), RC_PROTOCOL);
    l->closed = true;
    assert_string_equal(last_words(ask(l, "ann", LEAF)), "not-ready\n");
}

static void removing_a_member_closes_only_its_streams(void **state)
{
    struct lab *l = *state;
    struct side *stays = ask(l, "ann", OTHER_LEAF);
    struct side *goes = ask(l, "ann", LEAF);
    call_all_back(l);
    pass(l, 10 * OUTBOUND_CHECK_MS);
    l->list.n--;
    pass(l, OUTBOUND_CHECK_MS);
    assert_true(goes->finished && l->calls[1].side.finished);
    assert_false(stays->finished || l->calls[0].side.finished);
}

static void unanswered_call_backs_are_limited_also_if_their_clients_leave(void **state)
{
    struct lab *l = *state;
    for (unsigned i = 0; i < 2 * OUTBOUND_USER_CALLS_MAX; i++)
        hang_up(ask(l, "ann", LEAF));
    assert_int_equal(l->calls_n, OUTBOUND_USER_CALLS_MAX);
    for (char user[] = "a"; *user <= 'z'; ++*user)
        hang_up(ask(l, user, LEAF));
    assert_int_equal(l->calls_n, OUTBOUND_CALLS_MAX);
    ask(l, "ann", OTHER_LEAF);
    assert_int_equal(l->calls_n, OUTBOUND_CALLS_MAX + 1);

    struct side *gives_up = ask(l, "bob", LEAF);
    pass(l, OUTBOUND_STEP_MS);
    assert_string_equal(last_words(gives_up), "limit two:2379\n");
    struct side *waits = ask(l, "bob", LEAF);
    assert_null(call_back(&l->calls[0])->layer);
    pass(l, 100);
    call_all_back(l);
    assert_string_equal(hear(waits), "ok\n");
}

static void open_streams(struct lab *l, const char *user, unsigned n, bool slowly)
{
    for (unsigned i = 0; i < n; i++) {
        if (slowly)
            pass(l, 100);
        ask(l, user, LEAF);
        call_all_back(l);
    }
}

static void call_backs_beyond_the_rates_wait(void **state)
{
    struct lab *l = *state;
    open_streams(l, "ann", OUTBOUND_USER_CALLS_PER_S + 1, false);
    assert_int_equal(l->calls_n, OUTBOUND_USER_CALLS_PER_S);
    for (char user[] = "a"; *user <= 'e'; ++*user)
        open_streams(l, user, 10, false);
    pass(l, 999);
    assert_int_equal(l->calls_n, OUTBOUND_CALLS_PER_S);
    for (unsigned i = 0; i < 10; i++) {
        pass(l, 50);
        call_all_back(l);
    }
    assert_int_equal(l->calls_n, l->clients_n);
}

static void open_streams_are_limited_for_each_user_and_in_total(void **state)
{
    struct lab *l = *state;
    open_streams(l, "ann", OUTBOUND_USER_STREAMS_MAX, true);
    assert_string_equal(hear(ask(l, "ann", OTHER_LEAF)), "limit two:2379\n");
    for (char user[] = "a"; l->calls_n < OUTBOUND_STREAMS_MAX; ++*user)
        open_streams(l, user, OUTBOUND_USER_STREAMS_MAX, true);
    assert_string_equal(hear(ask(l, "bob", LEAF)), "limit two:2379\n");
    hang_up(&l->clients[0]);
    hang_up(&l->calls[0].side);
    open_streams(l, "ann", 1, true);
    assert_string_equal(hear(&l->clients[l->clients_n - 1]), "ok\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(bytes_pass_in_both_directions_until_the_client_leaves),
        TEST(only_the_listed_ports_of_outbound_members_are_dialed),
        TEST(only_an_enrolled_client_gets_a_stream_or_learns_of_members),
        TEST(a_refusal_gives_the_cause),
        TEST(removing_a_member_closes_only_its_streams),
        TEST(unanswered_call_backs_are_limited_also_if_their_clients_leave),
        TEST(call_backs_beyond_the_rates_wait),
        TEST(open_streams_are_limited_for_each_user_and_in_total),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
