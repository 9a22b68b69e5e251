#include "db/member/repair.h"

#include "core/base/compare.h"
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"
#include "db/raft/message.h"

/* ---- Finding damage ---- */

const char *member_damage(const struct member *m)
{
    if (m->repair.open_failure.rc != RC_OK)
        return m->repair.open_failure.text;
    return m->storage ? storage_damage(m->storage) : NULL;
}

bool repair_halt_if_damaged(struct member *m)
{
    if (!storage_damage(m->storage))
        return false;
    if (m->repair.halted)
        return true;
    m->repair.halted = true;
    consensus_stop_applying(m->consensus);
    if (m->opt.on_damage)
        m->opt.on_damage(m->opt.arg, m->repair.applying);
    return true;
}

/* ---- Choosing a source ---- */

enum repair_source member_repair_source(const struct member *m)
{
    if (m->conflict->runs.now.seen_n > 0 && !m->opt.alone)
        return REPAIR_FROM_PEER;
    return member_can_rebuild(m) ? REPAIR_FROM_WAL : REPAIR_IMPOSSIBLE;
}

bool member_can_rebuild(const struct member *m)
{
    return consensus_log_is_complete(m->consensus);
}

uint64_t member_repair_index(const struct member *m)
{
    return max_u64(wal_first_index(m->wal) - 1, LINEAGE_FOUNDING_ENTRIES);
}

bool member_needs_snapshot(const struct member *m, uint64_t index)
{
    return m->opt.repairs ? index >= member_repair_index(m) : index > state_applied(m->state);
}

/* The member list was lost with the damaged database, so use the record of peers that is stored
 * next to the WAL (runs.h). That record lists only current members. It also reveals whether a peer
 * has lost data since this member last saw it. */
bool member_can_repair_from(const struct member *m, uint64_t id)
{
    const struct conflict *c = m->conflict;
    const struct contact *p = find_contact(c, id);
    return p && p->connected && p->reported && is_sound(p) && !c->isolated &&
           runs_sighting(&c->runs.now, id).number != 0 &&
           p->report.applied >= member_repair_index(m);
}

void repair_note_message(struct member *m, uint64_t from, unsigned kind)
{
    if (kind == MESSAGE_APPEND || kind == MESSAGE_SNAPSHOT)
        m->repair.leader = from;
}

/* Choose the next peer to fetch the database from: round-robin, in order of member ID, among the
 * usable peers. */
static uint64_t next_in_turn(const struct member *m)
{
    uint64_t first = m->repair.asked + 1;
    uint64_t next = 0;
    for (size_t i = 0; i < m->conflict->n; i++) {
        uint64_t id = m->conflict->contacts[i]->id;
        if (member_can_repair_from(m, id) && (next == 0 || id - first < next - first))
            next = id;
    }
    return next;
}

uint64_t member_repair_next_peer(struct member *m)
{
    uint64_t now_ns = env_now_ns(m->env);
    uint64_t next = next_in_turn(m);
    if (next == 0)
        return 0;
    if (m->repair.leader_due_ns == 0)
        m->repair.leader_due_ns = now_ns + REPAIR_LEADER_WAIT_MS * (uint64_t)NS_PER_MS;
    if (m->repair.asked == 0 && member_can_repair_from(m, m->repair.leader))
        next = m->repair.leader;
    else if (now_ns < m->repair.leader_due_ns)
        return 0;
    m->repair.asked = next;
    return next;
}
