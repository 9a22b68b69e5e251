/* snapshot_recv - receives a snapshot from the leader and writes it to a file (transfer.h). Private
 * to this folder.
 *
 * One worker verifies and writes a portion of the received data while another syncs the previous
 * portion. The disk is therefore always busy, but never blocked for long. The event loop never
 * accesses the file. */
#ifndef MOAT_SERVER_PEER_SNAPSHOT_RECV_H
#define MOAT_SERVER_PEER_SNAPSHOT_RECV_H

#include "core/base/buf.h"
#include "core/base/rc.h"

/* Interval at which the snapshot is requested again while it is still needed. */
#define SNAPSHOT_RECV_POLL_MS 3000u
/* A new leader's offer replaces a transfer that has made no progress for this long. */
#define SNAPSHOT_RECV_STALL_MS 3000u
/* A new leader also replaces a sender that has not sent a tenth of the snapshot in 30 s. */
#define SNAPSHOT_RECV_SLOW_MS    30000u
#define SNAPSHOT_RECV_SLOW_SHARE 10u
/* A repair asks the next peer after this many polls without a connection. The number grows with
 * each peer, because a peer first verifies its database, which may be large. */
#define SNAPSHOT_RECV_SILENT_POLLS 20u
/* Maximum backoff after a snapshot could not be used, for example because the disk was full. */
#define SNAPSHOT_RECV_BACKOFF_MS 60000u

/* Initial number of snapshot bytes that are written to the file between two syncs. The value is
 * small because other syncs on the same disk must wait. On a disk with slow syncs, small writes
 * would take too long overall, so the first SNAPSHOT_RECV_SYNCS_TIMED syncs are timed. Later writes
 * have this many bytes for each millisecond that the fastest sync took, but at least
 * SNAPSHOT_RECV_SYNC_BYTES_MIN. */
#define SNAPSHOT_RECV_PORTION_BYTES  (256u << 10)
#define SNAPSHOT_RECV_SYNCS_TIMED    8u
#define SNAPSHOT_RECV_SYNC_BYTES_MIN (1u << 20)

struct snapshot_recv;
struct receiver;
struct peers;

/* Ask the leader `from` for a snapshot that includes the log entry `index`. p->snapshot_recv is set
 * until the transfer ends. A running transfer from the same member continues. A transfer from
 * another member continues if it has begun, has not stalled, and `from` keeps the entries that
 * follow it (TRANSFER_KEEP_PROTOCOL). */
void snapshot_recv_begin(struct peers *p, uint64_t from, uint64_t index);
/* End the snapshot transfer. f is freed when its worker jobs (QUEUE_POOL) have finished. Accepts
 * NULL. */
void snapshot_recv_close(struct snapshot_recv *f);
/* Like snapshot_recv_close, but also remove the file that was passed to on_state. */
void snapshot_recv_decline(struct snapshot_recv *f);

/* Repeat the snapshot request after a new connection to the member was opened, because the earlier
 * request may be lost. f may be NULL. */
void snapshot_recv_reconnected(struct snapshot_recv *f, uint64_t member);

/* Handle a message from a snapshot connection. f may be NULL. Returns RC_CLOSED if no snapshot is
 * expected from that member. */
MUST_USE enum rc snapshot_recv_message(struct snapshot_recv *f, struct receiver *receiver,
                                       uint64_t from, struct slice message);
void snapshot_recv_disconnected(struct snapshot_recv *f, const struct receiver *receiver);

#endif
