/* cluster_mistakes - the last phase of a run. The operator replaces the data of any set of members,
 * which then start in any order, connected or not. Acknowledged writes may be lost and histories
 * may diverge, so the reference model cannot be used. These invariants remain:
 *
 * - Two connected members that report healthy have the same state at the same index.
 * - Two connected members that differ at the same index both report the conflict.
 * - A member never loses applied entries, unless the operator replaces its data. */
#include "db/member/conflict.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"
#include "wire/raft_request.h"

#include <stdio.h>

#define ROUNDS   2u
#define WRITE_MS 40u /* between two writes */

/* ---- Clients ---- */

static void on_written(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    CONTAINER_OF(p, struct flight, proposal)->busy = false;
}

static void write_once(struct site *s)
{
    static const struct member_proposal_ops ops = {.done = on_written};
    struct cluster *c = s->c;
    struct flight *f = &c->flights[s->at]; /* one each, so that no member holds up the others */
    char key[32];
    if (!s->up || s->node.stopped || f->busy)
        return;
    snprintf(key, sizeof(key), "mistakes/%llu", (unsigned long long)++c->losses.writes);
    buf_clear(&c->scratch);
    wire_encode(&wire_put_request, &(struct pb_put_request){.key = slice_str(key)}, &c->scratch);
    *f = (struct flight){.proposal.ops = &ops, .site = s, .busy = true};
    s->busy = true;
    (void)member_propose(
        s->node.member, &f->proposal,
        &(struct member_request){.field = RAFT_REQUEST_PUT, .body = buf_slice(&c->scratch)});
}

static void pass(struct cluster *c, uint64_t ms, bool writing)
{
    for (uint64_t passed = 0; passed < ms && !c->out->failed; passed += WRITE_MS) {
        uint64_t until = c->now_ns + WRITE_MS * (uint64_t)NS_PER_MS;
        struct site *s = writing ? cluster_pick(c, true) : NULL;
        if (s)
            write_once(s);
        cluster_end_turns(c);
        while (c->now_ns < until && !c->out->failed)
            cluster_step(c, until);
    }
}

/* As /health does it. */
static void on_probed(struct member_read *read, enum rc rc)
{
    struct site *s = CONTAINER_OF(read, struct site, reading.read);
    s->reading.waiting = false;
    s->reading.answered = rc == RC_OK && !*member_conflict(s->node.member);
}

static void probe(struct site *s)
{
    s->reading.answered = 0;
    if (!s->up)
        return;
    member_read_cancel(&s->reading.read);
    s->reading.read = (struct member_read){.done = on_probed};
    s->reading.waiting = s->busy = true;
    member_read(s->node.member, &s->reading.read);
}

/* ---- The rules ---- */

static bool are_connected(struct cluster *c, const struct site *a, const struct site *b)
{
    return a->up && b->up && c->pipes[a->at][b->at].up && c->pipes[b->at][a->at].up;
}

static void compare(struct cluster *c, struct site *a, struct site *b)
{
    uint64_t x = state_applied(a->node.state);
    uint64_t y = state_applied(b->node.state);
    uint64_t index = x < y ? x : y;
    const struct checkpoint *p = checkpoint_of(a, index);
    const struct checkpoint *q = checkpoint_of(b, index);
    bool comparable = p->index == index && q->index == index;
    bool both_say = *member_warning(a->node.member) && *member_warning(b->node.member);
    c->out->conflicts += both_say;
    if (a->reading.answered && b->reading.answered && !(comparable && p->hash == q->hash))
        mistakes_fail(c, "report healthy, and differ", a, b);
    if (comparable && p->hash != q->hash && index > CLUSTER_FOUNDING_INDEX && !both_say)
        mistakes_fail(c, "differ, and do not both say so", a, b);
}

static void check(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        probe(s);
    pass(c, 800, false);
    for (struct site *a = site_after(c, NULL); a; a = site_after(c, a))
        for (struct site *b = site_after(c, a); b; b = site_after(c, b))
            if (are_connected(c, a, b))
                compare(c, a, b);
}

/* ---- The mistakes ---- */

static void cut_at_random(struct cluster *c)
{
    uint64_t side = rng_chance(&c->rng, c->odds.mistake_partition_ppm) ? rng_u64(&c->rng) : 0;
    for (struct site *a = site_after(c, NULL); a; a = site_after(c, a))
        for (struct site *b = site_after(c, NULL); b; b = site_after(c, b)) {
            c->pipes[a->at][b->at].cut = (side >> a->at & 1) != (side >> b->at & 1);
            if (c->pipes[a->at][b->at].cut)
                net_lose(a, b);
        }
}

/* A copy of a running member, as a snapshot of its volume makes, is the hardest to detect: no other
 * member has seen a later run. */
static void copy_some(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->up && s->was_among_three && rng_chance(&c->rng, c->odds.mistake_copy_ppm))
            operator_copy(s);
}

static void replace_some(struct cluster *c)
{
    struct site *source = cluster_pick(c, true);
    uint64_t victims = rng_u64(&c->rng);
    /* A restore with the flags from before the cluster grew names fewer members. Then both
     * histories can have a quorum. */
    uint64_t named =
        rng_chance(&c->rng, c->odds.mistake_subset_ppm) ? victims | rng_u64(&c->rng) : UINT64_MAX;
    struct storage *backup = source ? operator_back_up(source, named) : NULL;
    /* The wrong state gives another cluster ID, which keeps the member out before any of this. */
    enum loss_kind kind = rng_chance(&c->rng, c->odds.mistake_old_copy_ppm)
                              ? LOSS_TO_COPY
                              : (enum loss_kind)rng_below(&c->rng, LOSS_WITH_WRONG_STATE);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        if (victims >> s->at & 1) {
            operator_replace(s, kind, backup);
            memset(s->checkpoints, 0, sizeof(s->checkpoints));
            s->kept_key = 0;
        } else if (s->up && rng_chance(&c->rng, c->odds.mistake_kill_ppm)) {
            site_stop(s, false);
            s->start_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.long_down_ms);
        }
    }
    if (backup)
        storage_close(backup);
}

void mistakes_run(struct cluster *c)
{
    if (c->out->failed || c->levels.mixed || c->voter_n < 3)
        return;
    cluster_say(c, "the operator begins to make mistakes");
    c->client_ns = c->admin_ns = UINT64_MAX;
    pass(c, 500, false);
    c->losses.unjudged = true;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->up) {
            clients_gone(s);
            mistakes_started(s);
        }
    for (unsigned round = 0; round < ROUNDS; round++) {
        cut_at_random(c);
        copy_some(c);
        pass(c, rng_below(&c->rng, c->odds.mistake_pause_ms), true);
        replace_some(c);
        cut_at_random(c);
        pass(c, 5000, true);
        trouble_end(c);
        pass(c, 4000, true);
        pass(c, 1000, false);
        check(c);
    }
}
