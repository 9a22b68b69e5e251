/* leave - whether `moat leave` may go ahead, and what it does to the cluster. There is no I/O. */
#ifndef MOAT_SETUP_DECIDE_LEAVE_H
#define MOAT_SETUP_DECIDE_LEAVE_H

#include "setup/decide/dir.h"
#include "setup/decide/location.h"

#include <stddef.h>

/* The cluster's answer when it is asked for this member. */
enum leave_listing {
    LEAVE_UNANSWERED, /* the cluster is unreachable, or has no quorum */
    LEAVE_LISTED,
    LEAVE_REMOVED,
    LEAVE_NAME_REUSED /* a member with another ID and peer URL has this member's name */
};

struct leave_facts {
    struct dir_facts dir;
    bool holds_ca; /* this machine has the cluster's CA, and no other copy has superseded it */
    /* The other facts are needed only if dir_is_startable is true. */
    enum leave_listing listing;
    enum member_location location;
    size_t other_voters, other_voters_up; /* with LEAVE_LISTED */
    bool links_others;      /* no other voter is connected to a quorum of the others */
    bool is_last_reachable; /* unlike this member, all other voters are outbound */
    bool is_outbound;
    bool has_lost_address;      /* this machine no longer has the member's address */
    bool knows_no_other_member; /* according to the plan and the client directory */
};

/* Why the command is refused. --force overrides every objection. */
enum leave_objection {
    LEAVE_NO_OBJECTION,
    LEAVE_LOCATION_UNCLEAR,
    LEAVE_LAST_VOTER,
    LEAVE_LOSES_QUORUM,
    LEAVE_LINKS_OTHERS,
    LEAVE_LAST_REACHABLE,
    LEAVE_ADDRESS_LOST,
    LEAVE_OUTBOUND_UNSEEN,
    LEAVE_OTHER_MEMBER, /* see LEAVE_NAME_REUSED */
    LEAVE_NO_QUORUM,
    LEAVE_HOLDS_CA
};

struct leave_decision {
    enum leave_objection objection;
    bool removes_member; /* ask the cluster to remove the member; the others keep their quorum */
    bool only_local;     /* the cluster must not change, because the member may run elsewhere */
    bool ends_cluster;   /* nothing is revoked, and no member needs this machine's CA */
};

struct leave_decision leave_decide(const struct leave_facts *f);

#endif
