/* move - whether a member moves to another address, and whether it may. There is no I/O. */
#ifndef MOAT_SETUP_DECIDE_MOVE_H
#define MOAT_SETUP_DECIDE_MOVE_H

#include "setup/decide/dir.h"
#include "setup/decide/location.h"

#include <stddef.h>

/* Return true if a member in this state has an address that a move can change. */
bool move_is_possible(enum dir_state state);

struct move_facts {
    size_t members;
    bool is_only_voter;
    bool changes_family; /* one address is IPv4, and the other is IPv6 */
    bool over_ssh;       /* the members connect through SSH */
    bool has_ca;         /* this machine has a CA that the command can use */
    /* The other facts are needed only if another member votes. */
    enum member_location location;
    bool is_learner;
    size_t other_voters, other_voters_up;
    bool links_others; /* some running voters do not count as up, because only this member links
                          them */
};

enum move_refusal {
    MOVE_ACCEPTED,
    MOVE_OTHER_FAMILY,
    MOVE_NOT_HERE, /* the member runs, or may run, on another machine */
    MOVE_LOSES_QUORUM,
    MOVE_NEEDS_CA
};

enum move_refusal move_decide(const struct move_facts *f);
/* Return the number of voters, including the member that moves. */
size_t move_count_voters(const struct move_facts *f);

#endif
