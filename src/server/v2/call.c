#include "server/v2/call.h"

#include "core/base/mem.h"
#include "core/text/json_write.h"

#include <stdlib.h>

#define NUMBERS_MAX 4u  /* maximum number of numeric headers in a reply */
#define DIGITS_MAX  20u /* decimal digits of a 64-bit number */

struct numbers {
    struct http_header headers[NUMBERS_MAX];
    uint8_t digits[NUMBERS_MAX][DIGITS_MAX];
    size_t n;
};

struct v2_call *v2_call_new(struct v2_api *v2, struct rpc_http_request *http)
{
    struct v2_call *call = mem_alloc(sizeof(*call));
    memset(call, 0, offsetof(struct v2_call, arena_first));
    call->v2 = v2;
    call->api = v2->api;
    call->http = http;
    call->origin = http->origin;
    arena_init(&call->arena, call->arena_first, sizeof(call->arena_first));
    http->user = call;
    return call;
}

static void free_call(struct v2_call *call)
{
    arena_fini(&call->arena);
    free(call);
}

static inline void add_number(struct numbers *to, struct slice name, uint64_t v, unsigned base)
{
    uint8_t *end = to->digits[to->n] + DIGITS_MAX;
    uint8_t *p = end;
    do {
        *--p = (uint8_t) "0123456789abcdef"[v % base];
        v /= base;
    } while (v > 0);
    to->headers[to->n++] = (struct http_header){name, slice_of(p, (size_t)(end - p))};
}

/* Build the HTTP reply. The result takes ownership of reply->body and points into `numbers`. */
static struct rpc_http_reply http_reply(const struct api *a, struct v2_reply *reply,
                                        struct numbers *numbers)
{
    numbers->n = 0;
    if (reply->cluster)
        add_number(numbers, SLICE_LIT("x-etcd-cluster-id"), a->opt.cluster_id, 16);
    if (reply->indexed)
        add_number(numbers, SLICE_LIT("x-etcd-index"), reply->index, 10);
    if (reply->raft) {
        add_number(numbers, SLICE_LIT("x-raft-index"), consensus_committed(a->consensus), 10);
        add_number(numbers, SLICE_LIT("x-raft-term"), consensus_term(a->consensus), 10);
    }
    struct rpc_http_reply out = {.status = reply->status,
                                 .content_type = reply->type ? reply->type : "application/json",
                                 .headers = numbers->headers,
                                 .header_count = numbers->n,
                                 /* Only a 405 gets the nosniff header, as with Go's http.Error. */
                                 .verbatim = reply->status != 405,
                                 .body = reply->body};
    reply->body = (struct buf){0};
    return out;
}

static void answer(struct v2_call *call, struct rpc_http_reply *out)
{
    if (call->http)
        rpc_http_answer(call->http, out);
    else
        buf_fini(&out->body);
    call->http = NULL;
}

void v2_call_answer_early(struct v2_call *call, struct v2_reply *reply)
{
    struct numbers numbers;
    struct rpc_http_reply out = http_reply(call->api, reply, &numbers);
    if (out.body.n == 0 && !reply->type)
        out.content_type = NULL;
    answer(call, &out);
}

void v2_call_answer(struct v2_call *call, struct v2_reply *reply)
{
    v2_call_answer_early(call, reply);
    free_call(call);
}

void v2_call_refuse(struct v2_call *call, unsigned status, const char *message, const char *explain,
                    bool cluster)
{
    struct v2_reply reply = {.status = status, .cluster = cluster};
    struct json_writer w = json_begin(&reply.body, JSON_V2);
    JSON_PUT(&w, "message", STR(message));
    if (explain)
        JSON_PUT(&w, "explain", STR(explain));
    json_finish(&w);
    v2_call_answer(call, &reply);
}

void v2_call_refuse_text(struct v2_call *call, unsigned status, const char *text, const char *allow)
{
    struct http_header header = {SLICE_LIT("allow"), slice_str(allow ? allow : "")};
    struct rpc_http_reply out = {.status = status,
                                 .content_type = "text/plain; charset=utf-8",
                                 .headers = &header,
                                 .header_count = allow != NULL};
    buf_printf(&out.body, "%s\n", text);
    answer(call, &out);
    free_call(call);
}

void v2_call_begin(struct v2_call *call, struct v2_reply *reply)
{
    struct numbers numbers;
    struct rpc_http_reply out = http_reply(call->api, reply, &numbers);
    rpc_http_begin(call->http, &out);
}

void v2_call_end(struct v2_call *call, bool complete)
{
    if (call->http && complete)
        rpc_http_end(call->http);
    else if (call->http)
        rpc_http_break(call->http);
    free_call(call);
}
