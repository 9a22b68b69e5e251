/* watch - a v3 watch that survives lost connections.
 *
 * When the stream is lost, the watch is recreated after the last delivered event, so events arrive
 * exactly once and in order (etcd's client/v3/watch.go). The watch ends if the server cancels it,
 * for example because its revision was compacted or permission was denied. If a learner rejects
 * the watch, the other endpoints are tried. */
#ifndef MOAT_ETCD_CLIENT_WATCH_H
#define MOAT_ETCD_CLIENT_WATCH_H

#include "etcd/client/client.h"

struct client_watch;

struct client_watch_options {
    struct slice key;
    struct slice range_end;
    int64_t revision; /* start revision; 0 means from now on */
    bool prev_kv;
    bool progress_notify;
};

/* Create a watch. The options are copied. */
struct client_watch *client_watch_new(struct client *c, const struct client_watch_options *opt);
void client_watch_free(struct client_watch *w); /* accepts NULL */

/* Get the next response, allocated in arena: events, a progress notification or the cancellation.
 * The response that only confirms the creation is skipped. Returns RC_AGAIN if there is none yet,
 * or RC_END if the watch has ended. */
MUST_USE enum rc client_watch_next(struct client_watch *w, struct arena *arena,
                                   struct pb_watch_response *out);
void client_watch_request_progress(struct client_watch *w);
/* Return the highest revision that the server has reported, or 0. While the watch receives past
 * events, it can be higher than the revisions in their headers. */
int64_t client_watch_server_revision(const struct client_watch *w);

/* Append the reason why a watch was canceled, worded as in etcd's client. */
void client_watch_reason(const struct pb_watch_response *r, struct buf *out);

/* Like client_watch_next, but blocks until there is a response. Returns RC_CANCELED if fd becomes
 * readable first; pass -1 for no fd. */
MUST_USE enum rc client_watch_await(struct client_watch *w, int fd, struct arena *arena,
                                    struct pb_watch_response *out);

#endif
