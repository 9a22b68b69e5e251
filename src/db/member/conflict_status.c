/* Answers the queries of conflict.h that only read the detector's state. */
#include "db/member/conflict.h"
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"

const char *member_conflict(const struct member *m)
{
    if (m->delegate)
        return m->delegate->suspension;
    return m->conflict->blocked ? m->conflict->warning.text : "";
}

const char *member_warning(const struct member *m)
{
    return m->delegate ? m->delegate->suspension : m->conflict->warning.text;
}

bool member_has_lost_data(const struct member *m)
{
    return m->conflict && has_lost_data(m->conflict);
}

bool member_peer_has_lost_data(const struct member *m, uint64_t id)
{
    const struct contact *p = find_contact(m->conflict, id);
    return p && p->lost && divergence_of(p) == DIVERGENCE_NONE;
}

void member_prove_history(const struct member *m, uint64_t out[MEMBER_PROOF_MARKS])
{
    const struct history *h = &m->conflict->history;
    out[0] = h->n > 0 ? h->marks[0].nonce : 0;
    out[1] = h->n > 0 ? h->marks[h->n - 1].nonce : 0;
    out[2] = state_level_mark(m->state).mark;
}

bool member_has_seen(const struct member *witness, const struct member *other)
{
    const struct run_list *runs = &other->conflict->runs.now.own;
    struct sighting seen = runs_sighting(&witness->conflict->runs.durable, other->id.member);
    return seen.number != 0 && seen.nonce == runs->v[runs->n - 1].nonce;
}
