#include "server/peer/call_back_stream.h"

#include "core/base/mem.h"
#include "server/peer/call_back.h"
#include "server/peer/identity.h"
#include "server/peer/inner.h"
#include "server/peer/ticket.h"

#include <stdio.h>
#include <stdlib.h>

/* The lowest protocol layer. It sends the preface, and otherwise passes everything through. */
struct stream {
    struct layer layer;
    /* The connection sets layer.below only after on_connect has returned. The upper layer may copy
     * its own `below` before this layer is called again, so it gets this one at once. */
    struct layer_below below;
    struct layer *above; /* NULL while the connection is being opened */
    struct list item;    /* in peers.call_back_streams */
    struct peers *peers;
    uint64_t member;
    struct ticket_request request;
    bool has_sent_preface;
    char *address; /* of the member, as HOST:PORT */
};

static void stream_free(struct stream *s)
{
    list_remove(&s->item);
    free(s->address);
    free(s);
}

static struct layer *above(struct layer *l)
{
    return CONTAINER_OF(l, struct stream, layer)->above;
}

static struct layer_below *connection_of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct stream, below)->layer.below;
}

static void below_wake(struct layer_below *b)
{
    connection_of(b)->wake(connection_of(b));
}

static void below_pause(struct layer_below *b, bool paused)
{
    connection_of(b)->pause(connection_of(b), paused);
}

static void below_finish(struct layer_below *b)
{
    connection_of(b)->finish(connection_of(b));
}

static void below_end(struct layer_below *b)
{
    connection_of(b)->end(connection_of(b));
}

static enum rc stream_feed(struct layer *l, struct slice in)
{
    return above(l)->ops->feed(above(l), in);
}

static enum rc stream_emit(struct layer *l, struct buf *out, size_t max)
{
    struct stream *s = CONTAINER_OF(l, struct stream, layer);
    if (!s->has_sent_preface)
        ticket_preface_encode(&s->request.ticket, out);
    s->has_sent_preface = true;
    return above(l)->ops->emit(above(l), out, max);
}

static bool stream_pending(const struct layer *l)
{
    const struct stream *s = (const void *)l; /* `layer` is the struct's first member */
    return !s->has_sent_preface || s->above->ops->pending(s->above);
}

static void stream_close(struct layer *l, enum rc why)
{
    above(l)->below->why = l->below->why;
    above(l)->ops->close(above(l), why);
    stream_free(CONTAINER_OF(l, struct stream, layer));
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct layer_ops ops = {stream_feed, stream_emit, stream_pending, stream_close,
                                         NULL};
    struct stream *s = arg;
    const struct peers_options *opt = &s->peers->opt;
    (void)peer;
    s->above = opt->serve_call_back(opt->arg, s->request.port, c, slice_str(s->address));
    if (!s->above) {
        stream_free(s);
        return NULL;
    }
    s->below = (struct layer_below){below_wake, below_pause, below_finish, below_end};
    s->above->below = &s->below;
    s->layer.ops = &ops;
    return &s->layer;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    (void)rc;
    (void)why; /* the member that has asked reports the failure, and tries again */
    stream_free(arg);
}

static size_t count_streams(const struct peers *p, uint64_t member)
{
    size_t n = 0;
    list_each (item, &p->call_back_streams)
        n += CONTAINER_OF(item, struct stream, item)->member == member;
    return n;
}

enum rc call_back_stream_open(struct peers *p, uint64_t member, struct io_dial_options to,
                              struct slice request)
{
    struct ticket_request r;
    if (ticket_request_decode(request, &r) != RC_OK)
        return RC_MALFORMED;
    /* A new member does not know its leader yet, which needs only the peer port. */
    if (count_streams(p, member) >= CALL_BACK_STREAMS_MAX ||
        (identity_is_stranger(p, member) && r.port != peers_own_port(p)))
        return RC_OK;
    struct stream *s = mem_alloc(sizeof(*s));
    const char *host = to.address ? to.address : to.host;
    *s = (struct stream){.peers = p,
                         .member = member,
                         .request = r,
                         .address =
                             mem_printf(strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, to.port)};
    list_add_tail(&p->call_back_streams, &s->item);
    to.timeout_ms = CALL_BACK_MS;
    to.keepalive = true; /* a client's idle connection must outlive the NAT's timeout, or end */
    to.arg = s;
    to.on_connect = on_connect;
    to.on_fail = on_fail;
    (void)io_dial(p->opt.loop, &to); /* the event loop owns the attempt */
    return RC_OK;
}

void call_back_streams_review(struct peers *p)
{
    list_each (item, &p->call_back_streams) {
        struct stream *s = CONTAINER_OF(item, struct stream, item);
        if (s->above && member_has_left(p->opt.member, s->member))
            s->layer.below->finish(s->layer.below);
    }
}
