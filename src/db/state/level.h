/* level - the cluster level: one replicated number that says which features all members support.
 *
 * A new kind of entry, a new field or new behavior of an old entry, and the first write to a new
 * table all wait for their level. An upgrade does not change the level, so the previous release can
 * still run the cluster. Only a raise entry changes it, and nothing lowers it. */
#ifndef MOAT_DB_STATE_LEVEL_H
#define MOAT_DB_STATE_LEVEL_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define LEVEL_BASE   3u /* moat 0.2: the level of a cluster that has never been raised */
#define LEVEL_4      4u /* moat 0.3: digests and renewals of tokens; the history mark */
#define LEVEL_NEWEST LEVEL_4

struct state;

/* The body of a RAFT_REQUEST_LEVEL_RAISE entry. */
struct level_raise {
    unsigned level;
    uint64_t mark; /* random and not 0, chosen by the proposer */
};

void level_raise_encode(const struct level_raise *r, struct buf *out);
MUST_USE enum rc level_raise_decode(struct slice body, struct level_raise *out);

/* The first release that supports a level, such as "0.2". NULL: this program does not know it. */
const char *level_release(unsigned level);

/* The level as of the last applied entry. */
unsigned state_level(const struct state *s);

/* The mark and the index of the entry that first raised the level. Both are 0 before that. */
struct level_mark {
    uint64_t mark;
    uint64_t index;
};
struct level_mark state_level_mark(const struct state *s);

/* The highest level that this member supported when it founded the cluster. 0: it joined later, or
 * it founded the cluster with moat 0.2 or older. This is stored, but not replicated. */
unsigned state_founding_level(const struct state *s);
/* Set the founding level. It is stored with the next batch. */
void state_set_founding_level(struct state *s, unsigned level);

#endif
