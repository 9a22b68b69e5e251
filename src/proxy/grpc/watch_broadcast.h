/* watch_broadcast - watches at the cluster, each of which serves the equal watches of many clients.
 *
 * A *line* is the watch stream of one caller to the cluster, a *feed* a watch on it, and a
 * *subscriber* a client's watch. Each subscriber knows the revision that it needs next, and gets no
 * event below it; a feed begins at or below what all its subscribers need. So nothing is lost or
 * doubled, however subscribers move between feeds.
 *
 * A subscriber begins with a feed of its own: so the cluster judges its rights, and tells the
 * revision of the moment. If it needs the past, the feed is then made again from there. Once a feed
 * is current, it is merged with the current one for the same keys. No feed begins in the future:
 * the cluster would tell no progress on its line until then.
 *
 * A subscriber whose client does not read leaves its feed, and begins again later. When the member
 * changes, each feed is made again, with all its subscribers. */
#ifndef MOAT_PROXY_GRPC_WATCH_BROADCAST_H
#define MOAT_PROXY_GRPC_WATCH_BROADCAST_H

#include "proxy/grpc/inner.h"

/* A feed from the past counts as current after so long a silence. If that is wrong, those who join
 * it only wait with it. */
#define FEED_QUIET_MS    1000u
#define FEED_PROGRESS_MS 100u /* between requests for progress that are not answered */

#define SUBSCRIBERS_MAX      100000u    /* of one stream of a client */
#define SUBSCRIBER_QUEUE_MAX (2u << 20) /* bytes of events that wait in it */

struct line {
    struct keyed name; /* the caller */
    struct grpcproxy *proxy;
    struct leg leg;
    struct pb_response_header header; /* the last one */
    struct list audiences;
    struct list released; /* those whose create was answered just now */
    struct list asking;   /* those for whom progress was requested, … */
    struct list waiting;  /* … and those who have asked since */
    struct list feeds;
    struct list pending; /* feeds whose create is not answered, in order */
    struct map by_id;
    struct map current;   /* by what they watch */
    struct feed *serving; /* its subscribers are being visited */
    struct timer progress;
    struct timer linger;
};

/* A client's watch stream. */
struct audience {
    struct line *line;
    struct rpc_call *call;
    struct list link;
    struct list released;
    struct list progress;
    struct list subscribers;
    struct list parked; /* subscribers that wait for the client to read */
    struct map by_id;
    int64_t next_id;
};

struct subscriber {
    struct audience *audience;
    struct feed *feed; /* NULL: parked, or over */
    struct list link;  /* in the feed, or among the parked */
    struct list sibling;
    struct map_node node;
    struct buf what; /* a WatchCreateRequest with only what decides the events */
    int64_t id;
    int64_t start; /* as asked for */
    int64_t next;  /* it has all events below this revision */
    int64_t told;  /* progress of the stream, since its last event; the client would go on there */
    size_t charged;
    bool created;
    bool over; /* canceled by the cluster; its ID stays in use */
    bool progress_notify;
    bool fragment;
};

/* ---- feed.c ---- */

void line_join(struct grpcproxy *p, struct audience *a); /* that of a->call's caller */
void line_leave(struct audience *a);
void line_ask_progress(struct audience *a);
void lines_fini(struct grpcproxy *p);
void feed_subscribe(struct subscriber *s);
void feed_unsubscribe(struct subscriber *s); /* harmless without a feed */
bool feed_is_current(const struct feed *f);

/* ---- watch.c: what feeds tell. Each may unsubscribe s, but no other. ---- */

/* The events of one response, as clients get them. */
struct batch {
    const struct pb_watch_response *response;
    struct slice header; /* encoded, as a field */
    struct blob *events;
};

void subscriber_created(struct subscriber *s, const struct pb_watch_response *r);
void subscriber_events(struct subscriber *s, const struct batch *b);
void subscriber_progress(struct subscriber *s, const struct pb_watch_response *r);
void subscriber_canceled(struct subscriber *s, const struct pb_watch_response *r);
/* The line has had all events up to the header's revision. False: tell it again later. */
bool audience_progress(struct audience *a, struct pb_response_header *header);
/* End the client's stream, with all its subscribers. */
void audience_fail(struct audience *a, const struct client_status *status);

#endif
