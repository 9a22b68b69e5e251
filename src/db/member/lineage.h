/* lineage - the report in which a member describes the history of its data to a peer, and the
 * comparison of two reports.
 *
 * The report is the first message on each connection, so it arrives before any vote or entry. It is
 * sent again when a new term mark is logged, and every second (docs/internals/formats/peer.md). The
 * functions here are pure; conflict.h acts on their results. */
#ifndef MOAT_DB_MEMBER_LINEAGE_H
#define MOAT_DB_MEMBER_LINEAGE_H

#include "db/member/runs.h"
#include "db/state/history.h"

/* Number of Raft entries that each member writes to its own log when it bootstraps a new
 * cluster. */
#define LINEAGE_FOUNDING_ENTRIES 2u

/* How the histories of two members differ. The values are sent to peers, so add new ones at the
 * end. */
enum divergence {
    DIVERGENCE_NONE,
    /* The members were restored from different snapshots, or only one of them was restored. */
    DIVERGENCE_ORIGIN,
    DIVERGENCE_FOUNDING, /* bootstrapped separately with the same flags */
    DIVERGENCE_LOG       /* the logs share a prefix but differ after it */
};

struct lineage {
    /* The sender's log contains only the entries that every member writes at bootstrap. Such a
     * member has acknowledged nothing and is compatible with any history. */
    bool unused;
    bool lost;       /* the sender knows that it has lost data */
    bool has_leader; /* the sender knows a leader, so its history has a quorum */
    /* How the receiver's history differs, according to the sender. */
    enum divergence divergence;
    uint64_t applied;
    uint64_t applied_term;
    uint64_t raise;         /* random number of the first feature level raise (state_level_mark) */
    struct history history; /* includes the term marks of entries not yet applied */
    struct run_list runs;
    struct sighting seen; /* what the sender last recorded about the receiver */
};

void lineage_encode(const struct lineage *l, struct buf *out);
MUST_USE enum rc lineage_decode(struct slice in, struct lineage *out);

/* Compare two members' history reports, by how each cluster was created and by the random numbers
 * that its leaders logged (term marks). Returns how the histories differ, or DIVERGENCE_NONE if no
 * difference can be proved. The order of the arguments does not matter. */
enum divergence lineage_compare(const struct lineage *a, const struct lineage *b);

#endif
