/* cluster_operator - simulates an operator who gives a member the wrong data directory (an empty
 * one, an older copy or a restored snapshot), or starts it empty with the wrong
 * --initial-cluster-state.
 *
 * This happens to one member at a time, and only after all other members have seen that member run.
 * Every invariant of cluster.h must still hold, so no acknowledged write may be lost.
 * cluster_mistakes.c tests without these two restrictions. */
#include "db/member/conflict.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

static const char *const loss_names[LOSS_KINDS] = {
    [LOSS_OF_DISK] = "an empty disk",
    [LOSS_TO_COPY] = "an older copy of its disk",
    [LOSS_TO_SNAPSHOT] = "a restored snapshot",
    [LOSS_WITH_WRONG_STATE] = "an empty disk and the wrong cluster state",
};

struct storage *operator_back_up(struct site *from, uint64_t members)
{
    struct cluster *c = from->c;
    if (!from->up || from->node.stopped || consensus_is_applying(from->node.consensus) ||
        state_applied(from->node.state) == 0 || state_sync(from->node.state) != RC_OK)
        return NULL;
    struct storage *backup = restore_back_up(from->storage);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (members >> s->at & 1)
            restore_note_member(backup, s);
    return backup;
}

/* `member add` prints all members. With the state "new" they are taken for the founders. */
static void invert_state(struct site *s)
{
    struct cluster *c = s->c;
    size_t n = 0;
    s->links.joins = !s->links.joins;
    if (s->links.joins)
        return;
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        c->losses.servers[n++] = (struct consensus_server){o->links.id, o->address};
    c->losses.beginning = (struct consensus_bootstrap){c->losses.servers, n};
    s->links.beginning = &c->losses.beginning;
    s->foreign = true;
}

void operator_replace(struct site *s, enum loss_kind kind, struct storage *backup)
{
    struct cluster *c = s->c;
    if (s->up) {
        struct site_copy older = s->copy;
        s->copy = (struct site_copy){0};
        site_stop(s, true);
        operator_drop_copy(s);
        s->copy = older;
    }
    if ((kind == LOSS_TO_COPY && !s->copy.disk) || (kind == LOSS_TO_SNAPSHOT && !backup))
        kind = LOSS_OF_DISK;
    cluster_say(c, "member %zu returns with %s", s->at, loss_names[kind]);
    c->out->losses[kind]++;
    sim_disk_free(s->disk);
    storage_close(s->storage);
    s->disk = kind == LOSS_TO_COPY ? sim_disk_copy(s->copy.disk) : sim_disk_new(&s->disk_rng);
    if (kind == LOSS_TO_COPY || kind == LOSS_TO_SNAPSHOT)
        s->storage = map_storage_copy(kind == LOSS_TO_COPY ? s->copy.storage : backup);
    else
        s->storage = map_storage_new();
    s->foreign = kind == LOSS_TO_SNAPSHOT;
    /* With the flags of a single server it would be a cluster by itself until it is found. */
    s->links.joins = s->links.joins || !s->links.beginning;
    if (kind == LOSS_WITH_WRONG_STATE)
        invert_state(s);
    s->said = s->applied_term = s->term = 0;
    s->durable = (struct site_durable){0};
    s->schedule.hung_until_ns = s->full_until_ns = s->still_until_ns = 0;
    s->installs = false;
    site_end_process(s);
    s->start_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.return_ms);
    c->losses.has_erred = true;
}

static bool is_seen_by_all(struct site *s)
{
    for (struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o))
        if (o != s && !(o->up && member_has_seen(o->node.member, s->node.member)))
            return false;
    return true;
}

static struct site *find_leader(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->up && consensus_is_leader(s->node.consensus))
            return s;
    return NULL;
}

bool operator_may_err(struct site *s)
{
    return s->up && !s->c->levels.mixed && admin_can_lose(s) && is_seen_by_all(s);
}

/* The loss is most dangerous when the leader goes down, too: the last writes may then be on no
 * member that runs. */
void operator_err(struct site *s)
{
    struct cluster *c = s->c;
    struct site *leader = find_leader(c);
    if (c->manager || !leader || !operator_may_err(s))
        return;
    enum loss_kind kind = (enum loss_kind)rng_below(&c->rng, LOSS_KINDS);
    struct storage *backup = kind == LOSS_TO_SNAPSHOT ? operator_back_up(leader, UINT64_MAX) : NULL;
    operator_replace(s, kind, backup);
    if (backup)
        storage_close(backup);
    s->lost = true;
    if (leader->up && rng_chance(&c->rng, c->odds.loss_kills_leader_ppm)) {
        site_stop(leader, false);
        leader->start_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.long_down_ms);
    }
    admin_remove(c, s->links.id);
    c->admin_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.removal_ms);
}

void operator_watch(struct site *s)
{
    const char *warning = member_warning(s->node.member);
    s->was_among_three =
        consensus_quorum(s->node.consensus).voters >= 3 &&
        !consensus_is_changing(s->node.consensus) &&
        consensus_configuration_index(s->node.consensus) <= state_flushed(s->node.state);
    if (*warning && !s->c->losses.has_erred)
        cluster_fail(s->c, "member %zu raises a false alarm: %s", s->at, warning);
    if (!s->lost && *member_conflict(s->node.member) && admin_is_done(s->c))
        cluster_fail(s->c, "member %zu has lost nothing, and refuses to serve: %s", s->at, warning);
}
