/* delegate - runs a member on etcd's Raft log during the switch from etcd, until the takeover
 * converts the cluster to moat's own log (src/switch/README.md).
 *
 * A member that is opened with a delegate has no WAL of its own, and no connections in moat's peer
 * protocol, unless its database has entries after the takeover entry. */
#ifndef MOAT_DB_MEMBER_DELEGATE_H
#define MOAT_DB_MEMBER_DELEGATE_H

#include "db/member/member.h"
#include "db/raft/delegate.h"

struct member_delegate {
    struct consensus_delegate consensus;
    uint64_t first_request_id;
    bool ended;             /* the takeover entry is committed, so the log has no leader any more */
    const char *suspension; /* why the member must serve no clients, or "" */
    /* Return the error for a command that must not be proposed, or ETCD_OK. */
    enum etcd_error (*refusal)(struct member_delegate *d, struct slice command);
    /* Propose a command, without retries. The command may be lost, or be committed in any later
     * term. If `stays` is true, it is not forwarded: it enters the log now or never. */
    void (*propose)(struct member_delegate *d, struct slice command, bool stays);
    /* Send a request to the leader. The answer goes to member_leader_answer. */
    void (*ask_leader)(struct member_delegate *d, const struct leader_rpc *a);
};

/* Return the delegate, or NULL if the member does not use one now. */
struct member_delegate *member_delegate(const struct member *m);
const struct member_options *member_options(const struct member *m);
/* Return the member's consensus instance, for use with the functions of db/raft/delegate.h. */
struct consensus *member_delegated_consensus(struct member *m);
/* Report the state of the delegate's log: RC_OK (`sentence` must be NULL), RC_NO_SPACE, or another
 * error, which stops the member. */
void member_report_log(struct member *m, enum rc rc, const char *sentence);

/* Sync the database, create or open the WAL after the last applied entry, and start libraft in at
 * least this term. Pending proposals are proposed again, so the delegate's log must have no command
 * after the last applied entry. After a failure, the member can only be freed. */
MUST_USE enum rc member_take_over(struct member *m, uint64_t term, struct err *err);
/* Remove the delegate from a member that is about to be freed. */
void member_end_delegation(struct member *m);

#endif
