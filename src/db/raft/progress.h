/* progress - what goes to one other member, in order.
 *
 * The core's messages with entries are kept as ranges of the log, and written out only when the
 * connection can take them: so a follower that is slow costs no memory. What it has not confirmed
 * yet is bounded, too. Entries that are no longer in memory are read from the log by a worker.
 * Meanwhile all but entries goes on.
 *
 * R4: a link is one ordered stream. When its connection is lost, everything in it is dropped.
 * Private to this folder. */
#ifndef MOAT_DB_RAFT_PROGRESS_H
#define MOAT_DB_RAFT_PROGRESS_H

#include "db/raft/driver.h"
#include "db/raft/message.h"

#define PROGRESS_APPEND_BYTES                                                                      \
    (1u << 20) /* of entries in one message, but at least one entry (R10) */
#define PROGRESS_WINDOW_BYTES (16u << 20) /* sent to a follower, and not confirmed */

/* A message with entries. */
struct append {
    uint64_t term; /* in which we lead */
    uint64_t prev;
    uint64_t prev_term;
    uint64_t n;
    size_t after; /* bytes of `plain` that go before it, behind the last append */
};

struct inflight {
    uint64_t last; /* entry */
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
    struct buf plain; /* other messages, framed */
    size_t plain_at;  /* so much of them is out */
    struct append *appends;
    size_t append_n;
    size_t append_cap;
    struct inflight older, newer; /* sent, and not confirmed */
    uint64_t term;                /* in which we sent the following */
    uint64_t sent;                /* the last entry that it has got, or should have */
    uint64_t sent_term;
    uint64_t sent_index;  /* entries up to this one are on their way, or there */
    uint64_t sent_commit; /* the commit index that it knows */
    bool heartbeat_due;   /* say that we are alive, although entries must wait */
    struct log_read log_read;
};

/* Queue a message of the core's, for the server that it names. */
void progress_queue(struct consensus *q, const struct raft_message *m);
/* Queue a message of ours. It is lost if there is no connection. */
void progress_send(struct consensus *q, uint64_t to, struct slice message);
void progress_send_pair(struct consensus *q, uint64_t to, enum message_kind kind,
                        struct message_pair pair);

/* A follower has answered. */
void progress_confirmed(struct consensus *q, uint64_t from,
                        const struct raft_append_entries_result *r);

/* There is something new to emit for all, such as a commit. */
void progress_wake_all(struct consensus *q);
bool progress_is_connected(const struct consensus *q, uint64_t id);
void progress_free_all(struct consensus *q);

#endif
