/* members - the replicated member list: IDs, names, URLs and learner flags.
 *
 * Only log entries change the list, with etcd's checks (server/etcdserver/api/membership). An ID
 * never changes, and a learner does not vote. A multi-member cluster starts with an entry that
 * lists all members. A single member writes no such entry, so the first membership change also
 * carries the member that proposes it. Each member publishes its own name and client URLs. The list
 * determines the Raft voters (consensus_set_members). It is stored in TABLE_MEMBER
 * (docs/internals/formats/store.md). */
#ifndef MOAT_DB_STATE_MEMBERS_H
#define MOAT_DB_STATE_MEMBERS_H

#include "db/state/state.h"

/* Maximum number of voters and learners together. Adding more fails with etcd's error "too many
 * learners" for a learner, or "too many requests" for a voter. */
#define MEMBERS_MAX          64u
#define MEMBER_URLS_MAX      64u         /* maximum peer URLs of one member */
#define MEMBER_URL_BYTES_MAX (16u << 10) /* maximum total size of one member's peer URLs */

struct member_row {
    struct pb_member m; /* borrows from `encoded` and `arena` */
    struct buf encoded; /* the bytes stored in the database */
    struct arena arena;
};

struct members {
    struct member_row *v[MEMBERS_MAX]; /* sorted by ID */
    size_t n;                          /* 0 until the first membership entry */
    uint64_t changes;                  /* entries since startup that may have changed the list */
    uint64_t *removed;                 /* IDs of former members */
    size_t removed_n;
};

const struct members *state_members(const struct state *s);
/* Return the member with this ID, or NULL if it is not in the list. */
const struct pb_member *members_find(const struct members *ms, uint64_t id);

bool members_was_removed(const struct members *ms, uint64_t id);

/* Store the IDs of the voting members in ids and return their number. Returns 0 if the list is
 * still empty; the log's initial voters then apply. */
size_t members_voters(const struct members *ms, uint64_t ids[MEMBERS_MAX]);

/* Return the operation that stores a member, or the ID of a removed member. */
struct storage_op members_row(const struct pb_member *m, struct arena *arena);
struct storage_op members_removed_row(uint64_t id, struct arena *arena);

uint64_t members_hash(const struct members *ms, uint64_t h);

#endif
