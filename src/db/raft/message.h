/* message - what members tell each other for consensus, as bytes: docs/internals/formats/peer.md.
 *
 * A message is its kind, then its fields, little-endian. Those of the core are libraft's; the
 * others belong to linearizable reads (read_index.h) and to commits. Kinds from MESSAGE_OTHERS on
 * are not quorum's. */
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
    MESSAGE_SNAPSHOT,       /* the receiver needs one; the leader's is at least as new as it says */
    MESSAGE_COMMITTED,      /* as MESSAGE_APPEND without entries, and not answered */
    MESSAGE_READ_HEARTBEAT, /* is this term still yours? */
    MESSAGE_READ_HEARTBEAT_RESP, /* yes */
    MESSAGE_READ_INDEX,          /* to the leader: from which index on may I answer reads? */
    MESSAGE_READ_INDEX_RESP,     /* from this one */
    MESSAGE_OTHERS = 64
};

/* Of all but the core's. */
struct message_pair {
    uint64_t number;
    uint64_t value; /* a term, or an index */
};

/* Append a message of the core's, except one with entries: … */
void message_encode(const struct raft_message *m, struct buf *out);
/* … begin that with the head, whose n_entries says how many follow, and put each. */
void message_put_entry(struct buf *out, const struct wal_entry *e);
#define MESSAGE_ENTRY_BYTES 13u /* of an entry, beside its body */

void message_encode_pair(enum message_kind kind, struct message_pair pair, struct buf *out);

/* Decode a message of the core's. Entries borrow from in; their array is the caller's to free. Only
 * an index and a term come with a snapshot. RC_MALFORMED. */
MUST_USE enum rc message_decode(struct slice in, struct raft_message *out);
MUST_USE enum rc message_decode_pair(struct slice in, struct message_pair *out);

#endif
