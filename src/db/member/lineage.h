/* lineage - what a member tells the others about its data, and how two such reports are compared.
 *
 * The report is the first message on each connection, so it arrives before any vote or entry. It is
 * repeated when a term gets its mark, and every second (docs/internals/formats/peer.md). Everything
 * here is a pure function of two reports; conflict.h acts on the result. */
#ifndef MOAT_DB_MEMBER_LINEAGE_H
#define MOAT_DB_MEMBER_LINEAGE_H

#include "db/member/runs.h"
#include "db/state/history.h"

#define LINEAGE_FOUNDING_ENTRIES 2u /* that each founder writes for itself */

/* Members tell each other these numbers: new ones go to the end. */
enum divergence {
    DIVERGENCE_NONE,
    DIVERGENCE_ORIGIN,   /* restored from different snapshots, or one of the two was not restored */
    DIVERGENCE_FOUNDING, /* founded separately, with the same flags */
    DIVERGENCE_LOG       /* different entries after a common beginning */
};

struct lineage {
    /* The log has no more than the entries that every founder writes for itself. Such a member has
     * promised nothing, and fits any history. */
    bool unused;
    bool lost;                  /* the sender knows that it has lost data */
    bool has_leader;            /* the sender knows a leader, so its history has a quorum */
    enum divergence divergence; /* what the sender has found out about the receiver */
    uint64_t applied;
    uint64_t applied_term;
    uint64_t
        raise; /* state_level_mark: the one mark that all members of an upgraded cluster keep */
    struct history history; /* includes the marks of entries that are not applied yet */
    struct run_list runs;
    struct sighting seen; /* the sender's sighting of the receiver */
};

void lineage_encode(const struct lineage *l, struct buf *out);
MUST_USE enum rc lineage_decode(struct slice in, struct lineage *out);

/* Do origins and marks prove that the two have different histories? Symmetric. */
enum divergence lineage_compare(const struct lineage *a, const struct lineage *b);

#endif
