/* call - one request to the v2 API, created by server/v2/gate.h, and its response.
 *
 * A call is answered exactly once, immediately or later, and answering frees it. The call stays
 * valid after its client has disconnected, so a handler may wait for consensus or for a worker and
 * then answer without checking for the client. Statuses, headers and bodies match etcd 3.4. */
#ifndef MOAT_SERVER_V2_CALL_H
#define MOAT_SERVER_V2_CALL_H

#include "server/v2/api.h"
#include "server/v2/login.h"
#include "server/v3/inner.h"

/* Maximum size of a request body, the same as etcd's limit for a form. */
#define V2_CALL_BODY_MAX (10u << 20)
#define V2_CALL_ARENA    768 /* Size of the first arena block, which is embedded in the call. */

enum v2_call_method { V2_CALL_HEAD, V2_CALL_GET, V2_CALL_PUT, V2_CALL_POST, V2_CALL_DELETE };

struct v2_call {
    struct v2_api *v2;
    struct api *api; /* the same as v2->api */
    /* The HTTP request: headers, body and peer. NULL once the client has disconnected; pointers
     * into the request are then invalid. */
    struct rpc_http_request *http;
    const struct v2_route *route; /* private to gate.c */
    struct v2_who who;
    enum v2_call_method method;
    /* The unescaped path after the route's prefix: empty, or starting with "/". Valid for the
     * lifetime of the call. */
    struct slice path;
    uint64_t origin;    /* identifies the client connection, for member_request */
    struct arena arena; /* freed with the call */
    unsigned returns;   /* number of retries through v2_gate_retry */
    void *earlier; /* The handler's state from the previous attempt; NULL in the first attempt. */
    void *user;    /* For use by the handler. `user`, `closed` and `drained` are initially NULL. */
    /* Called when the client disconnects. The handler must still end the call. */
    void (*closed)(struct v2_call *call);
    /* Called when the client has read most of the queued response data (rpc_route.drained). */
    void (*drained)(struct v2_call *call);
    uint8_t arena_first[V2_CALL_ARENA];
};

struct v2_reply {
    unsigned status;  /* HTTP status; 0 means 200 */
    const char *type; /* content type of the body; NULL means JSON */
    bool cluster;     /* send X-Etcd-Cluster-Id */
    bool indexed;     /* send X-Etcd-Index with the value of `index` */
    bool raft;        /* send X-Raft-Index and X-Raft-Term */
    uint64_t index;
    /* Consumed when the reply is sent. An empty body gets a content type only if `type` is set. */
    struct buf body;
};

struct v2_call *v2_call_new(struct v2_api *v2, struct rpc_http_request *http);

/* Send the response now but keep the call, which then behaves as if its client had disconnected.
 * Use it for a request that has timed out but cannot be cancelled. */
void v2_call_answer_early(struct v2_call *call, struct v2_reply *reply);

/* ---- Functions that answer and free the call ---- */

void v2_call_answer(struct v2_call *call, struct v2_reply *reply);
/* End the call with an error of the form {"message":...}, which all endpoints except /v2/keys use.
 * explain is an optional human-readable explanation. If cluster is true, X-Etcd-Cluster-Id is
 * sent. */
void v2_call_refuse(struct v2_call *call, unsigned status, const char *message, const char *explain,
                    bool cluster);
/* End the call with one line of plain text, as Go's http.Error does. allow is the value of the
 * Allow header for status 405, and NULL otherwise. */
void v2_call_refuse_text(struct v2_call *call, unsigned status, const char *text,
                         const char *allow);

/* ---- Responses in several parts; the client must still be connected ---- */

/* Send the response headers, and reply->body as the first part. Send further parts with
 * rpc_http_send. */
void v2_call_begin(struct v2_call *call, struct v2_reply *reply);
/* End and free the call. If complete is false, the response is aborted so that the client
 * notices. */
void v2_call_end(struct v2_call *call, bool complete);

#endif
