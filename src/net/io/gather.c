#include "net/io/gather.h"

#include <sys/socket.h>
#include <sys/uio.h>

#define VECTORS_MAX (2 * GATHER_MAX + 1)

void gather_share(struct gather *g, struct blob *blob, struct slice bytes)
{
    if (g->piece_n == GATHER_MAX) {
        buf_append_slice(&g->own, bytes);
        blob_release(blob);
        return;
    }
    g->pieces[g->piece_n++] = (struct gather_piece){g->own.n, blob, bytes};
    g->piece_bytes += bytes.n;
}

size_t gather_len(const struct gather *g)
{
    return g->own.n + g->piece_bytes;
}

static size_t list_all(const struct gather *g, struct iovec v[VECTORS_MAX])
{
    size_t n = 0;
    size_t at = 0;
    for (size_t i = 0; i < g->piece_n; i++) {
        const struct gather_piece *p = &g->pieces[i];
        if (p->at > at)
            v[n++] = (struct iovec){g->own.p + at, p->at - at};
        v[n++] = (struct iovec){p->blob->p + (p->bytes.p - p->blob->p), p->bytes.n};
        at = p->at;
    }
    if (g->own.n > at)
        v[n++] = (struct iovec){g->own.p + at, g->own.n - at};
    return n;
}

ssize_t gather_send(const struct gather *g, int fd)
{
    struct iovec v[VECTORS_MAX];
    if (g->piece_n == 0)
        return send(fd, g->own.p, g->own.n, MSG_NOSIGNAL);
    const struct msghdr m = {.msg_iov = v, .msg_iovlen = list_all(g, v)};
    return sendmsg(fd, &m, MSG_NOSIGNAL);
}

void gather_rest(const struct gather *g, size_t n, struct buf *rest)
{
    struct iovec v[VECTORS_MAX];
    size_t parts = list_all(g, v);
    buf_reserve(rest, gather_len(g) - n);
    for (size_t i = 0; i < parts; i++) {
        size_t skip = n < v[i].iov_len ? n : v[i].iov_len;
        buf_append_slice(rest, slice_skip(slice_of(v[i].iov_base, v[i].iov_len), skip));
        n -= skip;
    }
}

void gather_clear(struct gather *g)
{
    for (size_t i = 0; i < g->piece_n; i++)
        blob_release(g->pieces[i].blob);
    g->piece_n = 0;
    g->piece_bytes = 0;
    buf_clear(&g->own);
}
