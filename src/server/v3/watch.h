/* watch - etcd's Watch service, which multiplexes many watches on one stream (rpc.proto, service
 * Watch).
 *
 * Responses match etcd 3.7 byte for byte. Clients match responses to requests by their order, so
 * the response to a create request is sent before any event of that watch. Events come from
 * db/mvcc/watch.h. If a client does not read, its watches pause once API_WATCH_QUEUE_MAX bytes are
 * queued, or earlier if the server's memory budget is low. They resume where they paused, unless
 * those revisions have been compacted in the meantime.
 *
 * Clients resume a watch after the revision of a response's header, so a header is never ahead of
 * the watch's events; etcd's can be. The exceptions are etcd's: a create response has the current
 * revision, and all fragments have the header of the whole response. */
#ifndef MOAT_SERVER_V3_WATCH_H
#define MOAT_SERVER_V3_WATCH_H

#include "etcd/rpc/rpc.h"

#define API_WATCH_QUEUE_MAX (1u << 20) /* Maximum bytes of events queued in one stream. */
/* Maximum bytes of events queued in one stream while more than half of the memory budget is in
 * use. */
#define API_WATCH_QUEUE_MIN    (32u << 10)
#define API_WATCHES_PER_STREAM 100000u

extern const struct rpc_stream_ops watch_ops;

struct pb_slow_watcher;
struct watcher;
/* Fill out with a description of the client's watch that owns the watcher w. The slices in out
 * point into that watch. */
void watch_describe(struct watcher *w, struct pb_slow_watcher *out);
/* Cancel the watches of a Watch call if its user no longer exists. */
void watch_recheck_user(struct rpc_call *call);

#endif
