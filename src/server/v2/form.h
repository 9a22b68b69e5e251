/* form - parses the parameters of a /v2/keys request from its body and its query string.
 *
 * Parsing, errors and the order of the checks match etcd 3.4. If a parameter is repeated, the first
 * value is used, and the body comes before the query. Only PUT and POST have a body. */
#ifndef MOAT_SERVER_V2_FORM_H
#define MOAT_SERVER_V2_FORM_H

#include "db/v2store/error.h"
#include "db/v2store/request.h"
#include "server/v2/call.h"

struct v2_form {
    /* The parsed request, without its method, path and time fields. The request's strings point
     * into the HTTP request and the arena. */
    struct v2_request request;
    uint64_t ttl_s;
    uint64_t wait_index;
    bool has_ttl;
    bool wait;
    bool stream;
    bool quorum;
};

struct v2_refusal {
    enum v2_code code; /* V2_OK means that there is no error */
    const char *cause;
    const char *explain; /* human-readable explanation; may be NULL */
};

struct v2_refusal v2_form_read(const struct rpc_http_request *http, enum v2_call_method method,
                               struct arena *arena, struct v2_form *out);

#endif
