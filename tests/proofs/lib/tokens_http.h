/* tokens_http - an arbitrary HTTP request, for the handlers of the v2 API.
 *
 * The headers and the pairs of a form are not stored. Each lookup returns any value, or none. The
 * real functions are proved with the HTTP server and the form parser. */
#ifndef PROOFS_LIB_TOKENS_HTTP_H
#define PROOFS_LIB_TOKENS_HTTP_H

#include "lib/arena.h"
#include "lib/text.h"
/* The models must come first. */
#include "etcd/rpc/rpc.h"

/* There is only one such request in a proof. */
static struct rpc_http_request *any_http_request(void)
{
    static struct http_request head;
    static struct http_peer peer;
    static struct rpc_http_request http;
    head = (struct http_request){any_slice(), any_slice(), any_slice()};
    peer = (struct http_peer){any_slice(), any_slice(), any_bool(), any_bool()};
    http = (struct rpc_http_request){.method = any_slice(),
                                     .path = any_slice(),
                                     .query = any_slice(),
                                     .body = any_slice(),
                                     .head = &head,
                                     .peer = &peer,
                                     .too_large = any_bool(),
                                     .foreign = any_bool()};
    return &http;
}

struct slice http_request_header(const struct http_request *r, const char *name)
{
    CHECK(can_read(r, sizeof(*r)) && is_string(name));
    return any_slice();
}

static size_t longest_form; /* A value is a part of a form's text, or the decoded copy of one. */

void form_parse(struct form *f, struct slice text, struct arena *arena)
{
    CHECK(is_slice(text));
    longest_form = text.n > longest_form ? text.n : longest_form;
    HAVOC(f->n);
    if (any_bool()) {
        f->error = any_string(OBJECT_MAX);
        f->explain = any_string(OBJECT_MAX);
    }
}

void form_parse_body(struct form *f, struct slice type, struct slice body, struct arena *arena)
{
    CHECK(is_slice(type));
    form_parse(f, body, arena);
}

struct slice form_value(const struct form *f, const char *name)
{
    CHECK(is_string(name));
    return any_slice_of(any_up_to(longest_form));
}

#endif
