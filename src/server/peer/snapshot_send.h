/* snapshot_send - this member's state on its way to another one (transfer.h).
 *
 * A worker reads a few parts whenever the connection has taken the last ones, as far as the window
 * and the rate allow. A source outlives its connection, so that the next one can go on where that
 * has ended. Private to this folder. */
#ifndef MOAT_SERVER_PEER_SNAPSHOT_SEND_H
#define MOAT_SERVER_PEER_SNAPSHOT_SEND_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define SNAPSHOT_SENDS_MAX    4u     /* at once */
#define SNAPSHOT_SEND_IDLE_MS 60000u /* when its member takes nothing any more */

struct peers;
struct snapshot_send;

/* That member has said TRANSFER_ASK. If nothing comes of it, it asks again. */
MUST_USE enum rc snapshot_send_requested(struct peers *p, uint64_t from, struct slice message);
/* That member is at these URLs. */
void snapshot_send_set_urls(struct peers *p, uint64_t id, const char *urls);
/* End all. They are gone once QUEUE_POOL is drained. */
void snapshot_send_close_all(struct peers *p);

/* For its outlet. */
void snapshot_send_connected(struct snapshot_send *s);
MUST_USE enum rc snapshot_send_receive(struct snapshot_send *s, struct slice message);
bool snapshot_send_has_output(const struct snapshot_send *s);
void snapshot_send_emit(struct snapshot_send *s, struct buf *out); /* only if it has */

#endif
