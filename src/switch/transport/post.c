/* The messages that wait for a peer. Takeover messages, and Raft messages while the peer has no
 * stream, are posted one at a time, which keeps them in order. */
#include "core/base/wr.h"
#include "switch/transport/inner.h"

#define POSTED_QUEUE_MAX (2u << 20) /* bytes; posting is too slow for a longer queue */

/* Return the size of the queued message at `at`, with its length. */
static size_t size_at(const struct buf *queue, size_t at)
{
    return DECODER_NUMBER_BYTES + load_u64_big(queue->p + at);
}

static void on_posted(struct call *c, const char *failure, struct slice response)
{
    struct peer *p = c->peer;
    (void)response;
    if (c == &p->takeover)
        p->reached = !failure && c->status == 204 && c->from_cluster && c->attempt == p->attempt;
    if (!failure) {
        post_waiting(p);
        return;
    }
    p->stats->send_failures++;
    if (c == &p->post && !p->writers[STREAM_MESSAGE])
        buf_fini(&p->queue); /* the messages would be stale when the peer returns */
}

static void post_first(struct peer *p, struct call *c, struct buf *queue, const char *path)
{
    if (queue->n == 0 || call_is_active(c))
        return;
    size_t n = size_at(queue, 0);
    buf_append(&c->body, queue->p + DECODER_NUMBER_BYTES, n - DECODER_NUMBER_BYTES);
    buf_consume(queue, n);
    p->stats->sent += c->body.n;
    c->done = on_posted;
    c->silent_ms = RAFTHTTP_SILENT_MS + (uint32_t)(n >> 10); /* allow for 1 MB/s */
    call_send(c, p, "POST", path);
}

void post_waiting(struct peer *p)
{
    if (!streams_wake(p))
        post_first(p, &p->post, &p->queue, "/raft");
    post_first(p, &p->takeover, &p->takeovers, "/moat/switch");
}

void rafthttp_send(struct rafthttp *t, const struct raftpb_message *m)
{
    struct peer *p = peer_find(t, m->to);
    if (!p)
        return;
    size_t at = p->queue.n;
    if (at > (p->writers[STREAM_MESSAGE] ? RAFTHTTP_QUEUE_MAX : POSTED_QUEUE_MAX)) {
        p->stats->send_failures++;
        return;
    }
    buf_append_u64_big(&p->queue, 0);
    raftpb_message_encode(m, &p->queue);
    store_u64_big(p->queue.p + at, p->queue.n - at - DECODER_NUMBER_BYTES);
    post_waiting(p);
}

void rafthttp_send_takeover(struct rafthttp *t, uint64_t to, struct slice message)
{
    struct peer *p = peer_find(t, to);
    struct buf kept = {0};
    if (!p || message.n == 0)
        return;
    /* The first byte is the kind, and the newest message of a kind replaces an unsent one. */
    for (size_t at = 0; at < p->takeovers.n; at += size_at(&p->takeovers, at))
        if (p->takeovers.p[at + DECODER_NUMBER_BYTES] != message.p[0])
            buf_append(&kept, p->takeovers.p + at, size_at(&p->takeovers, at));
    buf_append_u64_big(&kept, message.n);
    buf_append_slice(&kept, message);
    buf_fini(&p->takeovers);
    p->takeovers = kept;
    post_waiting(p);
}
