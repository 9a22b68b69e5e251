/* inner - the definitions that the files of switch/transport share. Private to this folder. */
#ifndef MOAT_SWITCH_TRANSPORT_INNER_H
#define MOAT_SWITCH_TRANSPORT_INNER_H

#include "core/base/backoff.h"
#include "db/member/peer_stats.h"
#include "net/fetch/pool.h"
#include "switch/transport/decoder.h"
#include "switch/transport/rafthttp.h"

#define RAFTHTTP_SILENT_MS 5000u        /* without a byte of a stream or response, as in etcd */
#define RAFTHTTP_BODY_MS   30000u       /* without a byte of a request's body */
#define RAFTHTTP_QUEUE_MAX (64u << 20)  /* bytes waiting for a peer; more messages are dropped */
#define RAFTHTTP_BUDGET    (256u << 20) /* bytes of all incoming requests */
#define RAFTHTTP_PEERS_MAX 128u         /* members, and senders that are not in the member list */

#define HEADER_CLUSTER "x-etcd-cluster-id"
#define HEADER_MOAT    "x-moat-switch" /* identifies moat */
#define TYPE_PROTOBUF  "application/protobuf"
#define PATH_MESSAGE   "/raft/stream/message/"
#define PATH_MSGAPP    "/raft/stream/msgapp/"
#define ID_TEXT_SIZE   17

/* An outgoing request (call.c). Set the first two fields; the struct may be used repeatedly. */
struct call {
    /* Called last, and never from within call_send. `failure` is NULL if the response is complete.
     */
    void (*done)(struct call *c, const char *failure, struct slice response);
    /* If set, receives the body of a response with status 200, beginning with an empty piece. */
    void (*on_piece)(struct call *c, struct slice piece);
    struct buf body; /* of the request; emptied when the call ends */
    struct buf response;
    unsigned status;
    bool timed_out;
    bool from_cluster; /* the response has the ID of this cluster */
    bool from_moat;
    struct peer *peer;
    uint32_t silent_ms; /* 0 means RAFTHTTP_SILENT_MS */
    struct timer timer;
    size_t attempt; /* the peer's, when the call began */
    struct fetch_pool_call fetch;
    struct arena arena; /* for the headers */
    struct list link;   /* in peer.calls */
};

/* An incoming request (routes.c). */
struct request {
    struct rafthttp *transport; /* NULL once the transport has finished with the request */
    const struct route *route;
    struct http_handler *fallback; /* set if there is no route */
    struct http_stream *stream;
    uint64_t from;
    bool from_moat;
    struct buf body;
    struct timer timer;
    struct list link;
    void *ctx; /* of the route or the fallback */
    /* If set, called when the request is answered, or ends in any other way. */
    void (*release)(struct request *r);
};

enum stream_kind { STREAM_MESSAGE, STREAM_MSGAPP, STREAM_KINDS };

struct peer {
    struct rafthttp *transport;
    uint64_t id;
    uint64_t forget_ns; /* when to free the peer; 0 while it is in the member list */
    char *urls;
    size_t attempt; /* selects the URL; each failure increases it */
    struct fetch_pool *pool;
    struct list calls;
    struct peer_stats *stats;
    bool connected;
    bool reached;       /* it has acknowledged the last takeover message, at its current URLs */
    bool runs_moat;     /* when it was last connected */
    bool sent_too_much; /* a message above RAFTHTTP_MESSAGE_MAX has been logged */
    char logged[ERR_TEXT_MAX]; /* the last failure in the log */
    struct reader {
        struct call call;
        struct decoder decoder;
        struct timer retry;
        struct backoff backoff;
        bool open;
    } readers[STREAM_KINDS];
    struct writer *writers[STREAM_KINDS];
    struct buf queue;     /* Raft messages that no connection has taken, each after its length */
    struct buf takeovers; /* takeover messages, in the same form */
    struct call post, takeover;
    struct list asks; /* lease requests that wait for a connection */
    size_t asking;    /* lease requests in progress */
};

struct rafthttp {
    struct rafthttp_options opt;
    struct env *env;
    struct state *state;
    uint64_t self;
    char self_text[ID_TEXT_SIZE], cluster_text[ID_TEXT_SIZE];
    unsigned minor;
    char version[16]; /* the cluster's, because a higher one could raise it */
    char *urls;       /* of this member; NULL until the member list has them */
    struct peer *peers[RAFTHTTP_PEERS_MAX];
    size_t n;
    uint64_t seen; /* members.changes */
    bool retired;  /* Raft messages and leases no longer use this transport */
    struct timer tick;
    struct list requests;
    struct list failed_asks;
    struct timer ask_again;
    struct download *download; /* the snapshot that is being received, or NULL */
    struct comparison *comparison;
    struct peer_stats_table stats;
};

/* rafthttp.c */
/* Remember for a while how to answer a sender that is not in the member list. */
void peer_note_stranger(struct rafthttp *t, uint64_t id, struct slice urls);

/* call.c */
void call_send(struct call *c, struct peer *p, const char *method, const char *path);
bool call_is_active(const struct call *c);
/* End an active call, and call its `done`. */
void call_end(struct call *c, const char *failure);
/* Close the idle connections, and use the peer's next URL from now on. */
void call_next_url(struct peer *p);

/* streams.c */
/* Pass a message to the engine. Returns false if member `from` may not send it. */
bool peer_deliver(struct rafthttp *t, uint64_t from, const struct raftpb_message *m);
void streams_connect(struct peer *p); /* opens the missing streams from the peer now */
void streams_stop_reading(struct peer *p);
void streams_stop_writing(struct peer *p);
void streams_beat(struct peer *p);
/* Send the queue on the stream. Returns false if the peer has not opened that stream. */
bool streams_wake(struct peer *p);
bool streams_are_flushed(const struct peer *p);
void streams_serve(struct request *r, struct peer *p, enum stream_kind kind);

/* post.c */
void post_waiting(struct peer *p); /* sends whatever can be sent now */

/* request.c */
void request_begin_answer(struct request *r, unsigned status, const char *type);
void request_answer(struct request *r, unsigned status, const char *type, struct slice body);
void request_refuse(struct request *r, unsigned status, const char *why);
void request_abort(struct request *r); /* closes the connection */
void request_release(struct request *r);

/* leases.c */
void leases_serve_renewal(struct request *r);
void leases_serve_time_left(struct request *r);
void leases_answer_failed(struct timer *ask_again);

/* download.c */
void download_feed(struct request *r, struct slice piece);
void download_end(struct request *r);
/* Wait for an aborted download, and remove a file that a crash has left. */
void download_clean_up(struct rafthttp *t);

/* comparison.c */
struct comparison *comparison_new(struct rafthttp *t);
void comparison_free(struct comparison *c); /* after the peers */

static inline struct peer *peer_find(const struct rafthttp *t, uint64_t id)
{
    for (size_t i = 0; i < t->n; i++)
        if (t->peers[i]->id == id)
            return t->peers[i];
    return NULL;
}

static inline void start_timer_ms(struct rafthttp *t, struct timer *timer, uint64_t ms)
{
    env_after(t->env, timer, ms * NS_PER_MS);
}

/* The engine may take over in the middle of an event loop iteration. */
static inline bool uses_etcd_protocol(const struct rafthttp *t)
{
    return !t->retired && switch_phase(t->opt.engine) == SWITCH_ETCD_PROTOCOL;
}

static inline bool has_trusted_data(const struct rafthttp *t)
{
    struct switch_status status;
    return uses_etcd_protocol(t) && switch_status(t->opt.member, &status) && !*status.suspension;
}

#endif
