/* The long-lived streams. The receiver of the messages sends the GET, so a reader is an outgoing
 * request, and a writer is the response to an incoming one. This member writes only heartbeats on
 * `msgapp`, but etcd considers it inactive without that stream. */
#include "core/base/mem.h"
#include "switch/transport/inner.h"

#include <stdio.h>
#include <stdlib.h>

#define RETRY_MS_MIN 25u
#define RETRY_MS_MAX 500u

struct writer {
    struct http_source source; /* the HTTP stream owns the writer */
    struct request *request;
    struct peer *peer;
    enum stream_kind kind;
    struct buf out; /* lost with the connection, because a proposal must not arrive twice */
    size_t at;
};

/* One direction is enough, because POST /raft replaces the other. */
static void report(struct peer *p)
{
    struct rafthttp *t = p->transport;
    bool up = p->readers[STREAM_MESSAGE].open || p->writers[STREAM_MESSAGE];
    enum switch_program program = p->runs_moat ? SWITCH_MOAT : SWITCH_ETCD;
    if (!uses_etcd_protocol(t))
        return;
    /* Start scripts take etcd's line as proof that the cluster still accepts this member. */
    if (up && !p->connected)
        log_info(t->env->log, "established TCP streaming connection with remote peer",
                 "local-member-id", HEX64(t->self), "remote-peer-id", HEX64(p->id));
    p->stats->lost += p->connected && !up;
    p->stats->connected = p->connected = up;
    switch_connected(t->opt.engine, p->id, up ? program : SWITCH_UNREACHABLE);
}

/* ---- Reading ---- */

bool peer_deliver(struct rafthttp *t, uint64_t from, const struct raftpb_message *m)
{
    /* A follower passes these on to the leader with their original sender. */
    bool relayed =
        m->type == RAFTPB_PROP || m->type == RAFTPB_READ_INDEX || m->type == RAFTPB_TRANSFER_LEADER;
    /* A snapshot is valid only together with its database (download.c). */
    if (m->to != t->self || (m->from != from && !relayed) || m->type == RAFTPB_SNAP ||
        members_was_removed(state_members(t->state), from))
        return false;
    if (uses_etcd_protocol(t))
        switch_receive(t->opt.engine, m);
    return true;
}

/* etcd repeats the message after each reconnection, so this is logged only once. */
static void log_too_large(struct peer *p)
{
    char why[ERR_TEXT_MAX];
    snprintf(why, sizeof(why),
             "the peer has sent a Raft message above moat's limit of %u MiB; put etcd back on this "
             "member, and before the next swap, lower --max-request-bytes on all members",
             RAFTHTTP_MESSAGE_MAX >> 20);
    if (!p->sent_too_much)
        log_error(p->transport->env->log, "switch.message_too_large", "remote-peer-id",
                  HEX64(p->id), "why", STR(why));
    p->sent_too_much = true;
}

static void on_piece(struct call *c, struct slice piece)
{
    struct reader *r = CONTAINER_OF(c, struct reader, call);
    struct peer *p = c->peer;
    struct raftpb_message m;
    enum rc rc;
    if (!r->open) {
        r->open = true;
        p->runs_moat = c->from_moat;
        if (*p->logged)
            log_info(p->transport->env->log, "peer.connected", "remote-peer-id", HEX64(p->id),
                     "url", STR(p->urls));
        *p->logged = '\0';
        report(p);
    }
    p->stats->received += piece.n;
    buf_append_slice(&r->decoder.in, piece);
    while ((rc = decoder_next(&r->decoder, &m)) == RC_OK) {
        backoff_reset(&r->backoff);
        if (m.from != 0 && !peer_deliver(p->transport, p->id, &m))
            p->stats->receive_failures++;
    }
    if (rc == RC_LIMIT)
        log_too_large(p);
    if (rc != RC_AGAIN)
        call_end(c, "the peer has sent a Raft message that is malformed or too large");
}

static void log_failure(struct call *c, const char *failure, struct slice response)
{
    struct peer *p = c->peer;
    char why[ERR_TEXT_MAX];
    struct slice line = slice_before(response, '\n');
    if (!failure && slice_is(line, "incompatible version")) /* from server/web/routes.c */
        failure = "the peer has finished the switch from etcd; if this data directory is an old "
                  "copy, put the current one back, or remove this member and add it again";
    if (failure)
        snprintf(why, sizeof(why), "%s", failure);
    else
        snprintf(why, sizeof(why), "the peer answered with HTTP status %u: %.*s", c->status,
                 (int)line.n, line.n ? (const char *)line.p : "");
    /* With several URLs, the reasons alternate. */
    if (strcmp(p->logged, why) == 0 || (*p->logged && strchr(p->urls, ',')))
        return;
    memcpy(p->logged, why, sizeof(why));
    log_warn(p->transport->env->log, "peer.unreachable", "remote-peer-id", HEX64(p->id), "url",
             STR(p->urls), "why", STR(why));
}

static void on_read_done(struct call *c, const char *failure, struct slice response)
{
    struct reader *r = CONTAINER_OF(c, struct reader, call);
    struct peer *p = c->peer;
    uint64_t ms = backoff_next(&r->backoff, RETRY_MS_MIN, RETRY_MS_MAX);
    if (ms == RETRY_MS_MAX && !r->decoder.msgapp) /* members seldom start all at once */
        log_failure(c, failure, response);
    decoder_fini(&r->decoder);
    start_timer_ms(p->transport, &r->retry, ms);
    if (!r->open)
        return;
    r->open = false;
    if (c->timed_out) /* TCP would need minutes to notice it on the other connections */
        streams_stop_writing(p);
    report(p);
}

static void on_retry(struct timer *timer)
{
    struct reader *r = CONTAINER_OF(timer, struct reader, retry);
    struct peer *p = r->call.peer;
    bool msgapp = r == &p->readers[STREAM_MSGAPP];
    AUTO(mem_free_at)
    char *path = mem_printf("%s%s", msgapp ? PATH_MSGAPP : PATH_MESSAGE, p->transport->self_text);
    r->decoder = (struct decoder){.msgapp = msgapp, .from = p->id, .to = p->transport->self};
    call_send(&r->call, p, "GET", path);
}

void streams_connect(struct peer *p)
{
    for (struct reader *r = p->readers; r < p->readers + STREAM_KINDS; r++) {
        if (call_is_active(&r->call) || !uses_etcd_protocol(p->transport))
            continue;
        r->call = (struct call){.done = on_read_done, .on_piece = on_piece, .peer = p};
        r->retry.fire = on_retry;
        start_timer_ms(p->transport, &r->retry, 0);
    }
}

void streams_stop_reading(struct peer *p)
{
    for (struct reader *r = p->readers; r < p->readers + STREAM_KINDS; r++) {
        backoff_reset(&r->backoff); /* nothing is logged */
        if (call_is_active(&r->call))
            call_end(&r->call, NULL);
        timer_stop(p->transport->env->timers, &r->retry);
    }
}

/* ---- Writing ---- */

static enum http_pull pull(struct http_source *source, struct buf *out, size_t max)
{
    struct writer *w = CONTAINER_OF(source, struct writer, source);
    if (w->out.n == 0 && w->kind == STREAM_MESSAGE) {
        w->out = w->peer->queue;
        w->peer->queue = (struct buf){0};
    }
    size_t n = w->out.n - w->at < max ? w->out.n - w->at : max;
    buf_append(out, slice_skip(buf_slice(&w->out), w->at).p, n);
    w->peer->stats->sent += n;
    w->at += n;
    if (w->at == w->out.n) {
        buf_fini(&w->out);
        w->at = 0;
    }
    return n > 0 ? HTTP_PULL_MORE : HTTP_PULL_WAIT;
}

static void free_writer(struct http_source *source)
{
    struct writer *w = CONTAINER_OF(source, struct writer, source);
    request_release(w->request);
    buf_fini(&w->out);
    free(w);
}

static void detach_writer(struct request *r)
{
    struct writer *w = r->ctx;
    w->peer->writers[w->kind] = NULL;
    if (w->kind != STREAM_MESSAGE)
        return;
    buf_fini(&w->peer->queue);
    report(w->peer);
}

void streams_stop_writing(struct peer *p)
{
    for (size_t i = 0; i < STREAM_KINDS; i++)
        if (p->writers[i])
            request_abort(p->writers[i]->request);
}

void streams_beat(struct peer *p)
{
    /* The first is a MsgHeartbeat without a sender or a receiver. */
    static const struct slice beats[] = {[STREAM_MESSAGE] =
                                             SLICE_INIT("\0\0\0\0\0\0\0\6\x08\x08\x10\0\x18\0"),
                                         [STREAM_MSGAPP] = SLICE_INIT("\0")};
    for (size_t i = 0; i < STREAM_KINDS; i++) {
        struct writer *w = p->writers[i];
        if (w && w->out.n == 0) {
            buf_append_slice(&w->out, beats[i]);
            http_stream_resume(w->source.stream);
        }
    }
}

bool streams_wake(struct peer *p)
{
    struct writer *w = p->writers[STREAM_MESSAGE];
    if (w)
        http_stream_resume(w->source.stream);
    return w;
}

bool streams_are_flushed(const struct peer *p)
{
    return p->queue.n == 0 && !(p->writers[STREAM_MESSAGE] && p->writers[STREAM_MESSAGE]->out.n);
}

void streams_serve(struct request *r, struct peer *p, enum stream_kind kind)
{
    static const struct http_source_ops ops = {.pull = pull, .release = free_writer};
    struct writer *w = mem_alloc(sizeof(*w));
    *w = (struct writer){.source.ops = &ops, .request = r, .peer = p, .kind = kind};
    if (p->writers[kind])
        request_abort(p->writers[kind]->request);
    p->writers[kind] = r->ctx = w;
    p->runs_moat = r->from_moat;
    r->release = detach_writer;
    request_begin_answer(r, 200, TYPE_PROTOBUF);
    http_stream_source(r->stream, &w->source);
    streams_connect(p);
    if (kind == STREAM_MESSAGE)
        report(p);
}
