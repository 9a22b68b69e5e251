/* The ways in which an incoming request ends. Its memory lives as long as its HTTP stream. */
#include "core/base/mem.h"
#include "switch/transport/inner.h"

void request_release(struct request *r)
{
    struct rafthttp *t = r->transport;
    if (!t)
        return;
    r->transport = NULL;
    t->opt.port->budget.used -= r->body.n;
    buf_fini(&r->body);
    timer_stop(t->env->timers, &r->timer);
    list_remove(&r->link);
    if (r->release)
        r->release(r);
}

void request_begin_answer(struct request *r, unsigned status, const char *type)
{
    const struct http_header headers[] = {
        {SLICE_INIT(HEADER_CLUSTER), slice_str(r->transport->cluster_text)},
        {SLICE_INIT(HEADER_MOAT), SLICE_INIT("1")},
        {SLICE_INIT("x-server-version"), slice_str(r->transport->version)},
        {SLICE_INIT("content-type"), slice_str(type)}};
    http_stream_headers(r->stream, status, headers, ARRAY_LEN(headers), -1);
}

void request_answer(struct request *r, unsigned status, const char *type, struct slice body)
{
    request_begin_answer(r, status, type);
    http_stream_send(r->stream, body);
    request_release(r);
}

void request_refuse(struct request *r, unsigned status, const char *why)
{
    AUTO(mem_free_at) char *line = mem_printf("%s\n", why);
    request_answer(r, status, "text/plain; charset=utf-8", slice_str(line));
}

void request_abort(struct request *r)
{
    http_stream_reset(r->stream, HTTP_RESET_CANCEL);
    request_release(r);
}
