/* delegate - lets another Raft implementation order the entries until consensus_start.
 *
 * The switch from etcd (src/switch) is the only delegate. While it is set, libraft does not run,
 * and the functions of consensus.h ask the delegate. Pending reads and the configuration carry over
 * to libraft. */
#ifndef MOAT_DB_RAFT_DELEGATE_H
#define MOAT_DB_RAFT_DELEGATE_H

#include "db/raft/consensus.h"

struct delegate_view {
    uint64_t term;
    uint64_t leader;
    uint64_t committed;
    uint64_t last_index;
    uint64_t term_start; /* on the leader, the index of the first entry of its term */
    uint64_t transferee;
};

/* Except for view and read, each callback implements the consensus function of the same name. */
struct consensus_delegate {
    struct delegate_view (*view)(struct consensus_delegate *d);
    bool (*is_connected)(struct consensus_delegate *d, uint64_t id);
    uint64_t (*match)(struct consensus_delegate *d, uint64_t id);
    enum rc (*transfer)(struct consensus_delegate *d, uint64_t to);
    /* Ask for a read index. The call is repeated until consensus_confirm_read answers it. */
    void (*read)(struct consensus_delegate *d, uint64_t number);
    void (*flush)(struct consensus_delegate *d);
    void (*finish)(struct consensus_delegate *d);
};

/* Set the delegate of a new instance, whose database is at this index and term. */
void consensus_begin_delegation(struct consensus *q, struct consensus_delegate *d, uint64_t index,
                                uint64_t term);
/* Remove the delegate. Nothing is committed or read until consensus_start. */
void consensus_end_delegation(struct consensus *q);

/* Apply the next committed entry. If the result is false, pass the same entry again later. */
bool consensus_apply_delegated(struct consensus *q, const struct wal_entry *e);
/* Answer the read requests up to `number`. Calls no callback. */
void consensus_confirm_read(struct consensus *q, uint64_t number, uint64_t index);
/* Complete the reads whose index is applied, and ask for the index of the others. */
void consensus_step_reads(struct consensus *q);

#endif
