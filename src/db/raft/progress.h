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

#define LINK_APPEND_BYTES (1u << 20)  /* of entries in one message, but at least one entry (R10) */
#define LINK_WINDOW_BYTES (16u << 20) /* sent to a follower, and not confirmed */

/* A message with entries. */
struct append {
    uint64_t term; /* in which we lead */
    uint64_t prev;
    uint64_t prev_term;
    uint64_t n;
    size_t after; /* bytes of `plain` that go before it, behind the last append */
};

struct load {
    uint64_t last; /* entry */
    size_t bytes;
};

struct fetch {
    struct job job;
    bool busy;
    struct wal *wal;
    uint64_t first;
    enum rc rc;
    struct wal_read read;
};

struct link {
    struct quorum *quorum;
    uint64_t id;
    bool up;
    struct buf plain; /* other messages, framed */
    size_t plain_at;  /* so much of them is out */
    struct append *appends;
    size_t append_n;
    size_t append_cap;
    struct load older, newer; /* sent, and not confirmed */
    uint64_t term;            /* in which we sent the following */
    uint64_t sent;            /* the last entry that it has got, or should have */
    uint64_t sent_term;
    uint64_t fed;  /* entries up to this one are on their way, or there */
    uint64_t told; /* the commit index that it knows */
    bool knock;    /* say that we are alive, although entries must wait */
    struct fetch fetch;
};

/* Queue a message of the core's, for the server that it names. */
void link_queue(struct quorum *q, const struct raft_message *m);
/* Queue a message of ours. It is lost if there is no connection. */
void link_say(struct quorum *q, uint64_t to, struct slice message);
void link_say_pair(struct quorum *q, uint64_t to, enum message_kind kind, struct message_pair pair);

/* A follower has answered. */
void link_confirmed(struct quorum *q, uint64_t from, const struct raft_append_entries_result *r);

/* There is something new to emit for all, such as a commit. */
void links_wake(struct quorum *q);
bool link_is_up(const struct quorum *q, uint64_t id);
void links_free(struct quorum *q);

#endif
