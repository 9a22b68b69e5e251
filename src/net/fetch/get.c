#include "net/fetch/get.h"

#include "net/fetch/request.h"

enum rc fetch_get(struct blocking_loop *loop, const struct fetch_endpoint *at,
                  const struct fetch_get_options *options, uint64_t deadline_ns, struct buf *out,
                  struct err *err)
{
    bool post = options->json.n > 0;
    const struct fetch_request_options opt = {.method = post ? "POST" : "GET",
                                              .target = slice_str(options->path),
                                              .content_type = post ? "application/json" : NULL,
                                              .body = options->json,
                                              .authorization = options->authorization,
                                              .response_max = FETCH_GET_MAX,
                                              .tls = options->tls};
    struct fetch_request *x = fetch_request_new(loop->io, at, &opt);
    while (x->rc == RC_AGAIN && blocking_now_ns() < deadline_ns)
        (void)blocking_loop_wait(loop, deadline_ns, -1);
    enum rc rc = x->rc == RC_AGAIN ? RC_TIMEOUT : x->rc;
    if (rc == RC_OK)
        buf_append_slice(out, buf_slice(&x->body));
    else if (rc == RC_CLOSED || rc == RC_PROTOCOL) /* add the endpoint, which x->why omits */
        err_set(err, rc, "%s: %s", at->text, x->why.text);
    else if (rc != RC_TIMEOUT)
        err_set(err, rc, "%s", x->why.text);
    fetch_request_free(x);
    return rc;
}
