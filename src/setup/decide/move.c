#include "setup/decide/move.h"

bool move_is_possible(enum dir_state state)
{
    return state == DIR_INIT_MEMBER || state == DIR_JOIN_MEMBER;
}

enum move_refusal move_decide(const struct move_facts *f)
{
    /* A member accepts a peer only from the address in that peer's certificate. */
    if (f->changes_family && f->members > 1 && !f->over_ssh)
        return MOVE_OTHER_FAMILY;
    /* While the only voter is stopped, no request can reach a CA on another machine. */
    if (f->is_only_voter)
        return f->has_ca ? MOVE_ACCEPTED : MOVE_NEEDS_CA;
    if (f->location == RUNS_ELSEWHERE || f->location == RUNS_UNCLEAR)
        return MOVE_NOT_HERE;
    return f->other_voters_up > move_count_voters(f) / 2 ? MOVE_ACCEPTED : MOVE_LOSES_QUORUM;
}

size_t move_count_voters(const struct move_facts *f)
{
    return f->other_voters + !f->is_learner;
}
