/* A member's state reaches another one as it was, over connections that may get lost, and nothing
 * of it is left behind. */
#include "server/peer/snapshot_recv.h"

#include "core/base/crc32c.h"
#include "core/base/wr.h"
#include "db/member/inner.h"
#include "db/member/level.h"
#include "server/peer/receiver.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define LACKS       (1u << 20) /* entries */
#define STATE_BYTES (TRANSFER_WINDOW_BYTES + 9 * TRANSFER_PART_BYTES + 123)

static struct lab lab;
static uint8_t bytes[STATE_BYTES];

/* Member 0 has a state that member 1 wants. */
static struct lab *opened(void)
{
    struct rng rng;
    rng_seed(&rng, 7);
    for (size_t i = 0; i < STATE_BYTES; i += 7)
        bytes[i] = (uint8_t)rng_u64(&rng);
    lab_open(&lab);
    lab_start(&lab, 0);
    lab_start(&lab, 1);
    lab_until(&lab, lab_all_connected);
    lab.sides[0].state = slice_of(bytes, STATE_BYTES);
    return &lab;
}

static bool is_here(struct lab *l)
{
    return l->sides[1].received;
}

static void expect_whole(struct lab *l)
{
    static uint8_t got[STATE_BYTES + 1];
    FILE *f = fopen(l->sides[1].received, "r");
    assert_non_null(f);
    assert_int_equal(fread(got, 1, sizeof(got), f), STATE_BYTES);
    fclose(f);
    assert_true(memcmp(got, bytes, STATE_BYTES) == 0);
}

static bool is_tidy(struct lab *l)
{
    return l->sides[0].images == 0;
}

static bool has_ended(struct lab *l)
{
    return !l->sides[1].peers->snapshot_recv;
}

static void the_state_comes_as_it_was(void **state)
{
    (void)state;
    struct lab *l = opened();
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    assert_true(peers_is_fetching(l->sides[1].peers));
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS); /* it is on its way */
    lab_until(l, is_here);
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS); /* the leader has not heard of it yet */
    expect_whole(l);
    lab_until(l, is_tidy);
    lab_close(l);
}

static bool has_verified(struct lab *l)
{
    return l->sides[0].verified >= 3 && is_tidy(l);
}

static void a_damaged_image_is_not_sent(void **state)
{
    (void)state;
    struct lab *l = opened();
    l->sides[0].damaged = true;
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, has_verified);
    assert_int_equal(l->sides[0].read, 0);
    lab_close(l);
}

static void zeros_do_not_travel(void **state)
{
    (void)state;
    struct lab *l = opened();
    memset(bytes + 100, 0, STATE_BYTES - 100);
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, is_here);
    expect_whole(l);
    assert_true(peer_stats_of(&l->sides[1].peers->peer_stats_table, LAB_FIRST)->received <
                STATE_BYTES / 10);
    lab_close(l);
}

/* The receiver's file, watched; the two workers share it. */
static struct {
    struct disk disk;
    struct disk_ops disk_ops;
    struct file_ops file_ops;
    struct disk *real_disk;
    const struct file_ops *real;
    unsigned sync_ms;
    _Atomic size_t unsynced;
    size_t found[STATE_BYTES / TRANSFER_PART_BYTES + 1]; /* by each sync */
    size_t syncs;
} watched;

static enum rc watched_pwrite(struct file *f, const void *p, size_t n, uint64_t at)
{
    watched.unsynced += n;
    return watched.real->pwrite(f, p, n, at);
}

static enum rc watched_sync(struct file *f)
{
    watched.found[watched.syncs++] = atomic_exchange(&watched.unsynced, 0);
    usleep(watched.sync_ms * 1000);
    return watched.real->sync(f);
}

static enum rc watched_open(struct disk *d, const char *path, unsigned flags, struct file **out,
                            struct err *err)
{
    (void)d;
    enum rc rc = disk_open(watched.real_disk, path, flags, out, err);
    if (rc != RC_OK)
        return rc;
    watched.real = (*out)->ops;
    watched.file_ops = *watched.real;
    watched.file_ops.pwrite = watched_pwrite;
    watched.file_ops.sync = watched_sync;
    (*out)->ops = &watched.file_ops;
    return RC_OK;
}

static void syncs_are_small_unless_they_are_slow(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct env *env = &l->sides[1].outside;
    watched.real_disk = env->disk;
    watched.disk_ops = *env->disk->ops;
    watched.disk_ops.open = watched_open;
    watched.disk.ops = &watched.disk_ops;
    watched.sync_ms = 8;
    env->disk = &watched.disk;
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, is_here);
    env->disk = watched.real_disk;
    expect_whole(l);
    for (size_t i = 0; i < SNAPSHOT_RECV_SYNCS_TIMED; i++)
        assert_true(watched.found[i] <= 2 * SNAPSHOT_RECV_PORTION_BYTES);
    assert_true(watched.syncs < STATE_BYTES / SNAPSHOT_RECV_PORTION_BYTES * 3 / 4);
    lab_close(l);
}

static bool has_begun(struct lab *l)
{
    return peer_stats_of(&l->sides[1].peers->peer_stats_table, LAB_FIRST)->received >
           STATE_BYTES / 8;
}

static struct lab *under_way(void)
{
    struct lab *l = opened();
    l->sides[0].peers->opt.rate = STATE_BYTES / 2;
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, has_begun);
    return l;
}

static void a_lost_connection_costs_what_was_in_it(void **state)
{
    (void)state;
    struct lab *l = under_way();
    io_loop_close_conns(l->sides[0].loop);
    l->sides[0].peers->opt.rate = 0;
    uint64_t before = l->sides[0].read;
    lab_until(l, is_here);
    expect_whole(l);
    assert_in_range(l->sides[0].read - before, 1, STATE_BYTES - STATE_BYTES / 10);
    lab_close(l);
}

/* Between two jumps there are turns enough for an answer: else everybody would seem silent. */
static bool is_here_at_last(struct lab *l)
{
    static unsigned turns;
    if (++turns % 20 == 0)
        lab_skip_ms(l, 500);
    return is_here(l);
}

/* Member 0 has begun to send, and member 2 plays the new leader. */
static struct lab *under_way_with_three(void)
{
    struct lab *l = opened();
    lab_start(l, 2);
    lab_until(l, lab_all_connected);
    l->sides[0].peers->opt.rate = STATE_BYTES / 8;
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, has_begun);
    return l;
}

static void offer_from_new_leader(struct lab *l)
{
    peers_fetch(l->sides[1].peers, LAB_FIRST + 2, LACKS);
}

static bool third_keeps_log(struct lab *l)
{
    return l->sides[2].member->hold_n == 1;
}

static void a_transfer_continues_under_a_new_leader_that_keeps_its_log(void **state)
{
    (void)state;
    struct lab *l = under_way_with_three();
    lab_until(l, third_keeps_log);
    offer_from_new_leader(l);
    l->sides[0].peers->opt.rate = 0;
    lab_until(l, is_here);
    expect_whole(l);
    assert_int_equal(l->sides[0].read, STATE_BYTES);
    lab_close(l);
}

static void a_transfer_ends_under_a_new_leader_of_an_older_release(void **state)
{
    (void)state;
    struct lab *l = under_way_with_three();
    member_set_support(l->sides[1].member, LAB_FIRST + 2,
                       (struct member_support){.protocol = TRANSFER_KEEP_PROTOCOL - 1});
    offer_from_new_leader(l);
    assert_non_null(strstr(l->logged, "peer.state_not_received the leader has changed"));
    lab_close(l);
}

static bool has_two_parts(struct lab *l)
{
    return peer_stats_of(&l->sides[1].peers->peer_stats_table, LAB_FIRST)->received >
           2ull * TRANSFER_PART_BYTES;
}

static void a_very_slow_transfer_is_given_up_for_a_new_leader_only_once(void **state)
{
    (void)state;
    for (int before = 1; before >= 0; before--) {
        struct lab *l = opened();
        lab_start(l, 2);
        lab_until(l, lab_all_connected);
        l->sides[0].peers->opt.rate = 3ull * TRANSFER_PART_BYTES;
        l->sides[1].peers->has_left_slow_sender = before;
        peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
        l->skipped_ns += SNAPSHOT_RECV_SLOW_MS * (uint64_t)NS_PER_MS;
        lab_until(l, has_two_parts);
        offer_from_new_leader(l);
        assert_int_equal(strstr(l->logged, "sends its snapshot slowly") != NULL, !before);
        assert_true(l->sides[1].peers->has_left_slow_sender);
        lab_close(l);
    }
}

static bool is_here_from_new_leader(struct lab *l)
{
    offer_from_new_leader(l);
    return is_here_at_last(l);
}

static void the_new_leader_replaces_a_sender_that_has_stalled(void **state)
{
    (void)state;
    struct lab *l = under_way_with_three();
    l->sides[2].state = l->sides[0].state;
    l->sides[0].peers->opt.rate = 1;
    lab_until(l, is_here_from_new_leader);
    expect_whole(l);
    lab_close(l);
}

static bool has_lost_sender(struct lab *l)
{
    const struct peers *p = l->sides[1].peers;
    return !peers_is_connected(p, LAB_FIRST) && !receivers_include(p, LAB_FIRST);
}

static void the_new_leader_replaces_a_stopped_sender_at_once(void **state)
{
    (void)state;
    struct lab *l = under_way_with_three();
    lab_stop(l, 0);
    lab_until(l, has_lost_sender);
    lab_turns(l, 20);
    offer_from_new_leader(l);
    assert_non_null(strstr(l->logged, "peer.state_not_received the former leader has stopped"));
    lab_close(l);
}

static bool is_logged(struct lab *l)
{
    return strstr(l->logged, "peer.state_not_sent the disk is nearly full");
}

static void an_image_that_fails_is_made_again(void **state)
{
    (void)state;
    struct lab *l = opened();
    l->sides[0].state = (struct slice){0};
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, is_logged);
    const struct side *leader = &l->sides[0];
    assert_int_equal(leader->member->hold_n, 0); /* it is for nobody */
    l->sides[0].state = slice_of(bytes, STATE_BYTES);
    lab_until(l, is_here_at_last);
    expect_whole(l);
    lab_close(l);
}

/* Each time the leader would send all that it has. */
static void who_cannot_write_it_does_not_ask_at_once(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct side *s = &l->sides[1];
    char spool[sizeof(s->spool)];
    memcpy(spool, s->spool, sizeof(spool));
    snprintf(s->spool, sizeof(s->spool), "%s/none/1", l->dir);
    peers_fetch(s->peers, LAB_FIRST, LACKS);
    lab_until(l, has_ended);
    assert_non_null(strstr(l->logged, "peer.state_not_received cannot write"));
    assert_true(peers_is_fetching(s->peers)); /* it lags behind as before */
    memcpy(s->spool, spool, sizeof(spool));
    l->logged[0] = '\0';
    peers_fetch(s->peers, LAB_FIRST, LACKS);
    lab_turns(l, 20);
    /* The log may also say that the third member, which never starts, is unreachable. */
    assert_null(strstr(l->logged, "peer.state_"));
    lab_skip_ms(l, SNAPSHOT_RECV_BACKOFF_MS);
    peers_fetch(s->peers, LAB_FIRST, LACKS);
    lab_until(l, is_here);
    expect_whole(l);
    lab_close(l);
}

static bool is_content(struct lab *l)
{
    return !peers_is_fetching(l->sides[1].peers);
}

/* Its leader is gone for good, and the next one had all that was missing in its log. */
static void who_has_caught_up_needs_none(void **state)
{
    (void)state;
    struct lab *l = opened();
    uint64_t applied = consensus_applied(member_consensus(l->sides[1].member));
    lab_stop(l, 0);
    peers_fetch(l->sides[1].peers, LAB_FIRST, applied);
    assert_true(peers_is_fetching(l->sides[1].peers));
    lab_skip_ms(l, SNAPSHOT_RECV_POLL_MS);
    lab_until(l, is_content);
    lab_close(l);
}

static void an_image_goes_when_nobody_wants_it(void **state)
{
    (void)state;
    struct lab *l = under_way();
    lab_stop(l, 1);
    assert_false(is_tidy(l)); /* the other one may come back */
    for (unsigned i = 0; i < 100 && !is_tidy(l); i++) {
        lab_skip_ms(l, SNAPSHOT_SEND_IDLE_MS);
        lab_turns(l, 10);
    }
    assert_true(is_tidy(l));
    lab_close(l);
}

static void what_cannot_be_adopted_is_removed(void **state)
{
    (void)state;
    struct lab *l = opened();
    l->sides[1].rejects = true;
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    lab_until(l, has_ended);
    assert_false(is_here(l));
    assert_non_null(strstr(l->logged, "peer.state_not_received no mark in"));
    lab_close(l);
}

static enum rc adopt_newer_format(void *arg, const char *path, uint64_t *index, struct err *err)
{
    (void)arg;
    *index = 0;
    return err_set(err, RC_VERSION, "a newer format is in %s", path);
}

static void a_state_of_a_newer_format_is_fetched_only_once(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct peers *p = l->sides[1].peers;
    p->opt.adopt = adopt_newer_format;
    peers_fetch(p, LAB_FIRST, LACKS);
    lab_until(l, has_ended);
    assert_non_null(strstr(l->logged, "peer.state_not_received a newer format is in"));
    lab_skip_ms(l, 2 * (uint64_t)SNAPSHOT_RECV_BACKOFF_MS);
    peers_fetch(p, LAB_FIRST, LACKS);
    assert_null(p->snapshot_recv);
    lab_close(l);
}

static void what_is_declined_is_removed(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct side *s = &l->sides[1];
    peers_fetch(s->peers, LAB_FIRST, LACKS);
    lab_until(l, is_here);
    peers_decline(s->peers);
    lab_until(l, is_content);
    assert_int_equal(access(s->received, F_OK), -1);
    peers_fetch(s->peers, LAB_FIRST, LACKS); /* another one may come */
    free(s->received);
    s->received = NULL;
    lab_until(l, is_here);
    lab_close(l);
}

/* ---- Messages ---- */

static void ignore(struct layer_below *b)
{
    (void)b;
}

/* A connection for a state, in the place of member 0's. */
static struct layer *called(struct lab *l)
{
    static struct layer_below below = {.wake = ignore, .finish = ignore};
    AUTO(buf_fini) struct buf hello = {0};
    lab_stop(l, 0);
    struct layer *c = peers_accept(l->sides[1].peers, SLICE_LIT("127.0.0.1:7"), NULL, false);
    c->below = &below;
    peer_hello_encode(&(struct peer_hello){.oldest = PEER_VERSION_OLDEST,
                                           .newest = PEER_VERSION_NEWEST,
                                           .level = LEVEL_NEWEST,
                                           .cluster = LAB_CLUSTER,
                                           .from = LAB_FIRST,
                                           .to = LAB_FIRST + 1,
                                           .for_state = true},
                      &hello);
    assert_int_equal(c->ops->feed(c, buf_slice(&hello)), RC_OK);
    return c;
}

static enum rc tell_image(struct layer *c, uint64_t number, uint64_t size)
{
    AUTO(buf_fini) struct buf m = {0};
    size_t begun = frame_begin(&m);
    buf_append_u8(&m, TRANSFER_IMAGE);
    buf_append_u64(&m, number);
    buf_append_u64(&m, size);
    frame_end(&m, begun);
    return c->ops->feed(c, buf_slice(&m));
}

/* Its checksum is right for a first part only. */
static enum rc tell_part(struct layer *c, uint64_t at, size_t n)
{
    AUTO(buf_fini) struct buf m = {0};
    size_t begun = frame_begin(&m);
    buf_append_u8(&m, TRANSFER_PART);
    buf_append_u32(&m, 0);
    buf_append_u64(&m, at);
    buf_append(&m, bytes, n);
    store_u32(m.p + begun + 1, crc32c(0, slice_skip(buf_slice(&m), begun + TRANSFER_CHECKED_AT)));
    frame_end(&m, begun);
    return c->ops->feed(c, buf_slice(&m));
}

static void a_part_of_another_whole_is_found(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct layer *c = called(l);
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    assert_int_equal(tell_image(c, 7, TRANSFER_PART_BYTES + 5), RC_OK);
    assert_int_equal(tell_part(c, 0, TRANSFER_PART_BYTES), RC_OK);
    assert_int_equal(tell_part(c, TRANSFER_PART_BYTES, 5), RC_OK);
    assert_int_equal(tell_part(c, TRANSFER_PART_BYTES + 5, 0), RC_MALFORMED); /* behind its end */
    lab_until(l, has_ended);
    assert_false(is_here(l));
    assert_non_null(strstr(l->logged, "checksum mismatch in the data from byte 32768 on"));
    c->ops->close(c, RC_END);
    lab_close(l);
}

static void nonsense_is_refused(void **state)
{
    static const uint8_t ask[9] = {TRANSFER_ASK};
    (void)state;
    struct lab *l = opened();
    struct layer *c = called(l);
    for (size_t n = 1; n < sizeof(ask); n++)
        assert_int_equal(snapshot_send_requested(l->sides[1].peers, LAB_FIRST, slice_of(ask, n)),
                         RC_MALFORMED);
    uint8_t keep[10] = {TRANSFER_KEEP};
    for (size_t n = 1; n <= sizeof(keep); n++)
        assert_int_equal(snapshot_send_keep_log(l->sides[1].peers, LAB_FIRST, slice_of(keep, n)),
                         n == 9 ? RC_OK : RC_MALFORMED);
    store_u64(keep + 1, TRANSFER_BYTES_MAX + 1);
    assert_int_equal(snapshot_send_keep_log(l->sides[1].peers, LAB_FIRST, slice_of(keep, 9)),
                     RC_MALFORMED);
    assert_int_equal(tell_image(c, 7, 1000), RC_CLOSED); /* nothing was asked for */
    peers_fetch(l->sides[1].peers, LAB_FIRST, LACKS);
    assert_int_equal(tell_part(c, 0, 4), RC_MALFORMED); /* of no image */
    assert_int_equal(tell_image(c, 0, 1000), RC_MALFORMED);
    assert_int_equal(tell_image(c, 7, 0), RC_MALFORMED);
    assert_int_equal(tell_image(c, 7, UINT64_MAX), RC_MALFORMED);
    assert_int_equal(tell_image(c, 7, STATE_BYTES), RC_OK);
    assert_int_equal(tell_part(c, TRANSFER_PART_BYTES, 0), RC_MALFORMED); /* not the next */
    assert_int_equal(tell_part(c, 0, 5), RC_MALFORMED);                   /* too short */
    for (uint64_t at = 0; at < TRANSFER_WINDOW_BYTES; at += TRANSFER_PART_BYTES)
        assert_int_equal(tell_part(c, at, 0), RC_OK);
    assert_int_equal(tell_part(c, TRANSFER_WINDOW_BYTES, 0), RC_LIMIT);
    c->ops->close(c, RC_END);
    lab_close(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_state_comes_as_it_was),
        cmocka_unit_test(a_lost_connection_costs_what_was_in_it),
        cmocka_unit_test(a_transfer_continues_under_a_new_leader_that_keeps_its_log),
        cmocka_unit_test(a_transfer_ends_under_a_new_leader_of_an_older_release),
        cmocka_unit_test(a_very_slow_transfer_is_given_up_for_a_new_leader_only_once),
        cmocka_unit_test(the_new_leader_replaces_a_sender_that_has_stalled),
        cmocka_unit_test(the_new_leader_replaces_a_stopped_sender_at_once),
        cmocka_unit_test(an_image_that_fails_is_made_again),
        cmocka_unit_test(who_cannot_write_it_does_not_ask_at_once),
        cmocka_unit_test(who_has_caught_up_needs_none),
        cmocka_unit_test(an_image_goes_when_nobody_wants_it),
        cmocka_unit_test(a_damaged_image_is_not_sent),
        cmocka_unit_test(zeros_do_not_travel),
        cmocka_unit_test(syncs_are_small_unless_they_are_slow),
        cmocka_unit_test(what_cannot_be_adopted_is_removed),
        cmocka_unit_test(a_state_of_a_newer_format_is_fetched_only_once),
        cmocka_unit_test(what_is_declined_is_removed),
        cmocka_unit_test(a_part_of_another_whole_is_found),
        cmocka_unit_test(nonsense_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
