#include "setup/decide/leave.h"

static struct leave_decision decide_listed(const struct leave_facts *f)
{
    if (f->other_voters == 0)
        return (struct leave_decision){LEAVE_LAST_VOTER, .ends_cluster = true};
    if (f->other_voters_up <= f->other_voters / 2)
        return (struct leave_decision){LEAVE_LOSES_QUORUM};
    if (f->links_others)
        return (struct leave_decision){LEAVE_LINKS_OTHERS};
    return (struct leave_decision){f->is_last_reachable ? LEAVE_LAST_REACHABLE : LEAVE_NO_OBJECTION,
                                   .removes_member = true};
}

static struct leave_decision decide_cluster(const struct leave_facts *f)
{
    const enum dir_state state = dir_classify(&f->dir);
    if (!dir_is_startable(state))
        return (struct leave_decision){.ends_cluster =
                                           state == DIR_INIT_BEGUN || state == DIR_INIT_UNFINISHED};
    if (f->location == RUNS_ELSEWHERE)
        return (struct leave_decision){.only_local = true, .ends_cluster = true};
    if (f->location == RUNS_UNCLEAR)
        return (struct leave_decision){LEAVE_LOCATION_UNCLEAR, .only_local = true,
                                       .ends_cluster = true};
    if (f->listing == LEAVE_LISTED)
        return decide_listed(f);
    /* The cluster cannot need a member whose server has never had data. */
    if (f->listing == LEAVE_REMOVED || state == DIR_JOIN_GRANTED)
        return (struct leave_decision){LEAVE_NO_OBJECTION};
    if (f->listing == LEAVE_NAME_REUSED)
        return (struct leave_decision){LEAVE_OTHER_MEMBER};
    return (struct leave_decision){LEAVE_NO_QUORUM, .ends_cluster = f->knows_no_other_member};
}

struct leave_decision leave_decide(const struct leave_facts *f)
{
    struct leave_decision d = decide_cluster(f);
    const bool is_complete = f->dir.progress == PLAN_JOINED || f->dir.progress == PLAN_DONE;
    if (d.objection != LEAVE_NO_OBJECTION)
        return d;
    /* A machine with a new address looks the same as a copy whose original is switched off. So does
     * any stopped outbound member, because a copy at another site can have the same address. */
    const bool removes_unseen = d.removes_member && is_complete && f->location == RUNS_UNSEEN;
    if (removes_unseen && f->is_outbound)
        d.objection = LEAVE_OUTBOUND_UNSEEN;
    else if (removes_unseen && f->has_lost_address)
        d.objection = LEAVE_ADDRESS_LOST;
    else if (f->holds_ca && !d.ends_cluster)
        d.objection = LEAVE_HOLDS_CA;
    return d;
}
