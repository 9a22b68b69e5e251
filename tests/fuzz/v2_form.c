/* fuzz: server/v2 */
/* Any bytes as a PUT to /v2/keys: a line with the content type, one with the query, and the body.
 * It is refused with a cause, or asks for nothing that contradicts itself. */
#include "server/v2/form.h"

#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct slice take_line(struct slice *in)
{
    const uint8_t *end = in->n ? memchr(in->p, '\n', in->n) : NULL;
    struct slice line = slice_of(in->p, end ? (size_t)(end - in->p) : in->n);
    *in = slice_skip(*in, line.n + (end != NULL));
    return line;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {0};
    struct slice in = slice_of(data, size);
    const struct http_header type = {SLICE_LIT("content-type"), take_line(&in)};
    const struct http_request head = {.headers = &type, .header_count = 1};
    struct rpc_http_request http = {.head = &head, .query = take_line(&in)};
    struct v2_form form;
    http.body = in;
    struct v2_refusal no = v2_form_read(&http, V2_CALL_PUT, &arena, &form);
    if (no.code != V2_OK) {
        must(strlen(no.cause) > 0);
    } else {
        must(!form.wait && !form.quorum);
        must(form.request.value.n + form.request.prev_value.n <= size);
        must(!form.request.refresh || (form.has_ttl && form.request.value.n == 0));
    }
    arena_fini(&arena);
    return 0;
}
