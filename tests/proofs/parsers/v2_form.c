/* The parameters of a /v2/keys request, for any request that the HTTP server accepts. */
#include "lib/tokens_http.h"

#include "server/v2/form.c"

/* text_bool.c proves the real function. */
enum rc go_bool_parse(struct slice text, bool *v, struct err *err)
{
    CHECK(is_slice(text) && text.n <= V2_CALL_BODY_MAX && !err);
    *v = any_bool();
    return ANY(enum rc);
}

void prove_read(void)
{
    PLANTED("server/v2/form.c", "q->prev_value.p && q->prev_value.n == 0", "!q->prev_value.p[0]");
    const struct rpc_http_request *http = any_http_request();
    /* etcd/rpc discards a longer body, and net/http rejects a longer URL. */
    ASSUME(http->body.n <= V2_CALL_BODY_MAX && http->query.n <= V2_CALL_BODY_MAX);
    struct v2_form form;
    struct v2_refusal no = v2_form_read(http, ANY(enum v2_call_method), NULL, &form);
    CHECK(is_slice(form.request.value) && is_slice(form.request.prev_value));
    REACH(no.code == V2_OK && form.has_ttl);
}
