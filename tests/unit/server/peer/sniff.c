/* A member and a client of HTTP meet on one port, and each finds its own layer, which sees every
 * byte, however few come at a time. */
#include "server/peer/sniff.h"

#include "server/peer/hello.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct bench {
    struct layer above; /* it records */
    struct layer_below below;
    struct layer *fork;
    struct env env;
    struct clock clock; /* it stands */
    struct timers timers;
    unsigned finished;
    struct buf heard;
    struct buf say;
    bool decided;
    bool member;
    unsigned wakes;
    unsigned closed;
    unsigned freed;
    enum rc rc; /* of the next feed */
};

static enum rc feed(struct layer *l, struct slice in)
{
    struct bench *b = CONTAINER_OF(l, struct bench, above);
    buf_append_slice(&b->heard, in);
    return b->rc;
}

static enum rc emit(struct layer *l, struct buf *out, size_t max)
{
    struct bench *b = CONTAINER_OF(l, struct bench, above);
    (void)max;
    buf_append_slice(out, buf_slice(&b->say));
    buf_clear(&b->say);
    return RC_OK;
}

static bool pending(const struct layer *l)
{
    return ((const struct bench *)(const void *)l)->say.n > 0; /* above comes first */
}

static void closed(struct layer *l, enum rc why)
{
    struct bench *b = CONTAINER_OF(l, struct bench, above);
    assert_int_equal(why, RC_END);
    assert_int_equal(b->freed, 0); /* what it borrows is still there */
    b->closed++;
}

static struct layer *next(void *arg, bool member)
{
    static const struct layer_ops ops = {feed, emit, pending, closed, NULL};
    struct bench *b = arg;
    assert_false(b->decided);
    b->above.ops = &ops;
    b->decided = true;
    b->member = member;
    return &b->above;
}

static void free_arg(void *arg)
{
    struct bench *b = arg;
    b->freed++;
}

static void wake(struct layer_below *below)
{
    CONTAINER_OF(below, struct bench, below)->wakes++;
}

static void finish(struct layer_below *below)
{
    CONTAINER_OF(below, struct bench, below)->finished++;
}

static uint64_t now_ns(struct clock *c)
{
    (void)c;
    return 0;
}

static void begin(struct bench *b)
{
    *b = (struct bench){.below = {.wake = wake, .finish = finish}, .clock.mono_ns = now_ns};
    b->env = (struct env){.clock = &b->clock, .timers = &b->timers};
    b->fork = peer_sniff_new(
        &(struct peer_sniff_options){.arg = b, .next = next, .free_arg = free_arg, .env = &b->env});
    b->fork->below = &b->below;
}

static void end(struct bench *b)
{
    b->fork->ops->close(b->fork, RC_END);
    assert_int_equal(b->closed, b->decided);
    assert_int_equal(b->freed, 1);
    assert_true(timers_next(&b->timers) == TIMERS_NEVER);
    timers_fini(&b->timers);
    buf_fini(&b->heard);
    buf_fini(&b->say);
}

static void say(struct bench *b, const char *text, size_t piece)
{
    for (struct slice left = slice_str(text); left.n > 0;) {
        struct slice in = slice_of(left.p, left.n < piece ? left.n : piece);
        assert_int_equal(b->fork->ops->feed(b->fork, in), RC_OK);
        left = slice_skip(left, in.n);
    }
}

static void the_first_bytes_decide(void **state)
{
    static const struct {
        const char *said;
        const char *heard;
        bool member;
    } cases[] = {
        {PEER_PREFACE "hello", "hello", true},
        {PEER_PREFACE "MOAT", "MOAT", true},
        {"GET / HTTP/1.1\r\n\r\n", "GET / HTTP/1.1\r\n\r\n", false},
        {"MOVE /a HTTP/1.1\r\n\r\n", "MOVE /a HTTP/1.1\r\n\r\n", false},
        {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", false},
        {"\x16\x03\x01", "\x16\x03\x01", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        for (size_t piece = 1; piece < 9; piece++) {
            struct bench b;
            begin(&b);
            say(&b, cases[i].said, piece);
            assert_true(b.decided);
            assert_int_equal(b.member, cases[i].member);
            assert_true(slice_eq(buf_slice(&b.heard), slice_str(cases[i].heard)));
            end(&b);
        }
    }
}

static void who_says_too_little_is_nobody(void **state)
{
    (void)state;
    struct bench b;
    begin(&b);
    say(&b, "MOA", 3);
    assert_false(b.decided);
    assert_false(b.fork->ops->pending(b.fork));
    struct buf out = {0};
    assert_int_equal(b.fork->ops->emit(b.fork, &out, 100), RC_OK);
    assert_int_equal(out.n, 0);
    timers_run(&b.timers, PEER_SILENT_MS * (uint64_t)NS_PER_MS - 1);
    assert_int_equal(b.finished, 0);
    timers_run(&b.timers, PEER_SILENT_MS * (uint64_t)NS_PER_MS);
    assert_int_equal(b.finished, 1);
    end(&b);
}

/* A layer may have something to say before it is fed. */
static void what_the_layer_says_goes_out(void **state)
{
    (void)state;
    struct bench b;
    struct buf out = {0};
    begin(&b);
    buf_append_str(&b.say, "settings");
    say(&b, "PRI", 3);
    assert_int_equal(b.wakes, 1);
    assert_true(b.fork->ops->pending(b.fork));
    assert_int_equal(b.fork->ops->emit(b.fork, &out, 100), RC_OK);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT("settings")));
    b.rc = RC_PROTOCOL;
    assert_int_equal(b.fork->ops->feed(b.fork, SLICE_LIT("x")), RC_PROTOCOL);
    buf_fini(&out);
    end(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_bytes_decide),
        cmocka_unit_test(who_says_too_little_is_nobody),
        cmocka_unit_test(what_the_layer_says_goes_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
