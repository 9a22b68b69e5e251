#include "net/fetch/via.h"

#include "core/base/err.h"
#include "core/base/mem.h"
#include "core/base/secret.h"

#include <stdlib.h>

struct via {
    struct layer layer;
    struct client_via_options opt;
    struct layer *above; /* it shares our layer_below */
    struct buf request;  /* until it is emitted */
    struct buf head;
    bool told;
};

static struct via *of(struct layer *l)
{
    return CONTAINER_OF(l, struct via, layer);
}

static enum rc fail(struct via *v, const char *before, struct slice what)
{
    struct err why = {0};
    err_set(&why, RC_CLOSED, "%s%.*s", before, (int)what.n, (const char *)what.p);
    if (!v->told)
        v->opt.on_fail(v->opt.arg, why.text);
    v->told = true;
    return RC_CLOSED;
}

static bool is_complete(const struct buf *head)
{
    size_t n = head->n;
    return (n >= 2 && memcmp(head->p + n - 2, "\n\n", 2) == 0) ||
           (n >= 3 && memcmp(head->p + n - 3, "\n\r\n", 3) == 0);
}

static enum rc judge_head(struct via *v)
{
    struct slice line = slice_of(v->head.p, 0);
    while (line.p[line.n] != '\r' && line.p[line.n] != '\n')
        line.n++;
    size_t status = strlen("HTTP/1.1 ");
    if (!slice_has_prefix(line, SLICE_LIT("HTTP/1.")) || line.n < status + 3)
        return fail(v, "the proxy's response is not HTTP", SLICE_LIT(""));
    if (line.p[status] != '2')
        return fail(v, "the proxy rejected the request: ", slice_skip(line, status));
    v->told = true;
    v->above = v->opt.on_ready(v->opt.arg);
    if (!v->above)
        return RC_CANCELED;
    v->above->below = v->layer.below;
    v->layer.below->wake(v->layer.below);
    return RC_OK;
}

static enum rc feed(struct layer *l, struct slice in)
{
    struct via *v = of(l);
    while (!v->above && in.n > 0) {
        if (v->told || v->head.n == CLIENT_VIA_HEAD_MAX)
            return fail(v, "the proxy's response header is too long", SLICE_LIT(""));
        buf_append_u8(&v->head, in.p[0]);
        in = slice_skip(in, 1);
        enum rc rc = is_complete(&v->head) ? judge_head(v) : RC_OK;
        if (rc != RC_OK)
            return rc;
    }
    return in.n > 0 ? v->above->ops->feed(v->above, in) : RC_OK;
}

static enum rc emit(struct layer *l, struct buf *out, size_t max)
{
    struct via *v = of(l);
    if (v->request.n == 0)
        return v->above ? v->above->ops->emit(v->above, out, max) : RC_OK;
    buf_append_slice(out, buf_slice(&v->request));
    secret_buf_fini(&v->request);
    return RC_OK;
}

static bool pending(const struct layer *l)
{
    const struct via *v = (const struct via *)l; /* its first field */
    return v->request.n > 0 || (v->above && v->above->ops->pending(v->above));
}

static void on_close(struct layer *l, enum rc why)
{
    struct via *v = of(l);
    if (v->above)
        v->above->ops->close(v->above, why);
    else
        (void)fail(v, "the proxy closed the connection", SLICE_LIT(""));
    secret_buf_fini(&v->request);
    buf_fini(&v->head);
    free(v);
}

struct layer *client_via_new(const struct client_via_options *opt)
{
    static const struct layer_ops ops = {feed, emit, pending, on_close};
    struct via *v = mem_zalloc(sizeof(*v));
    v->layer.ops = &ops;
    v->opt = *opt;
    buf_printf(&v->request, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", opt->authority, opt->authority);
    if (opt->authorization.n > 0)
        buf_printf(&v->request, "Proxy-Authorization: %.*s\r\n", (int)opt->authorization.n,
                   (const char *)opt->authorization.p);
    buf_append_str(&v->request, "\r\n");
    return &v->layer;
}
