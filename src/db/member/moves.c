/* Records the leadership transfers that this member has made or heard of (monitor.h). */
#include "core/base/compare.h"
#include "db/member/inner.h"

static struct leader_move with_age(const struct member *m, struct leader_move move, uint64_t at_ns)
{
    uint64_t age_ms = move.age_ms + (env_now_ns(m->env) - at_ns) / NS_PER_MS;
    move.age_ms = (uint32_t)min_u64(age_ms, UINT32_MAX);
    return move;
}

static bool has_made_leader(const struct member *m, const struct leader_move *move)
{
    return move->reason != MOVE_NONE && move->term == consensus_term(m->consensus) &&
           move->to == consensus_leader(m->consensus);
}

void moves_note_success(struct member *m)
{
    struct handover *h = &m->monitor.handover;
    if (!has_made_leader(m, &h->latest) || h->made.term == h->latest.term)
        return;
    h->made = h->latest;
    h->made_ns = h->latest_ns;
    /* Count only the leadership transfers that this process made. A transfer by this member with a
     * nonzero age_ms dates from before a restart, and is known only from a peer's report. */
    h->counts[h->made.reason] += h->made.from == m->id.member && h->made.age_ms == 0;
}

void moves_record(struct member *m, const struct leader_move *move)
{
    struct handover *h = &m->monitor.handover;
    moves_note_success(m);
    h->latest = *move;
    h->latest_ns = env_now_ns(m->env);
    if (move_reason_is_disk(move->reason))
        return;
    h->streak = move->streak;
    h->streak_ns = h->latest_ns - (uint64_t)move->age_ms * NS_PER_MS; /* may wrap around */
}

struct leader_move moves_latest(const struct member *m)
{
    return with_age(m, m->monitor.handover.latest, m->monitor.handover.latest_ns);
}

/* Record a leadership transfer that a peer reports. A leader may attempt several transfers in one
 * term, and only that leader is sure to know the last one. So for a term that is already recorded,
 * accept only that leader's report. */
void moves_learn(struct member *m, uint64_t from, const struct leader_move *move)
{
    uint64_t known = m->monitor.handover.latest.term;
    if (move->term <= consensus_term(m->consensus) + 1 &&
        (move->term > known || (move->term == known && move->from == from)))
        moves_record(m, move);
}

struct leader_move member_last_move(const struct member *m)
{
    const struct handover *h = &m->monitor.handover;
    if (has_made_leader(m, &h->latest))
        return moves_latest(m);
    return has_made_leader(m, &h->made) ? with_age(m, h->made, h->made_ns)
                                        : (struct leader_move){0};
}

uint64_t member_move_count(const struct member *m, enum move_reason reason)
{
    return m->monitor.handover.counts[reason];
}

static uint64_t streak_age_ms(const struct member *m)
{
    return (env_now_ns(m->env) - m->monitor.handover.streak_ns) / NS_PER_MS;
}

static unsigned streak_of(const struct member *m)
{
    return streak_age_ms(m) < PLACEMENT_STREAK_MS ? m->monitor.handover.streak : 0;
}

uint8_t moves_streak_after(const struct member *m, enum move_reason reason)
{
    if (reason == MOVE_OPERATOR || reason == MOVE_LEAVING)
        return 0;
    return (uint8_t)min_u64(streak_of(m) + !move_reason_is_disk(reason), PLACEMENT_STREAK_MAX);
}

bool moves_are_paused(const struct member *m, enum move_reason reason)
{
    return streak_age_ms(m) < placement_pause_ms(reason, streak_of(m));
}
