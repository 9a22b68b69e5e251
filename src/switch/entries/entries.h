/* entries - translates between the entries of etcd's log and the commands of moat's state machine.
 *
 * The rules depend on the cluster version (db/state/etcd_version.h). A translation keeps the
 * request ID, by which the proposer recognizes its entry. Results borrow from the input or the
 * arena. */
#ifndef MOAT_SWITCH_ENTRIES_ENTRIES_H
#define MOAT_SWITCH_ENTRIES_ENTRIES_H

#include "db/state/state.h"
#include "switch/raftpb/raftpb.h"

/* Return true for a type of request that etcd logs although it changes nothing. */
bool entries_is_read(uint32_t field);
/* Translate the committed entry that s applies next. *command is empty if the entry changes
 * nothing; otherwise it passes entry_check. Fails if it is uncertain how etcd has applied the
 * entry. The text in err begins with a verb, because the caller prints it after "entry 12 ". A
 * configuration change depends only on the member list. The error is RC_AGAIN if the outcome may
 * become certain when a peer reports etcd's release. */
MUST_USE enum rc entries_from_etcd(struct state *s, const struct raftpb_entry *e,
                                   struct arena *arena, struct slice *command, struct err *err);

/* Report the X-Server-Version of a peer that runs etcd. It decides some otherwise uncertain cases.
 */
void entries_note_release(struct state *s, struct slice version);

/* The allowlist: return the error for a command that must not enter etcd's log, or ETCD_OK. */
enum etcd_error entries_check_proposal(struct state *s, struct slice command);
/* Return the type and data of the entry for a command that entries_check_proposal has allowed. */
struct raftpb_entry entries_to_etcd(struct state *s, struct slice command, struct arena *arena);

/* Return a digest of the state apart from the keys. Members that have applied the same entries have
 * the same digest, wherever each of them changed from etcd to moat. */
uint64_t entries_digest(struct state *s);
/* Return a digest that also ignores the order of each role's permissions. */
uint64_t entries_unordered_digest(struct state *s);

/* Return the Raft configuration that corresponds to the member list. */
void entries_conf_state(const struct state *s, struct raftpb_conf_state *out);

#endif
