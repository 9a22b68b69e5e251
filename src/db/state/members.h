/* members - the members of the cluster, replicated: IDs, names, URLs, and which are learners.
 *
 * Only entries change them, with etcd's checks (server/etcdserver/api/membership): an ID never
 * changes, a learner has no vote. A cluster of several begins with an entry that has them all. One
 * member alone writes none at its start; so the first change also carries the member that proposes
 * it. Each member tells its own name and client URLs. The members decide who votes
 * (consensus_set_members). Stored in TABLE_MEMBER: docs/internals/formats/store.md. */
#ifndef MOAT_DB_STATE_MEMBERS_H
#define MOAT_DB_STATE_MEMBERS_H

#include "db/state/state.h"

/* Voters and learners; beyond it the error is that there are too many learners. */
#define MEMBERS_MAX          64u
#define MEMBER_URLS_MAX      64u         /* peer URLs of one member, … */
#define MEMBER_URL_BYTES_MAX (16u << 10) /* … all together */

struct member_row {
    struct pb_member m; /* borrows from the two below */
    struct buf encoded; /* as it is stored */
    struct arena arena;
};

struct members {
    struct member_row *v[MEMBERS_MAX]; /* by ID */
    size_t n;                          /* 0: there was no change yet */
    uint64_t changes;                  /* entries since the start that may have changed them */
    uint64_t *removed;                 /* IDs of former members */
    size_t removed_n;
};

const struct members *state_members(const struct state *s);
/* Find a member; NULL: not recorded. */
const struct pb_member *members_find(const struct members *ms, uint64_t id);

bool members_was_removed(const struct members *ms, uint64_t id);

/* The voters' IDs; returns how many. 0: nothing was recorded yet, so the log's first voters still
 * vote. */
size_t members_voters(const struct members *ms, uint64_t ids[MEMBERS_MAX]);

uint64_t members_hash(const struct members *ms, uint64_t h);

#endif
