#include "net/http/fixed_page.h"

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    const struct fixed_page *page = CONTAINER_OF(h, struct fixed_page, handler);
    const struct http_header type = {SLICE_LIT("content-type"), slice_str(page->content_type)};
    AUTO(buf_fini) struct buf body = {0};
    unsigned status = page->write(page->arg, r->path, &body);
    http_stream_headers(s, status, &type, 1, (int64_t)body.n);
    http_stream_send(s, buf_slice(&body));
    return s;
}

void fixed_page_on_data(struct http_handler *h, void *stream, struct slice piece)
{
    (void)h;
    http_stream_consumed(stream, piece.n);
}

void fixed_page_on_end(struct http_handler *h, void *stream)
{
    (void)h;
    (void)stream;
}

void fixed_page_on_close(struct http_handler *h, void *stream, enum rc why)
{
    (void)h;
    (void)stream;
    (void)why;
}

void fixed_page_init(struct fixed_page *page, const char *content_type, fixed_page_fn *write,
                     void *arg)
{
    static const struct http_handler_ops ops = {on_request, fixed_page_on_data, fixed_page_on_end,
                                                fixed_page_on_close, NULL};
    *page = (struct fixed_page){{&ops}, content_type, write, arg};
}
