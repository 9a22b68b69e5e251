/* snapshot_send - sends a snapshot of this member's database to another member (transfer.h).
 * Private to this folder.
 *
 * The snapshot is sent in chunks. Whenever the connection has accepted the previous chunks, a
 * worker thread reads a few more, as far as TRANSFER_WINDOW_BYTES and the rate limit allow. A
 * transfer outlives its connection, so that a new connection can resume the transfer. */
#ifndef MOAT_SERVER_PEER_SNAPSHOT_SEND_H
#define MOAT_SERVER_PEER_SNAPSHOT_SEND_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define SNAPSHOT_SENDS_MAX 4u /* maximum concurrent transfers */
/* A transfer is abandoned after the receiver has accepted nothing for this long. */
#define SNAPSHOT_SEND_IDLE_MS 60000u
/* The log is kept for that time too, and for as long as an installation takes at this speed. */
#define SNAPSHOT_INSTALL_BYTES_PER_MS 32768u

struct peers;
struct snapshot_send;

/* Handle a member's request for a snapshot (TRANSFER_ASK). If no transfer starts, the member
 * repeats its request. */
MUST_USE enum rc snapshot_send_requested(struct peers *p, uint64_t from, struct slice message);
/* Handle TRANSFER_KEEP from a member that receives a snapshot from another member. */
MUST_USE enum rc snapshot_send_keep_log(struct peers *p, uint64_t from, struct slice message);
/* Set the URLs to which a member's snapshot is sent. */
void snapshot_send_set_urls(struct peers *p, uint64_t id, const char *urls);
/* End all outgoing snapshot transfers. Each is freed when its worker jobs (QUEUE_POOL) have
 * finished. */
void snapshot_send_close_all(struct peers *p);

/* The functions below are called by the transfer's connection (sender.h). */
void snapshot_send_connected(struct snapshot_send *s);
MUST_USE enum rc snapshot_send_receive(struct snapshot_send *s, struct slice message);
bool snapshot_send_has_output(const struct snapshot_send *s);
/* Append the pending output. Call this only if snapshot_send_has_output is true. */
void snapshot_send_emit(struct snapshot_send *s, struct buf *out);

#endif
