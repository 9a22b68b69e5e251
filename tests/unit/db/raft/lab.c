#include "lab.h"

#include "core/base/frames.h"
#include "db/raft/configuration.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static uint64_t clock_now(struct clock *c)
{
    return CONTAINER_OF(c, struct lab, clock)->now_ns;
}

void lab_init(struct lab *l)
{
    *l = (struct lab){0};
    rng_seed(&l->rng, 1);
    l->clock = (struct clock){.mono_ns = clock_now, .wall_ns = clock_now};
    l->disk = sim_disk_new(&l->rng);
    sim_workers_init(&l->workers);
    l->env = (struct env){.clock = &l->clock,
                          .timers = &l->timers,
                          .rng = &l->rng,
                          .disk = sim_disk_env(l->disk),
                          .workers = &l->workers.workers};
}

void lab_fini(struct lab *l)
{
    lab_stop(l);
    sim_disk_free(l->disk);
    timers_fini(&l->timers);
    buf_fini(&l->conf);
}

static void on_durable(void *arg, uint64_t index)
{
    struct lab *l = arg;
    consensus_durable(l->consensus, index);
}

static void on_error(void *arg, enum rc rc, const char *sentence)
{
    struct lab *l = arg;
    (void)rc;
    (void)sentence;
    l->wal_errors++;
}

static void on_room(void *arg)
{
    (void)arg;
}

static void load(void *arg, const struct wal_entry *e)
{
    struct lab *l = arg;
    consensus_load(l->consensus, e);
}

static bool on_apply(void *arg, const struct wal_entry *e, void *ctx)
{
    struct lab *l = arg;
    bool slow = e->kind == WAL_COMMAND && slice_eq(e->body, SLICE_LIT("slow"));
    if (slow && l->went_on < l->slow) {
        l->went_on++;
        return false;
    }
    l->went_on = 0;
    assert_true(l->seen_n < LAB_SEEN_MAX);
    struct lab_entry *to = &l->seen[l->seen_n++];
    *to = (struct lab_entry){.index = e->index, .term = e->term, .kind = e->kind, .ctx = ctx};
    if (e->kind == WAL_COMMAND)
        snprintf(to->text, sizeof(to->text), "%.*s", (int)e->body.n, (const char *)e->body.p);
    if (l->on_apply)
        l->on_apply(l);
    return true;
}

static void on_drop(void *arg, void *ctx, struct buf *body, uint64_t term)
{
    struct lab *l = arg;
    (void)body;
    (void)term;
    assert_true(l->dropped_n < LAB_SEEN_MAX);
    l->dropped[l->dropped_n++] = ctx;
    if (l->on_drop)
        l->on_drop(l, ctx);
}

static void wake(void *arg, uint64_t to)
{
    struct lab *l = arg;
    (void)to;
    l->wakes++;
}

static void on_conflict(void *arg, uint64_t from, enum consensus_conflict kind)
{
    struct lab *l = arg;
    (void)from;
    l->conflicts[kind]++;
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct lab *l = arg;
    assert_int_not_equal(leader, LAB_MEMBER);
    l->lacks = index;
}

static void on_fatal(void *arg, const char *sentence)
{
    struct lab *l = arg;
    l->fatals++;
    snprintf(l->fatal, sizeof(l->fatal), "%s", sentence);
}

/* What says "unknown" is of a later version. */
static bool removes(struct slice body)
{
    return slice_has_prefix(body, SLICE_LIT("remove"));
}

static enum rc check(void *arg, struct slice body, struct err *err)
{
    (void)arg;
    return slice_eq(body, SLICE_LIT("unknown")) ? err_set(err, RC_VERSION, "is of a later version")
                                                : RC_OK;
}

enum rc lab_start(struct lab *l)
{
    assert_null(l->consensus);
    l->seen_n = l->dropped_n = 0;
    l->err = (struct err){0};
    l->consensus = consensus_new(&(struct consensus_options){.env = &l->env,
                                                             .member_id = LAB_MEMBER,
                                                             .address = "http://10.0.0.1:2380",
                                                             .alone = l->alone,
                                                             .arg = l,
                                                             .on_apply = on_apply,
                                                             .on_drop = on_drop,
                                                             .check = check,
                                                             .removes = removes,
                                                             .wake = wake,
                                                             .on_snapshot = on_snapshot,
                                                             .on_conflict = on_conflict,
                                                             .on_fatal = on_fatal});
    const struct wal_options opt = {.env = &l->env,
                                    .dir = "/wal",
                                    .cluster_id = 1,
                                    .member_id = LAB_MEMBER,
                                    .segment_bytes = 16u << 10,
                                    .arg = l,
                                    .on_durable = on_durable,
                                    .on_error = on_error,
                                    .on_tight = on_room,
                                    .on_room = on_room};
    enum rc rc = wal_open(&opt, l->snap.index + 1, load, &l->wal, &l->found, &l->err);
    if (rc == RC_OK)
        rc = consensus_start(l->consensus, l->wal, &l->found, &l->snap, &l->err);
    return rc;
}

void lab_started(struct lab *l)
{
    enum rc rc = lab_start(l);
    if (rc != RC_OK)
        fail_msg("start: %s", l->err.text);
}

void lab_stop(struct lab *l)
{
    if (l->wal)
        worker_drain(&l->workers.workers, QUEUE_WAL);
    consensus_free(l->consensus);
    l->consensus = NULL;
    if (l->wal)
        wal_close(l->wal);
    l->wal = NULL;
    assert_true(timers_next(&l->timers) == TIMERS_NEVER);
}

void lab_power_loss(struct lab *l)
{
    sim_disk_die_at(l->disk, sim_disk_effects(l->disk));
    lab_stop(l);
    sim_disk_crash(l->disk, &l->rng);
    sim_disk_die_at(l->disk, UINT64_MAX);
}

void lab_propose(struct lab *l, const char *text, void *ctx)
{
    struct buf body = {0};
    buf_append_str(&body, text);
    consensus_propose(l->consensus, &body, ctx);
    assert_null(body.p);
}

void lab_run(struct lab *l)
{
    do {
        consensus_flush(l->consensus);
        worker_drain(&l->workers.workers, QUEUE_WAL);
        wal_submit(l->wal);
    } while (!sim_workers_idle(&l->workers, QUEUE_WAL));
}

void lab_pass_ms(struct lab *l, uint64_t ms)
{
    l->now_ns += ms * NS_PER_MS;
    timers_run(&l->timers, l->now_ns);
}

void lab_snapshot(struct lab *l)
{
    l->snap.index = consensus_applied(l->consensus);
    if (l->seen_n > 0) /* else it is as it was */
        l->snap.term = l->seen[l->seen_n - 1].term;
    consensus_configuration(l->consensus, &l->snap.conf_index, &l->conf);
    l->snap.conf = buf_slice(&l->conf);
}

void lab_members(struct lab *l, unsigned n, uint64_t index, uint64_t term)
{
    struct raft_configuration c;
    raft_configuration_init(&c);
    for (unsigned i = 0; i < n; i++) {
        char address[32];
        snprintf(address, sizeof(address), "http://10.0.0.%u:2380", i + 1);
        assert_int_equal(raft_configuration_add(&c, LAB_MEMBER + i, address, RAFT_VOTER), 0);
    }
    buf_clear(&l->conf);
    configuration_encode(&c, &l->conf);
    raft_configuration_close(&c);
    l->snap = (struct consensus_snapshot){index, term, 1, buf_slice(&l->conf)};
}

void lab_learns(struct lab *l)
{
    struct raft_configuration c;
    enum rc rc = configuration_decode(buf_slice(&l->conf), &c);
    assert_int_equal(rc, RC_OK);
    assert_int_equal(c.servers[0].id, LAB_MEMBER);
    c.servers[0].role = RAFT_STANDBY;
    buf_clear(&l->conf);
    configuration_encode(&c, &l->conf);
    raft_configuration_close(&c);
    l->snap.conf = buf_slice(&l->conf);
}

/* ---- Among others ---- */

struct lab *lab_one_of_three(struct lab *l)
{
    lab_init(l);
    lab_started(l);
    lab_run(l);
    while (consensus_applied(l->consensus) < 10) {
        lab_propose(l, "x", l);
        lab_run(l);
    }
    lab_snapshot(l);
    lab_stop(l);
    lab_members(l, 3, l->snap.index, l->snap.term);
    lab_started(l);
    assert_false(consensus_is_leader(l->consensus));
    return l;
}

void lab_receive_bytes(struct lab *l, unsigned from, struct buf *message)
{
    struct err err = {0};
    if (consensus_receive(l->consensus, LAB_MEMBER + from, buf_slice(message), &err) != RC_OK)
        snprintf(l->refused, sizeof(l->refused), "%s", err.text);
    buf_fini(message);
}

void lab_receive(struct lab *l, unsigned from, struct raft_message *m)
{
    struct buf message = {0};
    message_encode(m, &message);
    lab_receive_bytes(l, from, &message);
}

void lab_receive_pair(struct lab *l, unsigned from, enum message_kind kind,
                      struct message_pair pair)
{
    struct buf message = {0};
    message_encode_pair(kind, pair, &message);
    lab_receive_bytes(l, from, &message);
}

static void grant(struct lab *l, bool pre_vote)
{
    struct raft_message m = {.type = RAFT_REQUEST_VOTE_RESULT};
    uint64_t term = consensus_term(l->consensus) + (pre_vote ? 1 : 0);
    m.request_vote_result = (struct raft_request_vote_result){.version = 2,
                                                              .term = term,
                                                              .vote_granted = true,
                                                              .pre_vote = pre_vote,
                                                              .capacity = UINT16_MAX};
    for (unsigned from = 1; from < consensus_quorum(l->consensus).needed; from++)
        lab_receive(l, from, &m);
}

void lab_lead(struct lab *l)
{
    lab_pass_ms(l, 3 * CONSENSUS_ELECTION_MS);
    grant(l, true);
    grant(l, false);
    assert_true(consensus_is_leader(l->consensus));
}

void lab_append(struct lab *l, uint64_t term, uint64_t prev, uint64_t prev_term, uint64_t commit,
                const char *text)
{
    struct buf message = {0};
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES};
    m.append_entries = (struct raft_append_entries){.term = term,
                                                    .prev_log_index = prev,
                                                    .prev_log_term = prev_term,
                                                    .leader_commit = commit,
                                                    .n_entries = 1};
    message_encode(&m, &message);
    message_put_entry(&message, &(struct wal_entry){prev + 1, term, WAL_COMMAND, slice_str(text)});
    lab_receive_bytes(l, 2, &message);
}

void lab_confirm(struct lab *l, unsigned from, uint64_t index)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES_RESULT};
    m.append_entries_result = (struct raft_append_entries_result){
        .term = consensus_term(l->consensus), .last_log_index = index, .capacity = UINT16_MAX};
    lab_receive(l, from, &m);
}

static void take_word(struct slice message, struct lab_talk *t)
{
    assert_true(t->n < ARRAY_LEN(t->v));
    struct lab_word *w = &t->v[t->n++];
    *w = (struct lab_word){.kind = message.p[0], .bytes = message.n};
    if (w->kind >= MESSAGE_OTHERS)
        return;
    if (w->kind >= MESSAGE_READ_HEARTBEAT) {
        assert_int_equal(message_decode_pair(message, &w->pair), RC_OK);
        return;
    }
    assert_int_equal(message_decode(message, &w->m), RC_OK);
    if (w->m.type == RAFT_APPEND_ENTRIES)
        t->entries += w->m.append_entries.n_entries;
}

void lab_hear(struct lab *l, unsigned to, size_t max, struct lab_talk *out)
{
    struct frames f = {.max = SIZE_MAX};
    struct slice message;
    size_t before;
    *out = (struct lab_talk){0};
    do {
        before = out->bytes.n;
        consensus_emit(l->consensus, LAB_MEMBER + to, &out->bytes, max);
    } while (out->bytes.n > before);
    struct slice in = buf_slice(&out->bytes);
    while (in.n > 0) {
        assert_int_equal(frames_next(&f, &in, &message), RC_OK);
        take_word(message, out);
    }
    frames_fini(&f);
}

void lab_forget(struct lab_talk *t)
{
    for (size_t i = 0; i < t->n; i++)
        if (t->v[i].m.type == RAFT_APPEND_ENTRIES)
            free(t->v[i].m.append_entries.entries);
    buf_fini(&t->bytes);
}
