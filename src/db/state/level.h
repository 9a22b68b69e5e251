/* level - the feature level: a replicated number that says which features all members support.
 *
 * A new kind of entry, a new field or behavior of an existing entry, and the first write to a new
 * table are used only when the cluster has reached their level. An upgrade does not change the
 * level, so the previous release can still run the cluster. Only a raise entry changes the level,
 * and nothing lowers it. */
#ifndef MOAT_DB_STATE_LEVEL_H
#define MOAT_DB_STATE_LEVEL_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define LEVEL_BASE   3u /* moat 0.2; the feature level of a cluster until it is first raised */
#define LEVEL_4      4u /* moat 0.3; adds token digests and renewals, a history ID, and limits */
#define LEVEL_5      5u /* moat 0.4; adds checksums of revisions, and table digests */
#define LEVEL_NEWEST LEVEL_5

struct state;

/* The body of a RAFT_REQUEST_LEVEL_RAISE entry. */
struct level_raise {
    unsigned level;
    uint64_t mark; /* a nonzero random number chosen by the proposer */
    /* Sort the permissions of each role. Set only in a takeover from etcd, whose members may store
     * them in different orders. moat 0.4.0 rejects an entry in which this is set. */
    bool sorts_roles;
};

void level_raise_encode(const struct level_raise *r, struct buf *out);
MUST_USE enum rc level_raise_decode(struct slice body, struct level_raise *out);

/* Return the first release that supports a feature level, such as "0.2", or NULL if the level is
 * unknown. */
const char *level_release(unsigned level);

/* Return the feature level as of the last applied entry. */
unsigned state_level(const struct state *s);

/* The random number in the entry that first raised the cluster feature level, and that entry's
 * index. Both are 0 if no entry has raised the feature level. */
struct level_mark {
    uint64_t mark;
    uint64_t index;
};
struct level_mark state_level_mark(const struct state *s);
/* Append the value of the row META_LEVEL. */
void level_row_encode(unsigned level, struct level_mark first, struct buf *out);

/* Return the highest feature level that this member supported when it bootstrapped the cluster.
 * Returns 0 if the member joined later, or bootstrapped the cluster with moat 0.2 or older. The
 * value is stored but not replicated. */
unsigned state_founding_level(const struct state *s);
/* Set the value of state_founding_level. It is stored with the next batch. */
void state_set_founding_level(struct state *s, unsigned level);

#endif
