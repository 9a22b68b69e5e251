/* call - a request to the v2 API that has come to the gate (server/v2/gate.h), and its answer.
 *
 * A call is answered exactly once, at once or later, which frees it. It outlives its client: so
 * whoever serves it may wait for consensus or a worker, and answer without looking whether anybody
 * is still there. Statuses, headers and bodies are those of etcd 3.4. */
#ifndef MOAT_SERVER_V2_CALL_H
#define MOAT_SERVER_V2_CALL_H

#include "server/v2/api.h"
#include "server/v2/login.h"
#include "server/v3/inner.h"

#define V2_CALL_BODY_MAX (10u << 20) /* bytes: as much as etcd reads of a form */
#define V2_CALL_ARENA    768         /* bytes of a call's first arena block, inside the call */

enum v2_call_method { V2_CALL_HEAD, V2_CALL_GET, V2_CALL_PUT, V2_CALL_POST, V2_CALL_DELETE };

struct v2_call {
    struct v2_api *v2;
    struct api *api; /* the same as v2->api */
    /* Headers, body and peer. NULL: the client has gone, and all that was borrowed from here. */
    struct rpc_http_request *http;
    const struct v2_route *route; /* the gate's own */
    struct v2_who who;
    enum v2_call_method method;
    struct slice path;  /* what follows its route's, "" or "/…", unescaped; as long as the call */
    uint64_t origin;    /* for member_request */
    struct arena arena; /* as long as the call */
    unsigned returns;   /* to the gate (v2_gate_again), … */
    void *earlier;      /* … and what its server had made of it then; NULL at first */
    void *user;         /* for whoever serves it; NULL at first, as the next two */
    void (*closed)(struct v2_call *call);  /* the client has gone; the call is still to be ended */
    void (*drained)(struct v2_call *call); /* as rpc_route.drained */
    uint8_t arena_first[V2_CALL_ARENA];
};

struct v2_reply {
    unsigned status;  /* 0: 200 */
    const char *type; /* of the body; NULL: JSON */
    bool cluster;     /* with X-Etcd-Cluster-Id, … */
    bool indexed;     /* … with X-Etcd-Index, which is `index`, … */
    bool raft;        /* … with X-Raft-Index and X-Raft-Term */
    uint64_t index;
    struct buf body; /* taken over; an empty one has no type unless that is given */
};

struct v2_call *v2_call_new(struct v2_api *v2, struct rpc_http_request *http);

/* Send the answer now, but keep the call, as if its client had gone. For a request that is late,
 * but cannot be taken back. */
void v2_call_answer_early(struct v2_call *call, struct v2_reply *reply);

/* ---- Each of these ends the call ---- */

void v2_call_answer(struct v2_call *call, struct v2_reply *reply);
/* An error as all but /v2/keys tell it: {"message":…}. explain may be NULL: a sentence for people.
 * cluster: as in v2_reply. */
void v2_call_refuse(struct v2_call *call, unsigned status, const char *message, const char *explain,
                    bool cluster);
/* A line of plain text, as Go's http.Error. allow: the header of a 405, else NULL. */
void v2_call_refuse_text(struct v2_call *call, unsigned status, const char *text,
                         const char *allow);

/* ---- An answer in parts, for a client that is there ---- */

/* The head; the body is the first part. Further ones go by rpc_http_send. */
void v2_call_begin(struct v2_call *call, struct v2_reply *reply);
/* End the call. Unless it is complete, the client sees that it is not. */
void v2_call_end(struct v2_call *call, bool complete);

#endif
