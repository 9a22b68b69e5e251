/* location - where the member runs whose files are on this machine.
 *
 * A cloned machine has the original's ID and keys, so the cluster cannot tell the two apart. Every
 * command that removes, moves or starts a member first makes sure that it is not on such a copy. */
#ifndef MOAT_SETUP_DECIDE_LOCATION_H
#define MOAT_SETUP_DECIDE_LOCATION_H

enum member_location {
    RUNS_HERE,
    RUNS_UNSEEN, /* the member is stopped or cut off, here or on another machine */
    RUNS_ELSEWHERE,
    RUNS_UNCLEAR, /* the cluster may be connected to the server here, or to another one */
};

#endif
