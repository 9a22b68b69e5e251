/* progress - the send queue and replication progress for one peer. Private to this folder.
 *
 * AppendEntries messages are queued as ranges of the log and are encoded only when the connection
 * can accept them, so a slow follower uses no extra memory. The amount of unacknowledged data is
 * also limited. A worker thread reads entries that are no longer cached from the WAL; other
 * messages are still sent in the meantime.
 *
 * Rule R4: each queue is one ordered stream. When the connection is lost, the whole queue is
 * dropped. */
#ifndef MOAT_DB_RAFT_PROGRESS_H
#define MOAT_DB_RAFT_PROGRESS_H

#include "db/raft/driver.h"
#include "db/raft/message.h"

/* An AppendEntries message takes no more entries once it has reached this size (rule R10), so that
 * other messages need not wait long on a slow link. */
#define PROGRESS_APPEND_BYTES (64u << 10)
/* Bytes of old entries that are read from the WAL at once. */
#define PROGRESS_READ_BYTES (1u << 20)
/* Maximum bytes sent to a follower and not yet acknowledged. */
#define PROGRESS_WINDOW_BYTES (16u << 20)

/* A queued AppendEntries message: the n entries after index prev. */
struct append {
    uint64_t term; /* the leader's term */
    uint64_t prev;
    uint64_t prev_term;
    uint64_t n;
    /* Number of bytes of other messages (progress.plain) to send between the previous AppendEntries
     * message and this one. */
    size_t after;
};

struct inflight {
    uint64_t last; /* index of the last entry */
    size_t bytes;
};

struct log_read {
    struct job job;
    bool busy;
    struct wal *wal;
    uint64_t first;
    enum rc rc;
    struct wal_read read;
};

struct progress {
    struct consensus *consensus;
    uint64_t id;
    bool up;
    struct buf plain; /* framed messages other than appends */
    size_t plain_at;  /* bytes of `plain` already emitted */
    struct buf votes; /* framed votes and vote requests that wait for the disk (rule R1) */
    struct append *appends;
    size_t append_n;
    size_t append_cap;
    struct inflight older, newer; /* bytes sent but not yet acknowledged */
    uint64_t term;                /* the term that the fields below refer to */
    uint64_t sent;                /* the last entry that the peer has or should have */
    uint64_t sent_term;
    uint64_t sent_index;  /* entries up to this index are in flight or delivered */
    uint64_t sent_commit; /* the commit index last sent to the peer */
    bool heartbeat_due;   /* send a heartbeat even though no entries can be sent now */
    /* The peer has reconnected, but has not yet reported where its log ends. Until then it receives
     * only heartbeats, because entries that it rejects would waste bandwidth on a slow link. */
    bool unanswered;
    struct log_read log_read;
};

/* Queue a libraft message for the server that it is addressed to. */
void progress_queue(struct consensus *q, const struct raft_message *m);
/* Queue an encoded message for a peer. The message is dropped if the peer is not connected. */
void progress_send(struct consensus *q, uint64_t to, struct slice message);
void progress_send_pair(struct consensus *q, uint64_t to, enum message_kind kind,
                        struct message_pair pair);

/* Update the send window with a follower's AppendEntries response. */
void progress_confirmed(struct consensus *q, uint64_t from,
                        const struct raft_append_entries_result *r);

/* Queue the messages that have waited for the term and vote to become durable. */
void progress_release_votes(struct consensus *q);
/* Signal that all peers may have new output, for example a new commit index. */
void progress_wake_all(struct consensus *q);
bool progress_is_connected(const struct consensus *q, uint64_t id);
/* Record that the outgoing stream was opened or lost, and drop the output queued for it. */
void progress_connected(struct consensus *q, uint64_t to, bool up);
void progress_free_all(struct consensus *q);

#endif
