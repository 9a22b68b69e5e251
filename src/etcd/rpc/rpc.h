/* rpc - gRPC calls and plain HTTP routes on the server side of src/net/http.
 *
 * A request with content-type application/grpc is a call of "/service/method", one below /v3/ is a
 * call in JSON, and every other is looked up among the routes. A unary call's message is gathered
 * (to a limit), handed to the method, and answered exactly once: rpc_reply, rpc_reply_source or
 * rpc_fail, at once or later. When the client goes away or its deadline passes, the call stays: the
 * method still answers it, which then only frees it. So a method may wait for consensus without
 * checking whether the client is still there.
 *
 * A method with struct rpc_stream_ops may send several messages (rpc_send …, then rpc_end or
 * rpc_fail), and take several. It is told when the client has gone, which ends its call.
 *
 * A method does not see which transport its call uses (etcd/rpc/transport.h): gRPC, JSON, or a call
 * from within this process.
 *
 * Status codes and texts are etcd's to the letter, as clients look the whole text up; what explains
 * them goes into the trailer `moat-explain`. gRPC: its "HTTP2" protocol document. */
#ifndef MOAT_ETCD_RPC_RPC_H
#define MOAT_ETCD_RPC_RPC_H

#include "core/base/arena.h"
#include "core/base/blob.h"
#include "core/base/list.h"
#include "core/env/env.h"
#include "etcd/rpc/form.h"
#include "net/http/http.h"
#include "wire/method.h"
#include "wire/status.h"

#define RPC_FRAME_LEN 5 /* bytes before a message: flag, big-endian length */
/* What etcd's gRPC limit allows beyond --max-request-bytes */
#define RPC_MESSAGE_OVERHEAD (512u << 10)
#define RPC_CALL_ARENA       512 /* bytes of a call's first arena block, inside the call */
/* Bytes of answers waiting, beyond which no message of the client is taken */
#define RPC_QUEUED_MAX (256u << 10)
#define RPC_QUEUED_LOW (32u << 10) /* … and below which a streaming method goes on producing */

struct rpc_server;
struct rpc_transport_ops;
struct rpc_dispatch_ops;

/* How much of a request stream has arrived. */
enum rpc_input {
    RPC_INPUT_OPEN,        /* the client may send more */
    RPC_INPUT_ENDED,       /* the client has finished sending; the method has not been notified */
    RPC_INPUT_END_REPORTED /* the end of the input has been passed on towards the method */
};

/* The state of a call as its client sees it. */
enum rpc_client_state {
    RPC_CLIENT_WAITING,  /* the client has no final response yet */
    RPC_CLIENT_ANSWERED, /* the final response or error has been started */
    RPC_CLIENT_CLOSED    /* the transport has closed the call, with or without a response */
};

struct rpc_call {
    struct rpc_server *server;
    const struct rpc_method *method;
    /* Memory for decoding. Freed when the call has ended; of a method that takes several messages,
     * after each of them. */
    struct arena arena;
    struct slice token; /* metadata "token", or "authorization" without "Bearer "; p NULL: none. As
                           long as the call */
    struct slice name;  /* the common name of the client's certificate; empty: it names nobody. As
                           long as the call */
    bool needs_leader;  /* metadata "hasleader: true" (clientv3's WithRequireLeader) */
    void *user;         /* a streaming method's own; NULL at first */
    struct call_inner { /* rpc's own */
        const struct rpc_transport_ops *ops;
        void *transport;
        uint64_t origin;
        struct slice peer;
        struct rpc_call *next_free;
        struct list link;          /* in the server's streams */
        struct list inbox;         /* messages that its method has not consumed yet */
        struct buf message;        /* the one that the method is working on */
        struct buf names;          /* memory of token and peer, for a call with several messages */
        struct rpc_source *source; /* of the answer's rest, … */
        uint64_t left;             /* … which has so many bytes */
        size_t queued;             /* bytes that the client has not taken */
        size_t unread;             /* bytes in the inbox, with RPC_MESSAGE_COST for each message */
        size_t ahead;              /* bytes of a large answer that may wait for the client now */
        size_t charged;            /* bytes counted in the budget */
        uint64_t begun_ns;         /* with method_seconds */
        unsigned busy;             /* functions further up the stack that use the call */
        enum rpc_input input;
        enum rpc_client_state client;
        bool leader;   /* the stream ends after a long time without a leader */
        bool served;   /* handed to its method */
        bool finished; /* the method is done with it */
        bool held;     /* rpc_hold */
        bool deferred; /* the first message of the inbox waits (rpc_options.defers) */
        bool high;     /* call drained once few bytes wait */
    } in;
    uint8_t arena_first[RPC_CALL_ARENA];
};

/* Callbacks of a streaming method, besides or instead of serve. All but closed may be NULL. */
struct rpc_stream_ops {
    /* The call begins, before any message. May refuse it at once. Without serve only. */
    void (*open)(void *arg, struct rpc_call *call);
    /* The next message, borrowed for the call. Without serve only. */
    void (*message)(void *arg, struct rpc_call *call, struct slice message);
    /* The client sends no more messages, but still receives. Without serve only. */
    void (*half_close)(void *arg, struct rpc_call *call);
    /* The bytes waiting for the client have fallen to RPC_QUEUED_LOW. */
    void (*drained)(void *arg, struct rpc_call *call);
    /* The client is gone, its deadline has passed, or it sent a malformed message: the call is over
     * and must not be used any more. Not called after rpc_end and rpc_fail. */
    void (*closed)(void *arg, struct rpc_call *call);
    bool urgent; /* its bytes are sent before those of others (HTTP_CLASS_URGENT) */
    bool parts;  /* its messages are parts of one result: after an error the HTTP body is cut off,
                    too */
    bool unary;  /* there is one answer; closed is called if the client does not wait for it */
};

struct rpc_method {
    const struct wire_method *spec; /* path, message types and the rest of its description */
    /* The whole message has arrived. Answer the call once, now or later. NULL: the client sends
     * several, see stream. */
    void (*serve)(void *arg, struct rpc_call *call, struct slice message);
    const struct rpc_stream_ops *stream; /* may be NULL where there is one answer */
};

/* What gRPC calls a streaming method: several messages in at least one direction. */
static inline bool rpc_method_streams(const struct rpc_method *m)
{
    return m->stream && !m->stream->unary;
}

/* Answer with a message. A body begins with RPC_FRAME_LEN bytes for the frame (rpc_body_begin); it
 * is taken over and emptied. The call is gone after. */
void rpc_body_begin(struct buf *body);
void rpc_reply(struct rpc_call *call, struct buf *body);

/* Produces a large answer while the client takes it. */
struct rpc_source;
struct rpc_source_ops {
    /* Append about max bytes. RC_OK: there is more; RC_END: that was all; RC_AGAIN: nothing before
     * rpc_source_resume; anything else: there will be no more. */
    enum rc (*pull)(struct rpc_source *src, struct buf *out, size_t max);
    /* The source is no longer needed. Called once. */
    void (*release)(struct rpc_source *src);
    void (*taken)(struct rpc_source *src); /* the client has taken something; may be NULL */
};
struct rpc_source {
    const struct rpc_source_ops *ops;
    struct rpc_call *call; /* whose answer it is, for rpc_source_resume */
};
/* Answer with a message of len bytes from src, which is taken over (without the frame). The method
 * is done with the call. */
void rpc_reply_source(struct rpc_call *call, struct rpc_source *src, uint64_t len);
void rpc_source_resume(struct rpc_source *src);
void rpc_source_break(struct rpc_source *src); /* the client sees that the answer is incomplete */

/* Refuse. explain may be NULL: a sentence for people, not for programs. */
void rpc_fail(struct rpc_call *call, enum grpc_code code, const char *text, const char *explain);
void rpc_fail_etcd(struct rpc_call *call, enum etcd_error error, const char *explain);
/* Send the error now, but keep the call: whoever works on it still finishes it with one of the
 * functions above, which then only frees it. For requests that time out but cannot be cancelled. */
void rpc_fail_early(struct rpc_call *call, enum etcd_error error, const char *explain);
/* The method no longer needs the request's message, nor anything decoded from it. */
void rpc_message_done(struct rpc_call *call);
/* A number for the call's connection, to be fair between connections. */
uint64_t rpc_call_origin(const struct rpc_call *call);
/* The client's address ("127.0.0.1:54321"), for people. Of a call with several messages; else it is
 * empty. */
struct slice rpc_call_peer(const struct rpc_call *call);
/* Has the client its answer, or gone away? */
bool rpc_gone(const struct rpc_call *call);

/* ---- Streaming methods ---- */

/* Send one of several messages; the body is as for rpc_reply. Messages wait without a limit until
 * the client takes them: check rpc_queued. */
void rpc_send(struct rpc_call *call, struct buf *body);
/* A message of two parts: head is copied, tail shared (one more owner). No frame is in either. */
void rpc_send_shared(struct rpc_call *call, struct slice head, struct blob *tail);
/* Bytes that the client has not taken yet, as last reported. */
size_t rpc_queued(const struct rpc_call *call);
/* No further message; status OK. The call is gone after. rpc_fail ends with another status. */
void rpc_end(struct rpc_call *call);
/* Take no further message from the client until rpc_unhold. That may deliver waiting messages at
 * once; within a callback of the call they are delivered when the callback returns. */
void rpc_hold(struct rpc_call *call);
void rpc_unhold(struct rpc_call *call);

/* ---- Plain HTTP ---- */

/* A request to a plain route. It exists until its answer is complete: at once or later, whole
 * (rpc_http_answer) or in parts (rpc_http_begin, …). */
struct rpc_http_request {
    struct slice method;
    struct slice path;               /* without escapes and query */
    struct slice query;              /* as sent, without the '?'; may be empty */
    struct slice body;               /* where the route takes one */
    struct form form;                /* values of a form in the body, then those of the query */
    const struct http_request *head; /* for http_request_header */
    const struct http_peer *peer;
    uint64_t origin; /* a number for its connection, to be fair between connections */
    bool too_large;  /* of a classic route: the body is beyond body_max, and left out */
    bool foreign;    /* a page sent it whose Origin may cause no changes (CVE-2018-1098) */
    void *user;      /* the route's own; NULL at first */
};

#define RPC_HTTP_HEADERS_MAX 8u

struct rpc_http_reply {
    unsigned status; /* 0: 200 */
    bool nosniff;    /* add x-content-type-options: nosniff; errors always have it */
    bool refused;    /* no CORS headers, as etcd has none for who may not ask */
    const char *content_type;
    const char *extra_name; /* one more header, lower case; NULL: none */
    char extra_value[32];
    const struct http_header *headers; /* yet more, at most RPC_HTTP_HEADERS_MAX; they borrow */
    size_t header_count;
    bool verbatim; /* the body is never compressed, and an error has no nosniff of itself */
    struct buf body;
};

struct rpc_route {
    const char *path; /* "/version"; with a '/' at its end: all below it, too */
    void (*serve)(void *arg, struct rpc_http_request *req);
    const char *methods; /* "GET, PUT", as the header Allow has them; NULL: any */
    size_t body_max;     /* bytes; 0: the body is ignored */
    /* The client has gone before the answer was complete, and the request ends here. NULL: serve
     * answers at once. */
    void (*closed)(void *arg, struct rpc_http_request *req);
    /* The client has taken parts, and at most RPC_QUEUED_LOW bytes wait. May be NULL. */
    void (*drained)(void *arg, struct rpc_http_request *req);
    /* As etcd 3.4 serves it: a path is cleaned after its escapes are resolved, and moves with 301.
     * The route itself reads the form, and refuses a body that is too large. */
    bool classic;
};

/* The whole answer; its body is taken over. */
void rpc_http_answer(struct rpc_http_request *req, struct rpc_http_reply *reply);
/* Or in parts: the head, whose body is the first part if there is any, further parts, and the
 * end. */
void rpc_http_begin(struct rpc_http_request *req, struct rpc_http_reply *reply);
void rpc_http_send(struct rpc_http_request *req, struct slice part);
void rpc_http_end(struct rpc_http_request *req);
void rpc_http_break(
    struct rpc_http_request *req); /* the client sees that the answer is incomplete */
size_t rpc_http_queued(struct rpc_http_request *req); /* bytes that the client has not taken */

/* ---- The server ---- */

/* Who may use plain HTTP, JSON included (etcd's --cors and --host-whitelist). An empty list, or one
 * with "*", allows everybody. Strings borrow. */
struct rpc_access {
    bool cors; /* add CORS headers to each answer */
    const char *const *origins;
    size_t origin_count;
    const char *const *hosts;
    size_t host_count;
    /* Users whose word counts on whose behalf they ask (--trusted-proxy), in gRPC, too. An empty
     * list has nobody, and "*" is a name like any other. */
    const char *const *proxies;
    size_t proxy_count;
    /* Serve a JSON call whose certificate names a user, which etcd refuses. The name is ignored. */
    bool json_with_names;
};

/* Is the request from one of these proxies? */
bool rpc_http_trusts(struct rpc_http_request *req);
/* The user that the client's certificate names, also behind such a proxy; empty: nobody. As long as
 * the request. */
struct slice rpc_http_user(struct rpc_http_request *req);

struct rpc_options {
    struct env *env;
    const struct rpc_method *methods; /* sorted by path */
    size_t method_count;
    const struct rpc_route *routes;
    size_t route_count;
    bool json;    /* POST /v3/kv/range with a JSON body is a call, too; also below /v3beta/ … */
    bool v3alpha; /* … and below /v3alpha/, as in etcd 3.2 */
    struct rpc_access access;
    void *arg;       /* first argument of the methods, and of the callbacks below */
    void *route_arg; /* first argument of the routes' callbacks; NULL means arg */
    /* Do callers need a user? Then JSON calls are refused whose certificate names one, as nobody
     * would listen to it. NULL: they do not. */
    bool (*has_users)(void *arg);
    /* Must the message wait before it goes to admit? Asked again in each rpc_retry_deferred, with
     * the time that it has waited. NULL: no message waits. */
    bool (*defers)(void *arg, struct rpc_call *call, struct slice message, uint64_t waited_ns);
    /* Called before a method gets a message. False: the call was refused. NULL: all may pass. */
    bool (*admit)(void *arg, struct rpc_call *call, struct slice message);
    /* Why calls cannot finish now, as a sentence for people. A call whose deadline is near is ended
     * with it while the client still listens. NULL, also as the result: nothing is known. */
    const char *(*stalled)(void *arg);
    size_t message_max;         /* bytes of one request message; 0: 2 MiB */
    struct http_budget *budget; /* may be NULL */
    /* A call with one message each way took longer than slow_ns. May be NULL. */
    void (*slow)(void *arg, const struct rpc_call *call, uint64_t took_ns);
    uint64_t slow_ns;
    bool method_seconds; /* count how long calls take, for each method (--metrics) */
    /* Where calls are dispatched, if not to this server's own methods … */
    const struct rpc_dispatch_ops *dispatch;
    void *dispatch_arg; /* … with this as its arg */
};

struct rpc_server *rpc_server_new(const struct rpc_options *opt);
void rpc_server_free(struct rpc_server *s); /* no call may be open */
/* What a listener serves: everything, gRPC alone, or everything but gRPC. */
enum rpc_protocols {
    RPC_PROTOCOLS_ALL,
    RPC_PROTOCOLS_GRPC,
    RPC_PROTOCOLS_HTTP,
    RPC_PROTOCOLS_COUNT
};
/* Call once per turn of the loop, before answers are sent: reports what clients took in the last
 * turn, so that more of large answers is made. */
void rpc_server_turn(struct rpc_server *s);
struct http_handler *rpc_server_handler(struct rpc_server *s, enum rpc_protocols protocols);
/* Offer each deferred message again, oldest first. */
void rpc_retry_deferred(struct rpc_server *s);
/* End calls that may wait for ever, with an error: at a stop their clients could not tell it from a
 * broken connection. A call that is making its one answer still gives it. */
void rpc_end_streams(struct rpc_server *s, enum etcd_error error);
/* End all streams that need a leader, after there was none for too long. */
void rpc_refuse_leaderless(struct rpc_server *s, enum grpc_code code, const char *text,
                           const char *explain);

size_t rpc_server_calls(const struct rpc_server *s);                       /* open ones */
size_t rpc_server_calls_of(const struct rpc_server *s, struct slice path); /* of one method */
/* Append the counters of each method (grpc_server_started_total …) as text for Prometheus. */
void rpc_server_metrics(const struct rpc_server *s, struct buf *out);

#endif
