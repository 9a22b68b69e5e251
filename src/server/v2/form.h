/* form - what a request to /v2/keys asks for, out of its body and its query.
 *
 * As etcd 3.4 reads it, and with its errors in its order: of a name the first value counts, the
 * body's before the query's; only PUT and POST have a body. */
#ifndef MOAT_SERVER_V2_FORM_H
#define MOAT_SERVER_V2_FORM_H

#include "db/v2store/error.h"
#include "db/v2store/request.h"
#include "server/v2/call.h"

struct v2_form {
    /* All but method, path and times. Borrows from the HTTP request, and from the arena. */
    struct v2_request request;
    uint64_t ttl_s;
    uint64_t wait_index;
    bool has_ttl;
    bool wait;
    bool stream;
    bool quorum;
};

struct v2_refusal {
    enum v2_code code; /* V2_OK: there is none */
    const char *cause;
    const char *explain; /* a sentence for people; may be NULL */
};

struct v2_refusal v2_form_read(const struct rpc_http_request *http, enum v2_call_method method,
                               struct arena *arena, struct v2_form *out);

#endif
