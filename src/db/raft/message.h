/* message - encodes and decodes Raft messages (docs/internals/formats/peer.md).
 *
 * A message consists of its kind and its little-endian fields. Some kinds are libraft's; the others
 * serve linearizable reads (read_index.h) and commit notifications. Kinds from MESSAGE_OTHERS on
 * belong to other modules. */
#ifndef MOAT_DB_RAFT_MESSAGE_H
#define MOAT_DB_RAFT_MESSAGE_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "db/wal/wal.h"

#include <raft.h>

enum message_kind {
    MESSAGE_APPEND = 1,
    MESSAGE_APPENDED,
    MESSAGE_VOTE,
    MESSAGE_VOTED,
    MESSAGE_TIMEOUT_NOW,
    /* The receiver needs a snapshot. The leader's snapshot is at least as new as the given
     * index. */
    MESSAGE_SNAPSHOT,
    /* A new commit index: like MESSAGE_APPEND without entries, but it gets no response. */
    MESSAGE_COMMITTED,
    /* The leader asks a voter to confirm the current term, for a linearizable read. */
    MESSAGE_READ_HEARTBEAT,
    MESSAGE_READ_HEARTBEAT_RESP, /* the voter's response */
    MESSAGE_READ_INDEX,          /* A follower asks the leader for a read index. */
    MESSAGE_READ_INDEX_RESP,     /* the leader's response, with the index */
    MESSAGE_OTHERS = 64
};

/* The two fields of the messages that serve linearizable reads. */
struct message_pair {
    uint64_t number;
    uint64_t value; /* a term or an index */
};

/* Append an encoded libraft message to out. For a message with entries, this appends only the
 * header; add each entry with message_put_entry. */
void message_encode(const struct raft_message *m, struct buf *out);
/* Append one entry after a message header. The header's n_entries gives the number of entries. */
void message_put_entry(struct buf *out, const struct wal_entry *e);
#define MESSAGE_ENTRY_BYTES 13u /* encoded size of an entry, excluding its body */

void message_encode_pair(enum message_kind kind, struct message_pair pair, struct buf *out);

/* Decode a libraft message. The entries borrow from `in`; the caller must free their array. A
 * snapshot message carries only an index and a term. Returns RC_MALFORMED for invalid input. */
MUST_USE enum rc message_decode(struct slice in, struct raft_message *out);
/* Return the term that follows the kind of a possibly incomplete message, or 0 if it is invalid. */
uint64_t message_peek_term(struct slice part);
MUST_USE enum rc message_decode_pair(struct slice in, struct message_pair *out);

#endif
