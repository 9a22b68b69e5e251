/* watch_broadcast - coalesces the identical watches of many clients into one watch on the cluster.
 *
 * A watch_upstream is one caller's watch stream to the cluster. A broadcast is a watch on that
 * stream, and a subscriber is a client's watch. Each subscriber records the revision that it needs
 * next and gets no earlier event. A broadcast starts at or before the revisions that its
 * subscribers need. So no event is lost or duplicated when subscribers move between broadcasts.
 *
 * A subscriber starts with its own broadcast, so that the cluster authorizes it and reports the
 * current revision. If the subscriber needs past events, the broadcast is then recreated from that
 * revision. A broadcast that has caught up is merged with the caught-up broadcast for the same
 * keys. No broadcast starts at a future revision, because the cluster would send no progress
 * notifications on the stream until then.
 *
 * A subscriber whose client does not read leaves its broadcast and starts again later. When the
 * proxy switches to another member, each broadcast is recreated with all its subscribers. */
#ifndef MOAT_PROXY_GRPC_WATCH_BROADCAST_H
#define MOAT_PROXY_GRPC_WATCH_BROADCAST_H

#include "proxy/grpc/inner.h"

/* A watch on the cluster that started at a past revision is considered caught up after this long
 * without events. If that guess is wrong, the client watches that share it are only delayed. */
#define BROADCAST_QUIET_MS    1000u
#define BROADCAST_PROGRESS_MS 100u /* interval for repeating an unanswered progress request */

#define SUBSCRIBERS_MAX      100000u    /* maximum number of watches on one client stream */
#define SUBSCRIBER_QUEUE_MAX (2u << 20) /* maximum bytes of events queued on a client stream */

struct watch_upstream {
    struct keyed name; /* keyed by the caller's identity */
    struct grpcproxy *proxy;
    struct upstream_stream stream;
    struct pb_response_header header; /* the most recent response header */
    struct list watch_streams;
    struct list released; /* client streams whose create request was just answered */
    struct list asking;   /* client streams covered by the pending progress request */
    struct list waiting;  /* client streams that need the next progress request */
    struct list broadcasts;
    struct list pending; /* watches on the cluster whose create request is unanswered, in order */
    struct map by_id;
    struct map current; /* caught-up watches on the cluster, keyed by what they watch */
    /* the shared watch whose client watches are being iterated over */
    struct watch_broadcast *serving;
    struct timer progress;
    struct timer linger;
};

/* A client's watch stream. */
struct watch_stream {
    struct watch_upstream *upstream;
    struct rpc_call *call;
    struct list link;
    struct list released;
    struct list progress;
    struct list subscribers;
    struct list parked; /* watches that are paused until the client reads */
    struct map by_id;
    int64_t next_id;
};

struct subscriber {
    struct watch_stream *watch_stream;
    /* the shared watch on the cluster; NULL if this client watch is paused or canceled */
    struct watch_broadcast *broadcast;
    struct list link; /* node in the shared watch's list, or in watch_stream.parked */
    struct list sibling;
    struct map_node node;
    struct buf what; /* A WatchCreateRequest with only the fields that determine the events. */
    int64_t id;
    int64_t start; /* the start revision that the client requested */
    int64_t next;  /* all events before this revision have been sent */
    /* Revision of the last progress notification on the stream since this watch's last event. The
     * client would resume from there. */
    int64_t progress_sent;
    size_t charged;
    bool created;
    bool over; /* canceled by the cluster; the watch ID stays in use */
    bool progress_notify;
    bool fragment;
};

/* ---- watch_broadcast.c ---- */

/* Attach a client stream to the upstream watch stream of its caller. */
void watch_upstream_join(struct grpcproxy *p, struct watch_stream *a);
void watch_upstream_leave(struct watch_stream *a);
void watch_upstream_request_progress(struct watch_stream *a);
void watch_upstreams_fini(struct grpcproxy *p);
void broadcast_subscribe(struct subscriber *s);
/* Detach the client watch s from its shared watch on the cluster, if any. */
void broadcast_unsubscribe(struct subscriber *s);
bool broadcast_is_current(const struct watch_broadcast *f);

/* ---- watch.c: called by broadcasts. Each function may unsubscribe only s. ---- */

/* The events of one response from the cluster, encoded for clients. */
struct batch {
    const struct pb_watch_response *response;
    struct slice header; /* the response header, encoded as a protobuf field */
    struct blob *events;
};

/* Return the first revision whose events the client may not have yet. */
int64_t subscriber_needs(const struct subscriber *s);
void subscriber_created(struct subscriber *s, const struct pb_watch_response *r);
void subscriber_events(struct subscriber *s, const struct batch *b);
void subscriber_progress(struct subscriber *s, const struct pb_watch_response *r);
void subscriber_canceled(struct subscriber *s, const struct pb_watch_response *r);
/* Notify the client that the proxy has received all events up to the header's revision. Returns
 * false if the notification must be repeated later. */
bool watch_stream_progress(struct watch_stream *a, struct pb_response_header *header);
/* End the client's watch stream and all watches on it. */
void watch_stream_fail(struct watch_stream *a, const struct client_status *status);

#endif
