/* snapshot_send - this member's state on its way to another one (transfer.h).
 *
 * A worker reads a few parts whenever the connection has taken the last ones, as far as the window
 * and the rate allow. A source outlives its connection, so that the next one can go on where that
 * has ended. Private to this folder. */
#ifndef MOAT_SERVER_PEER_SNAPSHOT_SEND_H
#define MOAT_SERVER_PEER_SNAPSHOT_SEND_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define SOURCES_MAX    4u     /* at once */
#define SOURCE_KEPT_MS 60000u /* when its member takes nothing any more */

struct peers;
struct source;

/* That member has said TRANSFER_ASK. If nothing comes of it, it asks again. */
MUST_USE enum rc sources_asked(struct peers *p, uint64_t from, struct slice message);
/* That member is at these URLs. */
void sources_locate(struct peers *p, uint64_t id, const char *urls);
/* End all. They are gone once QUEUE_POOL is drained. */
void sources_close(struct peers *p);

/* For its outlet. */
void source_connected(struct source *s);
MUST_USE enum rc source_receive(struct source *s, struct slice message);
bool source_has_output(const struct source *s);
void source_emit(struct source *s, struct buf *out); /* only if it has */

#endif
