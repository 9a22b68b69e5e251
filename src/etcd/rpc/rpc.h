/* rpc - the server side of gRPC calls, JSON calls and plain HTTP routes, on top of src/net/http.
 *
 * A request with content-type application/grpc is a call of "/service/method". A request below /v3/
 * is a call in JSON. Every other request is looked up among the routes.
 *
 * The message of a unary call is collected (up to a size limit) and passed to the method, which
 * answers exactly once, immediately or later, with rpc_reply, rpc_reply_source or rpc_fail. If the
 * client disconnects or its deadline passes, the call stays valid: the method still answers it,
 * which then only frees it. A method may therefore wait for consensus without checking for the
 * client.
 *
 * A method with struct rpc_stream_ops may receive several messages and send several (rpc_send, then
 * rpc_end or rpc_fail). It is notified when the client disconnects, which ends the call.
 *
 * A method does not know which transport its call uses (etcd/rpc/transport.h): gRPC, JSON, or a
 * call from within this process.
 *
 * Status codes and error texts match etcd's exactly, because clients look up the whole text.
 * Further explanation goes into the trailer `moat-explain`. The wire format is specified in gRPC's
 * "HTTP2" protocol document. */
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

/* Size of the gRPC frame header before each message: a flag and a big-endian length. */
#define RPC_FRAME_LEN 5
/* Bytes by which a gRPC message may exceed --max-request-bytes, as in etcd. */
#define RPC_MESSAGE_OVERHEAD (512u << 10)
#define RPC_CALL_ARENA       512 /* Size of the first arena block, which is embedded in the call. */
/* While more than this many response bytes are queued, no further message from the client is
 * delivered. */
#define RPC_QUEUED_MAX (256u << 10)
/* A streaming method resumes sending when the queued response bytes fall to this number. */
#define RPC_QUEUED_LOW (32u << 10)

struct rpc_server;
struct rpc_transport_ops;
struct rpc_dispatch_ops;
struct rpc_gate;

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
    /* Memory for decoding. It is freed when the call ends, or after each message if the method
     * receives a stream. */
    struct arena arena;
    /* The metadata "token", or "authorization" without "Bearer "; p is NULL if there is neither.
     * Valid for the lifetime of the call. */
    struct slice token;
    /* The common name of the client certificate; empty if it names no user. Valid for the lifetime
     * of the call. */
    struct slice name;
    /* The name in the connection's certificate, also if a request header keeps it from being the
     * caller's. Use it only to restrict a call. Valid for the lifetime of the call. */
    struct slice holder;
    bool needs_leader; /* metadata "hasleader: true" (clientv3's WithRequireLeader) */
    bool json;         /* the call came through the JSON gateway */
    void *user;        /* for use by a streaming method; initially NULL */
    /* For use by the server's gate (etcd/rpc/gate.h). */
    struct rpc_gated {
        struct http_conn *conn;     /* NULL if there is none; invalid once the client is gone */
        struct http_stream *stream; /* NULL if there is none; invalid once the client is gone */
        /* If set, the memory of the call and of its unread responses is added to *account. */
        uint64_t *account;
        size_t reserved; /* response bytes charged in advance, before the response exists */
        bool internal;   /* the server makes the call to itself */
        uint64_t sent;   /* bytes of response messages so far */
        void *owner;     /* the gate's own data; initially NULL */
        void *ticket;    /* the gate's data while it holds the call; initially NULL */
    } gated;
    struct call_inner { /* private to etcd/rpc */
        const struct rpc_transport_ops *ops;
        void *transport;
        uint64_t origin;
        struct slice peer;
        struct list link;          /* entry in rpc_server.streams */
        struct list inbox;         /* messages that the method has not consumed yet */
        struct buf message;        /* the message that the method is processing */
        struct buf names;          /* owns token and peer in a streaming call */
        struct rpc_source *source; /* produces the rest of a large response */
        uint64_t left;             /* bytes that source has yet to produce */
        size_t queued;             /* response bytes that the client has not read */
        size_t unread;             /* bytes in the inbox, plus RPC_MESSAGE_COST for each message */
        size_t ahead;              /* current limit on the queued bytes of a large response */
        size_t charged;            /* bytes counted against the memory budget */
        uint64_t begun_ns;         /* start time, for measuring the call's duration */
        unsigned busy; /* number of functions on the call stack that are using this RPC call */
        enum rpc_input input;
        enum rpc_client_state client;
        bool leader;   /* end the stream if the cluster has no leader for too long */
        bool served;   /* the call has been passed to its method */
        bool finished; /* the method has finished with the call */
        bool held;     /* rpc_hold has paused the delivery of the client's messages */
        bool deferred; /* the first message in the inbox is waiting (rpc_options.defers, .gate) */
        bool high;     /* run the `drained` callback when `queued` falls to RPC_QUEUED_LOW */
    } in;
    uint8_t arena_first[RPC_CALL_ARENA];
};

/* Callbacks of a streaming method, in addition to or instead of rpc_method.serve. All callbacks
 * except `closed` may be NULL. */
struct rpc_stream_ops {
    /* Called when the call starts, before any message; it may fail the call. Used only if the
     * method has no serve function. */
    void (*open)(void *arg, struct rpc_call *call);
    /* Called for each message, which is valid only during the callback. Used only if the method has
     * no serve function. */
    void (*message)(void *arg, struct rpc_call *call, struct slice message);
    /* Called when the client has finished sending but still receives. Used only if the method has
     * no serve function. */
    void (*half_close)(void *arg, struct rpc_call *call);
    /* Called when the bytes queued for the client have fallen to RPC_QUEUED_LOW. */
    void (*drained)(void *arg, struct rpc_call *call);
    /* Called when the client has disconnected, its deadline has passed, or it has sent a malformed
     * message. The call is over and must not be used again. Not called after rpc_end or
     * rpc_fail. */
    void (*closed)(void *arg, struct rpc_call *call);
    bool urgent; /* Send this stream's data before that of other streams (HTTP_CLASS_URGENT). */
    /* The messages are parts of one result, so after an error the HTTP body of a JSON call is
     * aborted. */
    bool parts;
    /* The method sends one response. The `closed` callback runs if the client disconnects before
     * that response. */
    bool unary;
};

struct rpc_method {
    const struct wire_method *spec; /* the method's path, message types and other properties */
    /* Called when the request message has arrived. It must answer the call once, immediately or
     * later. NULL if the client sends a stream of messages; `stream` then handles them. */
    void (*serve)(void *arg, struct rpc_call *call, struct slice message);
    const struct rpc_stream_ops *stream; /* may be NULL if the method sends one response */
};

/* Return true for a streaming method in gRPC's sense: one with several messages in at least one
 * direction. */
static inline bool rpc_method_streams(const struct rpc_method *m)
{
    return m->stream && !m->stream->unary;
}

/* rpc_body_begin starts a response body by reserving RPC_FRAME_LEN bytes for the frame header.
 * rpc_reply sends such a body as the call's response, takes its memory and leaves it empty. Do not
 * use the call afterwards. */
void rpc_body_begin(struct buf *body);
void rpc_reply(struct rpc_call *call, struct buf *body);

/* A producer of a large response, which is generated as the client reads it. */
struct rpc_source;
struct rpc_source_ops {
    /* Append about max bytes. Returns RC_OK if more follows, RC_END after the last bytes, and
     * RC_AGAIN if nothing is available until rpc_source_resume. Any other code aborts the
     * response. */
    enum rc (*pull)(struct rpc_source *src, struct buf *out, size_t max);
    /* Called once, when the source is no longer needed. */
    void (*release)(struct rpc_source *src);
    /* Called when the client has read some data. May be NULL. */
    void (*taken)(struct rpc_source *src);
};
struct rpc_source {
    const struct rpc_source_ops *ops;
    struct rpc_call *call; /* the call that the source answers, for rpc_source_resume */
};
/* Answer with a message of len bytes that src produces, without the frame header. Takes ownership
 * of src. The method must not use the call afterwards. */
void rpc_reply_source(struct rpc_call *call, struct rpc_source *src, uint64_t len);
void rpc_source_resume(struct rpc_source *src);
/* Abort the response, so that the client sees that it is incomplete. */
void rpc_source_break(struct rpc_source *src);

/* End the call with an error. explain is an optional human-readable explanation, which programs
 * must not parse. */
void rpc_fail(struct rpc_call *call, enum grpc_code code, const char *text, const char *explain);
void rpc_fail_etcd(struct rpc_call *call, enum etcd_error error, const char *explain);
/* Like rpc_fail_etcd, but a JSON call gets a reset instead of a response, which in HTTP/1 closes
 * the connection. */
void rpc_fail_or_reset(struct rpc_call *call, enum etcd_error error, const char *explain);
/* Send the error now but keep the call. The method must still finish the call with rpc_reply or
 * rpc_fail, which then only frees it. Use it for requests that time out but cannot be cancelled. */
void rpc_fail_early(struct rpc_call *call, enum etcd_error error, const char *explain);
/* Free the request message early. The method must no longer use the message or anything decoded
 * from it. */
void rpc_message_done(struct rpc_call *call);
/* Return a number for fair scheduling. It identifies the call's connection, unless the gate has
 * replaced it (etcd/rpc/gate.h). */
uint64_t rpc_call_origin(const struct rpc_call *call);
/* Return the client's address for display, such as "127.0.0.1:54321". It may be empty once the
 * client is gone. */
struct slice rpc_call_peer(const struct rpc_call *call);
/* Return true if the client has already been answered or has disconnected. */
bool rpc_gone(const struct rpc_call *call);

/* ---- Streaming methods ---- */

/* Send one message of a stream; prepare the body with rpc_body_begin. Messages are queued without
 * limit until the client reads them, so check rpc_queued. */
void rpc_send(struct rpc_call *call, struct buf *body);
/* Send one message that consists of two parts: head is copied, and tail is shared by adding a
 * reference. Neither part includes a frame header. */
void rpc_send_shared(struct rpc_call *call, struct slice head, struct blob *tail);
/* Return the number of response bytes that the client has not read yet, as last reported by the
 * transport. */
size_t rpc_queued(const struct rpc_call *call);
/* End the stream with status OK; use rpc_fail for any other status. Do not use the call
 * afterwards. */
void rpc_end(struct rpc_call *call);
/* rpc_hold stops the delivery of the client's messages until rpc_unhold. rpc_unhold may deliver
 * waiting messages immediately; if it is called from one of the call's callbacks, they are
 * delivered when that callback returns. */
void rpc_hold(struct rpc_call *call);
void rpc_unhold(struct rpc_call *call);

/* ---- Plain HTTP ---- */

/* A request to a plain HTTP route. It is valid until its response is complete. The route may answer
 * immediately or later, in one piece (rpc_http_answer) or in parts (rpc_http_begin). */
struct rpc_http_request {
    struct slice method;
    struct slice path;               /* unescaped, without the query */
    struct slice query;              /* as sent, without the '?'; may be empty */
    struct slice body;               /* empty unless the route accepts a body */
    struct form form;                /* the pairs of a form in the body, then those of the query */
    const struct http_request *head; /* for http_request_header */
    const struct http_peer *peer;
    uint64_t origin; /* identifies the connection, for fair scheduling */
    /* Only for a route with `classic` set: the body exceeded body_max and was discarded. */
    bool too_large;
    /* The request comes from a web page whose Origin may not make changes (CVE-2018-1098). */
    bool foreign;
    void *user; /* for use by the route; initially NULL */
};

#define RPC_HTTP_HEADERS_MAX 8u

struct rpc_http_reply {
    unsigned status; /* HTTP status; 0 means 200 */
    bool nosniff;    /* add x-content-type-options: nosniff; errors always have it */
    bool refused;    /* omit the CORS headers, as etcd does when it denies access */
    const char *content_type;
    const char *extra_name; /* lower-case name of one additional header, or NULL */
    char extra_value[32];
    /* Further headers, at most RPC_HTTP_HEADERS_MAX. The caller keeps ownership. */
    const struct http_header *headers;
    size_t header_count;
    bool verbatim; /* Never compress the body, and do not add nosniff to errors automatically. */
    struct buf body;
};

struct rpc_route {
    /* Such as "/version". A path that ends with '/' also matches everything below it. */
    const char *path;
    void (*serve)(void *arg, struct rpc_http_request *req);
    /* Allowed methods in the format of the Allow header, such as "GET, PUT"; NULL allows any. */
    const char *methods;
    size_t body_max; /* maximum body size in bytes; 0 means that the body is ignored */
    /* Called if the client disconnects before the response is complete; the request is invalid
     * afterwards. May be NULL if serve always answers immediately. */
    void (*closed)(void *arg, struct rpc_http_request *req);
    /* Called when the client has read some of the response and at most RPC_QUEUED_LOW bytes are
     * queued. May be NULL. */
    void (*drained)(void *arg, struct rpc_http_request *req);
    /* Behave like etcd 3.4: the path is cleaned after it has been unescaped, and redirects use
     * status 301. The route itself must parse the form and reject a body that is too large. */
    bool classic;
};

/* Send the complete response, taking ownership of its body. */
void rpc_http_answer(struct rpc_http_request *req, struct rpc_http_reply *reply);
/* Send a response in parts: rpc_http_begin sends the headers and the reply's body, if any, as the
 * first part; rpc_http_send sends further parts; rpc_http_end completes the response. */
void rpc_http_begin(struct rpc_http_request *req, struct rpc_http_reply *reply);
void rpc_http_send(struct rpc_http_request *req, struct slice part);
void rpc_http_end(struct rpc_http_request *req);
void rpc_http_break(struct rpc_http_request *req); /* Abort the response, so that the client sees
                                                      that it is incomplete. */
/* Return the number of response bytes that the client has not read. */
size_t rpc_http_queued(struct rpc_http_request *req);

/* ---- The server ---- */

/* The origins and hosts that may use plain HTTP and the JSON gateway (etcd's --cors and
 * --host-whitelist). An empty list, or a list that contains "*", allows all. The strings must
 * outlive the server. */
struct rpc_access {
    bool cors; /* add CORS headers to each response */
    const char *const *origins;
    size_t origin_count;
    const char *const *hosts;
    size_t host_count;
    /* Certificate names of the proxies that may make requests on behalf of other users
     * (--trusted-proxy), in gRPC as well. An empty list trusts no proxy, and "*" has no special
     * meaning. */
    const char *const *proxies;
    size_t proxy_count;
    /* Accept a JSON call even if its client certificate names a user, and ignore that name. etcd
     * rejects such calls. */
    bool json_with_names;
    /* A JSON call without a token runs as the user that its certificate names, unless a browser
     * has sent it (--grpc-gateway-cert-auth). */
    bool json_as_name;
};

/* Return true if the request comes from a trusted proxy (rpc_access.proxies). */
bool rpc_http_trusts(struct rpc_http_request *req);
/* Return the user that the client's certificate names, also if the client is behind a trusted
 * proxy. The result is empty if there is no such user, and is valid as long as the request. */
struct slice rpc_http_user(struct rpc_http_request *req);

struct rpc_options {
    struct env *env;
    const struct rpc_method *methods; /* sorted by path */
    size_t method_count;
    const struct rpc_route *routes;
    size_t route_count;
    bool json;    /* Serve the JSON gateway below /v3/ and /v3beta/. */
    bool v3alpha; /* also serve it below /v3alpha/, as etcd 3.2 does */
    struct rpc_access access;
    void *arg;       /* first argument of the methods, and of the callbacks below */
    void *route_arg; /* first argument of the routes' callbacks; NULL means arg */
    /* Return true if authentication is enabled. JSON calls whose client certificate names a user
     * are then rejected, because that name would be ignored. NULL means that authentication is
     * never enabled. */
    bool (*has_users)(void *arg);
    /* Return true if the message must wait before it is passed to the `admit` callback. Each
     * rpc_retry_deferred asks again, with the time waited so far. If NULL, no message waits. */
    bool (*defers)(void *arg, struct rpc_call *call, struct slice message, uint64_t waited_ns);
    /* Decides when a message that is not deferred may pass (etcd/rpc/gate.h). May be NULL, and must
     * be NULL if `dispatch` is set. */
    struct rpc_gate *gate;
    /* Called before a method receives a message. To reject the call, fail it and return false. If
     * NULL, every call is admitted. */
    bool (*admit)(void *arg, struct rpc_call *call, struct slice message);
    /* Return a human-readable reason why calls cannot finish now, or NULL if none is known. If
     * there is a reason, a call fails with that reason shortly before its deadline, while the
     * client is still listening. The callback may be NULL. */
    const char *(*stalled)(void *arg);
    size_t message_max;         /* maximum size of a request message in bytes; 0 means 2 MiB */
    struct http_budget *budget; /* may be NULL */
    /* Called for a unary call that took longer than slow_ns. May be NULL. */
    void (*slow)(void *arg, const struct rpc_call *call, uint64_t took_ns);
    uint64_t slow_ns;
    bool method_seconds; /* record the duration of each method (--metrics=extensive) */
    /* If set, calls are dispatched to these functions instead of this server's own methods. */
    const struct rpc_dispatch_ops *dispatch;
    void *dispatch_arg; /* first argument of dispatch->open */
};

struct rpc_server *rpc_server_new(const struct rpc_options *opt);
void rpc_server_free(struct rpc_server *s); /* no call may be open */
/* The protocols that a listener serves: all, only gRPC, or all except gRPC. */
enum rpc_protocols {
    RPC_PROTOCOLS_ALL,
    RPC_PROTOCOLS_GRPC,
    RPC_PROTOCOLS_HTTP,
    RPC_PROTOCOLS_COUNT
};
/* Call once per iteration of the event loop, before responses are sent. It reports what clients
 * have read in the last iteration, so that large responses continue. */
void rpc_server_turn(struct rpc_server *s);
struct http_handler *rpc_server_handler(struct rpc_server *s, enum rpc_protocols protocols);
/* Try again to deliver each deferred message, oldest first. */
void rpc_retry_deferred(struct rpc_server *s);
/* At shutdown, send this error to the calls that may wait indefinitely, so that their clients can
 * distinguish the shutdown from a broken connection. A call that is producing its single response
 * still completes, and so do the streams with the callbacks `spared`, which may be NULL. */
void rpc_end_streams(struct rpc_server *s, enum etcd_error error,
                     const struct rpc_stream_ops *spared);
/* End all streams that require a leader. Call it when the cluster has had no leader for too
 * long. */
void rpc_refuse_leaderless(struct rpc_server *s, enum grpc_code code, const char *text,
                           const char *explain);

size_t rpc_server_calls(const struct rpc_server *s); /* number of open calls */
/* Return the number of open calls of the method at path. */
size_t rpc_server_calls_of(const struct rpc_server *s, struct slice path);
/* Append the counters of each method, such as grpc_server_started_total, in the Prometheus text
 * format. */
void rpc_server_metrics(const struct rpc_server *s, struct buf *out);

#endif
