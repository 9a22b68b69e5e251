#include "server/peer/joiners.h"

#include "core/base/compare.h"
#include "core/text/progress_text.h"
#include "server/peer/inner.h"
#include "wire/catch_up.h"

static const struct members *members_of(const struct peers *p)
{
    return state_members(member_state(p->opt.member));
}

/* A joining member may not have received the entry that adds it. */
bool joiners_is_joining(const struct peers *p, uint64_t id)
{
    const struct pb_member *m = members_find(members_of(p), id);
    return m ? m->client_urls_n == 0 : id == p->opt.self && !p->opt.repairs;
}

/* Return NULL if the member is not joining. */
static struct joiner *slot_of(struct peers *p, uint64_t id)
{
    struct joiner *spare = NULL;
    if (!joiners_is_joining(p, id))
        return NULL;
    for (struct joiner *j = p->joiners.v; j < p->joiners.v + ARRAY_LEN(p->joiners.v); j++) {
        if (j->id == id)
            return j;
        if (!joiners_is_joining(p, j->id))
            spare = j;
    }
    if (spare)
        *spare = (struct joiner){.id = id};
    return spare;
}

void joiners_note_name(struct peers *p, uint64_t id, struct slice name)
{
    struct joiner *j = name.n > 0 ? slot_of(p, id) : NULL;
    if (!j)
        return;
    j->name_n = (size_t)min_u64(name.n, sizeof(j->name));
    /* A metrics page with invalid UTF-8 would fail the whole scrape. */
    for (size_t i = 0; i < j->name_n; i++)
        j->name[i] = name.p[i] >= ' ' && name.p[i] <= '~' ? name.p[i] : '?';
}

/* Installing a snapshot shows no progress, and takes longer for a large one. */
static uint64_t stalled_s(const struct joiner *j, uint64_t now_ns)
{
    bool installs = !j->from_log && j->received == j->size;
    uint64_t limit_ms = JOINERS_STALL_MS + (installs ? j->size / SNAPSHOT_INSTALL_BYTES_PER_MS : 0);
    uint64_t idle_ms = (now_ns - j->moved_ns) / NS_PER_MS;
    return idle_ms >= limit_ms ? idle_ms / 1000 : 0;
}

static void advance(struct joiner *j, bool from_log, uint64_t received, uint64_t now_ns)
{
    /* The estimate uses only the speed since the transfer began or was resumed. */
    if (j->began_ns == 0 || j->from_log != from_log || received < j->received || received == 0 ||
        stalled_s(j, now_ns) > 0) {
        j->began_ns = now_ns;
        j->first = received;
    }
    j->from_log = from_log;
    j->received = received;
    j->moved_ns = now_ns;
}

void joiners_note_attempt(struct peers *p, uint64_t id)
{
    struct joiner *j = slot_of(p, id);
    if (j)
        j->attempts++;
}

void joiners_note_snapshot(struct peers *p, uint64_t id, uint64_t received, uint64_t size)
{
    struct joiner *j = slot_of(p, id);
    /* Repeating what has failed twice is no progress. */
    if (!j || (j->attempts > JOINERS_ATTEMPTS && received <= j->furthest))
        return;
    j->furthest = size > 0 && received == size ? UINT64_MAX : max_u64(j->furthest, received);
    advance(j, false, received, env_now_ns(p->env));
    j->size = size;
}

static void measure_log(struct peers *p, uint64_t id, uint64_t index, uint64_t committed)
{
    struct joiner *j = index > 0 && committed > 0 ? slot_of(p, id) : NULL;
    if (!j)
        return;
    if (index > j->index)
        advance(j, true, index, env_now_ns(p->env));
    j->index = index;
    uint64_t leader = consensus_leader(member_consensus(p->opt.member));
    if (id != p->opt.self)
        j->log_bytes = peer_stats_of(&p->peer_stats_table, id)->sent;
    else if (leader)
        j->log_bytes = peer_stats_of(&p->peer_stats_table, leader)->received;
    if (j->from_log)
        j->size = max_u64(committed, j->received);
}

void joiners_turn(struct peers *p)
{
    if (env_now_ns(p->env) < p->joiners.next_ns)
        return;
    const struct consensus *q = member_consensus(p->opt.member);
    const struct members *ms = members_of(p);
    p->joiners.next_ns = env_now_ns(p->env) + (uint64_t)JOINERS_SAMPLE_MS * NS_PER_MS;
    if (!consensus_is_leader(q) && !p->snapshot_recv)
        measure_log(p, p->opt.self, consensus_last_index(q), p->joiners.leader_commit);
    for (size_t i = 0; consensus_is_leader(q) && i < ms->n; i++)
        if (ms->v[i]->m.id != p->opt.self)
            measure_log(p, ms->v[i]->m.id, consensus_match(q, ms->v[i]->m.id),
                        consensus_committed(q));
}

static struct catch_up describe(const struct peers *p, const struct joiner *j)
{
    uint64_t now_ns = env_now_ns(p->env);
    double left_s = progress_estimate_s(j->received - j->first, j->moved_ns - j->began_ns,
                                        j->size - j->received);
    bool is_own = j->id == p->opt.self && p->opt.name;
    return (struct catch_up){.id = j->id,
                             .name = is_own ? slice_str(p->opt.name) : slice_of(j->name, j->name_n),
                             .from_log = j->from_log,
                             .received = j->received,
                             .size = j->size,
                             .left_s = left_s > 0 && left_s < UINT32_MAX ? (uint64_t)left_s + 1 : 0,
                             .stalled_s = stalled_s(j, now_ns),
                             .bytes = j->from_log ? j->log_bytes : j->received};
}

void joiners_metrics(const struct peers *p, struct buf *out)
{
    struct catch_up v[ARRAY_LEN(p->joiners.v)];
    size_t n = 0;
    for (const struct joiner *j = p->joiners.v; j < p->joiners.v + ARRAY_LEN(v); j++)
        if (j->began_ns > 0 && joiners_is_joining(p, j->id))
            v[n++] = describe(p, j);
    catch_up_write_metrics(v, n, out);
}
