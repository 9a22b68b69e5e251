/* Compares this member's keys with an etcd member's, to detect entries that moat applied
 * differently.
 *
 * etcd hashes its current revision, because older releases refuse to hash a named revision that was
 * just compacted. After a linearizable read, this member must have that revision too. */
#include "core/base/mem.h"
#include "db/member/serving.h"
#include "db/mvcc/hash.h"
#include "switch/transport/inner.h"
#include "wire/json_decode.h"

#include <inttypes.h>
#include <stdlib.h>

#define INTERVAL_MS    300000u
#define SPARE_MS       3600000u
#define POLL_MS        200u /* also the time that etcd gets to reach the goal */
#define ANSWER_MS      120000u
#define MISMATCHES_MAX 2u
#define LARGE_BYTES    (64u << 20) /* a database that etcd needs a noticeable time to hash */

struct comparison {
    struct rafthttp *transport;
    struct timer timer;
    struct backoff backoff;
    uint64_t verified;
    uint64_t goal;           /* the applied index to verify, or 0 */
    int64_t goal_revision;   /* the revision at that index */
    uint64_t spare_until_ns; /* see spares_leader */
    size_t attempts;
    unsigned mismatches; /* since the last match */
    uint64_t other;      /* the etcd member */
    struct kv_hash_value theirs;
    struct call call;
    struct member_read read;
    struct kv_hash ours;
};

static void try_again(struct comparison *c)
{
    start_timer_ms(c->transport, &c->timer, backoff_next(&c->backoff, POLL_MS, INTERVAL_MS));
}

static void note_mismatch(struct comparison *c)
{
    AUTO(mem_free_at)
    char *why = mem_printf("this member's keys differ from those of etcd member %" PRIx64
                           " at revision %" PRId64 " (HashKV)",
                           c->other, c->theirs.revision);
    if (++c->mismatches >= MISMATCHES_MAX && has_trusted_data(c->transport))
        switch_suspend(c->transport->opt.engine, why);
    backoff_reset(&c->backoff);
    try_again(c);
}

static void note_match(struct comparison *c)
{
    log_info(c->transport->env->log, "switch.verified", "remote-peer-id", HEX64(c->other),
             "revision", I64(c->theirs.revision));
    c->verified = c->goal;
    c->goal = c->mismatches = 0;
    c->spare_until_ns = env_now_ns(c->transport->env) + SPARE_MS * (uint64_t)NS_PER_MS;
    backoff_reset(&c->backoff);
    start_timer_ms(c->transport, &c->timer, INTERVAL_MS);
}

static void on_hashed(struct kv_hash *h, enum rc rc)
{
    struct comparison *c = CONTAINER_OF(h, struct comparison, ours);
    bool equal = h->value.hash == c->theirs.hash;
    /* If no key exists, a hash also covers the rows that a compaction has not yet removed.
     * Otherwise it has no tombstone up to the compaction, so etcd's patch releases agree. */
    bool exact = h->rows.any_kept || h->value.compacted <= 0;
    if (rc == RC_OK && equal && c->theirs.revision >= c->goal_revision)
        note_match(c);
    else if (rc == RC_OK && !equal && exact)
        note_mismatch(c);
    else
        try_again(c);
}

static void on_caught_up(struct member_read *read, enum rc rc)
{
    struct comparison *c = CONTAINER_OF(read, struct comparison, read);
    struct kv *kv = state_kv(c->transport->state);
    /* A hash that is known from a compaction belongs to the compaction before it; 0 avoids that. */
    int64_t revision = c->theirs.revision == kv_revision(kv) ? 0 : c->theirs.revision;
    bool known;
    if (rc == RC_OK && revision > kv_revision(kv))
        note_mismatch(c);
    else if (rc != RC_OK || kv_compacted(kv) != c->theirs.compacted ||
             kv_hash_begin(kv, revision, &c->ours, &known) != ETCD_OK || known)
        try_again(c);
    io_loop_again(c->transport->opt.loop);
}

static void on_answer(struct call *call, const char *failure, struct slice response)
{
    struct comparison *c = CONTAINER_OF(call, struct comparison, call);
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf encoded = {0};
    char why[JSON_WHY_MAX];
    struct pb_hash_kv_response r;
    if (failure || call->status != 200 || !call->from_cluster ||
        json_decode(&wire_hash_kv_response, response, &encoded, why) != RC_OK ||
        wire_decode(&wire_hash_kv_response, buf_slice(&encoded), &arena, &r) != RC_OK ||
        !r.header || r.header->revision <= 0) {
        try_again(c); /* etcd before 3.4.4 lacks the route, so nothing is ever verified */
        return;
    }
    c->theirs = (struct kv_hash_value){r.hash, r.compact_revision, r.header->revision};
    member_read(c->transport->opt.member, &c->read);
}

/* etcd applies no writes while it hashes. A rolling swap replaces the leader within the first
 * interval, and the takeover then compares all members, so the leader need not stall. After a
 * match, only a checkpoint needs the leader before SPARE_MS. */
static bool spares_leader(const struct comparison *c)
{
    struct storage_stats stats;
    if (env_now_ns(c->transport->env) >= c->spare_until_ns)
        return false;
    storage_stats(c->transport->opt.storage, &stats);
    return stats.used_bytes > LARGE_BYTES;
}

/* The first attempt prefers a follower. */
static struct peer *choose_peer(struct comparison *c)
{
    const struct rafthttp *t = c->transport;
    uint64_t leader = consensus_leader(member_consensus(t->opt.member));
    struct peer *chosen = NULL;
    c->attempts++;
    for (size_t i = 0; i < t->n; i++) {
        struct peer *p = t->peers[(c->attempts + i) % t->n];
        if (!p->connected || p->runs_moat || (p->id == leader && spares_leader(c)))
            continue;
        if (!chosen || (chosen->id == leader && c->backoff.last_ms == 0))
            chosen = p;
    }
    return chosen;
}

static void on_timer(struct timer *timer)
{
    struct comparison *c = CONTAINER_OF(timer, struct comparison, timer);
    struct rafthttp *t = c->transport;
    struct peer *p = choose_peer(c);
    bool ready = p && member_service(t->opt.member) == MEMBER_SERVES_ALL && has_trusted_data(t);
    if (ready && c->goal != 0) {
        c->other = p->id;
        buf_append_str(&c->call.body, "{}");
        call_send(&c->call, p, "GET", "/members/hashkv");
        return;
    }
    c->goal = ready ? state_applied(t->state) : 0;
    c->goal_revision = kv_revision(state_kv(t->state));
    start_timer_ms(t, timer, POLL_MS);
}

struct comparison *comparison_new(struct rafthttp *t)
{
    struct comparison *c = mem_alloc(sizeof(*c));
    *c = (struct comparison){.transport = t,
                             .timer.fire = on_timer,
                             .call = {.done = on_answer, .silent_ms = ANSWER_MS},
                             .read.done = on_caught_up,
                             .ours.done = on_hashed};
    c->spare_until_ns = env_now_ns(t->env) + INTERVAL_MS * (uint64_t)NS_PER_MS;
    list_init(&c->ours.link);
    start_timer_ms(t, &c->timer, POLL_MS);
    return c;
}

void comparison_free(struct comparison *c)
{
    timer_stop(c->transport->env->timers, &c->timer);
    member_read_cancel(&c->read);
    kv_hash_cancel(&c->ours);
    free(c);
}

uint64_t rafthttp_verified(const struct rafthttp *t)
{
    bool only_moat = state_members(t->state)->n > 0 && t->comparison->mismatches == 0;
    for (size_t i = 0; i < t->n; i++)
        only_moat = only_moat && (t->peers[i]->runs_moat || t->peers[i]->forget_ns != 0);
    return only_moat ? UINT64_MAX : t->comparison->verified;
}

void rafthttp_verify(struct rafthttp *t, uint64_t index)
{
    struct comparison *c = t->comparison;
    if (index > c->verified)
        c->spare_until_ns = 0;
    if (index > c->verified && c->goal == 0 &&
        c->timer.due_ns > env_now_ns(t->env) + POLL_MS * (uint64_t)NS_PER_MS)
        start_timer_ms(t, &c->timer, 0);
}
