/* snapshot_recv - the leader's state on its way into a file of this member's (transfer.h).
 *
 * One worker checks and writes a portion of what has come while another one syncs the portion
 * before it: so the disk is busy all the time, and never for long. The loop never touches the file.
 * Private to this folder. */
#ifndef MOAT_SERVER_PEER_SNAPSHOT_RECV_H
#define MOAT_SERVER_PEER_SNAPSHOT_RECV_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define SNAPSHOT_RECV_POLL_MS 3000u /* then it is asked for again, if it is still needed */
#define SNAPSHOT_RECV_BACKOFF_MS                                                                   \
    60000u /* at most, after one that was of no use here, as on a full disk */

/* Whoever else syncs on that disk waits for a portion, so it is small. But where a sync takes long
 * by itself, small ones would never end: the first syncs are timed, and later portions have so many
 * bytes for each millisecond that the quickest took. */
#define SNAPSHOT_RECV_PORTION_BYTES (256u << 10)
#define SNAPSHOT_RECV_SYNCS_TIMED   8u

struct snapshot_recv;
struct receiver;
struct peers;

/* Get the state of that member, which leads, up to this entry at least: p->fetch is there until
 * that is over. If one is there already, it goes on; or ends, if it is from another member. */
void snapshot_recv_begin(struct peers *p, uint64_t from, uint64_t index);
/* It is gone once QUEUE_POOL is drained. NULL is fine. */
void snapshot_recv_close(struct snapshot_recv *f);
void snapshot_recv_decline(
    struct snapshot_recv *f); /* the same, with the file that on_state has got */

/* A link to that member has begun: what was asked before is lost. NULL is fine, … */
void snapshot_recv_reconnected(struct snapshot_recv *f, uint64_t member);

/* … and here: from a connection for a state. RC_CLOSED: none is wanted from there. */
MUST_USE enum rc snapshot_recv_message(struct snapshot_recv *f, struct receiver *receiver,
                                       uint64_t from, struct slice message);
void snapshot_recv_disconnected(struct snapshot_recv *f, const struct receiver *receiver);

#endif
