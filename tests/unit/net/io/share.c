/* The sockets of a share get a bounded part of each turn, lose nothing, and delay no other socket.
 *
 * Every call of these tests' layers lasts longer than a budget. So a turn has at most IO_SHARE_MIN
 * events and flushes of a share, on a machine of any speed. */
#include "net/io/share.h"

#include "net/io/conn_private.h"
#include "net/io/dial.h"

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rig.h"

#define MANY 40

struct tally {
    uint64_t turn;
    unsigned in_turn, most, all;
};

struct crowd {
    struct rig *rig;
    struct layer_ops slow;
    const struct layer_ops *plain;
    struct tally starts, feeds, closes;
    struct stack *stacks[MANY];
    int fds[MANY];
};

static void work(const struct crowd *c, struct tally *t)
{
    const struct env *env = io_loop_env(c->rig->loop);
    uint64_t turn = io_loop_stats(c->rig->loop)->turns;
    for (uint64_t until_ns = env_now_ns(env) + IO_SHARE_US * 1000ull; env_now_ns(env) <= until_ns;)
        continue;
    t->in_turn = turn == t->turn ? t->in_turn + 1 : 1;
    t->turn = turn;
    t->most = t->in_turn > t->most ? t->in_turn : t->most;
    t->all++;
}

static struct crowd *crowd_of(const struct layer *l)
{
    return CONTAINER_OF((void *)(uintptr_t)l->ops, struct crowd, slow);
}

static enum rc slow_feed(struct layer *l, struct slice in)
{
    struct crowd *c = crowd_of(l);
    work(c, &c->feeds);
    return c->plain->feed(l, in);
}

static void slow_close(struct layer *l, enum rc why)
{
    struct crowd *c = crowd_of(l);
    work(c, &c->closes);
    c->plain->close(l, why);
}

static struct layer *on_start(void *arg, struct io_conn *conn, struct slice peer)
{
    struct crowd *c = arg;
    struct layer *l = rig_accept(c->rig, conn, peer);
    c->plain = l->ops;
    c->slow = *l->ops;
    c->slow.feed = slow_feed;
    c->slow.close = slow_close;
    l->ops = &c->slow;
    c->stacks[c->starts.all] = c->rig->last;
    work(c, &c->starts);
    return l;
}

static bool is_complete(void *tally)
{
    return ((struct tally *)tally)->all == MANY;
}

/* MANY clients wait at a listener that has the only reference to a share. */
static struct io_listener *arrive(struct crowd *c)
{
    struct io_listener *l;
    struct io_listener_options opt = {.address.host = "127.0.0.1",
                                      .share = io_share_new(c->rig->loop),
                                      .arg = c,
                                      .on_accept = on_start};
    assert_int_equal(rig_open(c->rig, &opt, &l, NULL), RC_OK);
    io_share_drop(opt.share);
    c->rig->address = opt.address;
    c->rig->address.port = io_listener_port(l);
    for (size_t i = 0; i < MANY; i++)
        c->fds[i] = rig_connect(c->rig);
    return l;
}

static void gather(struct crowd *c)
{
    struct io_listener *l = arrive(c);
    rig_until(c->rig, is_complete, &c->starts);
    io_listener_close(l);
}

static void leave(struct crowd *c)
{
    for (size_t i = 0; i < MANY; i++)
        close(c->fds[i]);
    rig_until(c->rig, is_complete, &c->closes);
}

static void accepts_reads_and_closes_are_spread_over_turns(void **state)
{
    struct crowd c = {.rig = *state};
    gather(&c);
    for (int round = 0; round < 2; round++) { /* sockets that have waited are polled again */
        for (size_t i = 0; i < MANY; i++)
            say(c.fds[i], "x");
        for (size_t i = 0; i < MANY; i++)
            hear(c.rig, c.fds[i], NULL, 1);
    }
    leave(&c);
    assert_in_range(c.starts.most, 1, IO_SHARE_MIN * IO_SHARE_ACCEPTS);
    assert_in_range(c.feeds.most, 1, IO_SHARE_MIN);
    assert_in_range(c.closes.most, 1, IO_SHARE_MIN);
}

static bool is_fed(void *stack)
{
    return ((struct stack *)stack)->fed > 0;
}

static void another_share_is_served_before_the_queue(void **state)
{
    struct crowd c = {.rig = *state};
    int fd;
    gather(&c);
    rig_listen(c.rig, IO_ADDRESS_UNIX, IO_LIMITS_DEFAULT);
    struct stack *other = rig_pair(c.rig, &fd);
    struct io_share *share = io_share_new(c.rig->loop);
    io_conn_share(other->conn, share);
    io_share_drop(share);
    for (size_t i = 0; i < MANY; i++)
        say(c.fds[i], "x");
    say(fd, "y");
    rig_until(c.rig, is_fed, other);
    assert_in_range(c.feeds.all, 0, MANY / 2);
    close(fd);
    leave(&c);
}

static void on_end(struct timer *t)
{
    (void)t;
}

/* Queued work must keep the loop from sleeping, and only for as long as it lasts. */
static void the_loop_works_off_the_queue_and_then_sleeps(void **state)
{
    struct crowd c = {.rig = *state};
    struct io_loop *loop = c.rig->loop;
    struct timer end = {.fire = on_end};
    gather(&c);
    for (size_t i = 0; i < MANY; i++) {
        c.stacks[i]->pause_at = 1;
        c.stacks[i]->sink = true;
        say(c.fds[i], "x");
    }
    io_loop_run_until(loop, RIG_DEADLINE_S * 1000, is_complete, &c.feeds);
    assert_true(is_complete(&c.feeds));
    for (size_t i = 0; i < MANY; i++)
        say(c.fds[i], "unread");
    uint64_t before = io_loop_stats(loop)->turns;
    env_after(io_loop_env(loop), &end, 100ull * NS_PER_MS);
    while (timer_active(&end))
        uv_run(&loop->uv, UV_RUN_ONCE);
    assert_in_range(io_loop_stats(loop)->turns - before, 1, MANY);
    for (size_t i = 0; i < MANY; i++)
        io_conn_abort(c.stacks[i]->conn);
    leave(&c);
}

static bool has_begun(void *tally)
{
    return ((struct tally *)tally)->all > 0;
}

static void connections_may_close_while_their_events_wait(void **state)
{
    struct crowd c = {.rig = *state};
    gather(&c);
    for (size_t i = 0; i < MANY; i++)
        say(c.fds[i], "x");
    rig_until(c.rig, has_begun, &c.feeds);
    io_loop_close_conns(c.rig->loop);
    unsigned feeds = c.feeds.all;
    rig_turns(c.rig, 2);
    assert_int_equal(c.feeds.all, feeds);
    assert_true(list_empty(&c.rig->loop->busy_shares));
    leave(&c);
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    (void)arg;
    (void)rc;
    fail_msg("%s", why);
}

static bool has_no_connections(void *loop)
{
    return io_loop_stats(loop)->connections == 0;
}

static void connects_are_spread_and_cancelled_ones_are_closed(void **state)
{
    struct crowd c = {.rig = *state};
    char port[8];
    rig_listen(c.rig, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    snprintf(port, sizeof(port), "%u", c.rig->address.port);
    const struct io_dial_options opt = {.host = "127.0.0.1",
                                        .port = port,
                                        .share = io_share_new(c.rig->loop),
                                        .arg = &c,
                                        .on_connect = on_start,
                                        .on_fail = on_fail};
    for (size_t i = 0; i < MANY; i++) {
        (void)io_dial(c.rig->loop, &opt);
        io_dial_cancel(io_dial(c.rig->loop, &opt));
    }
    assert_int_equal(io_loop_stats(c.rig->loop)->connections, 2 * MANY);
    rig_until(c.rig, is_complete, &c.starts);
    io_share_drop(opt.share);
    assert_in_range(c.starts.most, 1, IO_SHARE_MIN);
    for (size_t i = 0; i < MANY; i++)
        io_conn_abort(c.stacks[i]->conn);
    rig_until(c.rig, has_no_connections, c.rig->loop);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(accepts_reads_and_closes_are_spread_over_turns),
        TEST(another_share_is_served_before_the_queue),
        TEST(the_loop_works_off_the_queue_and_then_sleeps),
        TEST(connections_may_close_while_their_events_wait),
        TEST(connects_are_spread_and_cancelled_ones_are_closed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
