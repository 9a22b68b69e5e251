/* repair - how a member reacts to a damaged database, and where it gets an intact one.
 *
 * A member that finds damage applies and serves nothing more. It stays in Raft only so that it can
 * transfer its leadership. The caller then frees it, and opens it again with
 * member_options.repairs. In that state the member has its WAL but no database, and takes no part
 * in Raft: it only compares histories with the members that connect to it (conflict.h).
 *
 * A database holds only committed state, so any member of the same history can supply one, even
 * without a leader. That database must reach the start of this member's WAL. The member then keeps
 * its term, its vote and every entry that it has acknowledged. */
#ifndef MOAT_DB_MEMBER_REPAIR_H
#define MOAT_DB_MEMBER_REPAIR_H

#include "db/member/member.h"

/* After a peer has offered itself, the member waits this long for the leader. A leader of an older
 * release keeps the entries that follow the database only if it sends the database itself. */
#define REPAIR_LEADER_WAIT_MS 300u

/* Return what is wrong with the database, or NULL. May be called after member_open has failed. */
const char *member_damage(const struct member *m);

/* Return true if a peer's database that ends at this entry should replace the member's own. */
bool member_needs_snapshot(const struct member *m, uint64_t index);

/* The functions below require member_options.repairs. */

enum repair_source {
    REPAIR_IMPOSSIBLE,
    REPAIR_FROM_WAL, /* open the member again with an empty database */
    REPAIR_FROM_PEER
};

/* Return the source to try first. A rebuild holds the whole WAL in memory, so a member that has
 * peers asks them. */
enum repair_source member_repair_source(const struct member *m);
/* Return true if REPAIR_FROM_WAL is possible, should no peer supply a database. */
bool member_can_rebuild(const struct member *m);
/* Return the lowest applied index that a peer's database may have. */
uint64_t member_repair_index(const struct member *m);
/* Return the member to ask for its database, or 0 if there is none yet. Each further call assumes
 * that the previous member has failed, and chooses another one if possible. */
uint64_t member_repair_next_peer(struct member *m);
/* Return true if that member is connected and can supply a database. */
bool member_can_repair_from(const struct member *m, uint64_t id);

#endif
