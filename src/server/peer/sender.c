#include "server/peer/sender.h"

#include "core/base/backoff.h"
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/text/url.h"
#include "core/text/url_split.h"
#include "db/member/conflict.h"
#include "db/member/level.h"
#include "net/io/address.h"
#include "net/io/dial.h"
#include "net/tls/layer.h"
#include "server/peer/identity.h"
#include "server/peer/inner.h"
#include "server/peer/receiver.h"

#include <stdio.h>
#include <stdlib.h>

enum sender_state { SENDER_BACKOFF, SENDER_CONNECTING, SENDER_HANDSHAKE, SENDER_ACTIVE };

/* Nothing is sent to, or believed from, a server that is not trusted. */
enum sender_trust { TRUST_PENDING, TRUST_GRANTED, TRUST_DENIED };

#define FAILURES_BEFORE_LOG 4u

struct sender {
    struct layer layer; /* while it greets or speaks */
    struct peers *peers;
    uint64_t id;
    struct snapshot_send
        *snapshot_send; /* that speaks here until it is gone; NULL: consensus does */
    struct buf out;     /* messages other than the snapshot's parts */
    struct conf_urls urls;
    size_t next; /* URL to try */
    enum sender_state state;
    bool gone; /* free it when the connection has ended */
    bool hello_sent;
    bool guessing; /* the last attempt went to the source address, and has not succeeded */
    enum sender_trust trust;
    struct identity_claim claim; /* owns its certificate */
    struct io_dial *dial;
    struct layer *bottom; /* once it is connected: TLS, or our own */
    struct frames in;
    struct timer timer; /* the next try, the end of this one, or the next ping */
    struct backoff backoff;
    unsigned quick_retries; /* attempts left before the backoff applies */
    uint64_t heard_ns;
    uint64_t rtt_ns;
    char address[IO_PEER_TEXT_MAX]; /* that its name had last */
    char last_error[ERR_TEXT_MAX];
    bool logged;       /* trouble is in the log */
    bool explained;    /* it is of the present connection */
    unsigned failures; /* since it was connected */
};

static void try_next(struct sender *o);

static void start_timer(struct sender *o, uint64_t ms)
{
    env_after(o->peers->env, &o->timer, ms * NS_PER_MS);
}

static void sender_free(struct sender *o)
{
    timer_stop(o->peers->env->timers, &o->timer);
    conf_urls_fini(&o->urls);
    frames_fini(&o->in);
    free(o);
}

/* ---- Trouble ---- */

static const struct conf_url *url_of(const struct sender *o)
{
    return &o->urls.v[o->next % o->urls.n];
}

/* Say what is new. The same again is no news, and members seldom start all at once. */
static void log_failure(struct sender *o, const char *why)
{
    if (o->guessing)
        return;
    bool same = strcmp(o->last_error, why) == 0;
    o->explained = true;
    removal_note_failure(o->peers, o->id, why);
    if (!same)
        snprintf(o->last_error, sizeof(o->last_error), "%s", why);
    if ((o->logged && same) || ++o->failures < FAILURES_BEFORE_LOG)
        return;
    o->logged = true;
    log_warn(o->peers->env->log, "peer.unreachable", "remote-peer-id", HEX64(o->id), "url",
             STR(o->urls.n > 0 ? url_of(o)->text : ""), "why", STR(why));
}

static void count_disconnect(struct sender *o)
{
    struct peer_stats *peer_stats = peer_stats_of(&o->peers->peer_stats_table, o->id);
    if (o->state == SENDER_ACTIVE)
        member_connected(o->peers->opt.member, o->id, false);
    else if (!receivers_include(o->peers, o->id))
        member_unreachable(o->peers->opt.member, o->id);
    peer_stats->lost += peer_stats->connected;
    peer_stats->send_failures++;
    peer_stats->connected = false;
}

static void back_off(struct sender *o, const char *why)
{
    o->guessing = o->guessing && o->state != SENDER_BACKOFF; /* nothing was dialled */
    if (!o->snapshot_send)
        count_disconnect(o);
    buf_fini(&o->out);
    o->state = SENDER_BACKOFF;
    o->rtt_ns = 0;
    o->next += !o->guessing;
    if (o->gone) {
        sender_free(o);
        return;
    }
    if (o->guessing) {
        start_timer(o, 0);
        return;
    }
    if (o->quick_retries > 0) {
        o->quick_retries--;
        snprintf(o->last_error, sizeof(o->last_error), "%s", why);
        start_timer(o, SENDER_QUICK_RETRY_MS);
        return;
    }
    log_failure(o, why);
    uint64_t ms = backoff_next(&o->backoff, SENDER_BACKOFF_MS_MIN, SENDER_BACKOFF_MS_MAX);
    start_timer(o, ms + rng_below(o->peers->env->rng, ms));
}

/* ---- The layer ---- */

static struct sender *sender_of(struct layer *l)
{
    return CONTAINER_OF(l, struct sender, layer);
}

static bool has_parts(const struct sender *o)
{
    return !o->gone && o->state == SENDER_ACTIVE && snapshot_send_has_output(o->snapshot_send);
}

static void emit_state(struct sender *o, struct buf *out)
{
    buf_append_slice(out, buf_slice(&o->out));
    buf_clear(&o->out);
    if (has_parts(o))
        snapshot_send_emit(o->snapshot_send, out);
}

static enum rc sender_emit(struct layer *l, struct buf *out, size_t max)
{
    struct sender *o = sender_of(l);
    size_t before = out->n;
    if (o->trust != TRUST_GRANTED)
        return RC_OK;
    if (!o->hello_sent)
        peers_append_hello(o->peers, o->id, o->snapshot_send, out);
    else if (o->snapshot_send)
        emit_state(o, out);
    else if (o->state == SENDER_ACTIVE)
        member_emit(o->peers->opt.member, o->id, out, max);
    o->hello_sent = true;
    peer_stats_of(&o->peers->peer_stats_table, o->id)->sent += out->n - before;
    return RC_OK;
}

static bool sender_pending(const struct layer *l)
{
    const struct sender *o = (const void *)((const char *)l - offsetof(struct sender, layer));
    if (o->trust != TRUST_GRANTED)
        return false;
    if (o->snapshot_send)
        return !o->hello_sent || o->out.n > 0 || has_parts(o);
    return !o->hello_sent ||
           (o->state == SENDER_ACTIVE && member_has_output(o->peers->opt.member, o->id));
}

static void become_active(struct sender *o)
{
    struct peers *p = o->peers;
    o->state = SENDER_ACTIVE;
    o->guessing = false;
    backoff_reset(&o->backoff);
    o->heard_ns = env_now_ns(p->env);
    if (o->logged)
        log_info(p->env->log, "peer.connected", "remote-peer-id", HEX64(o->id), "url",
                 STR(url_of(o)->text));
    o->logged = false;
    o->failures = 0;
    o->last_error[0] = '\0';
    start_timer(o, SENDER_PING_MS);
    if (o->snapshot_send) {
        snapshot_send_connected(o->snapshot_send);
        return;
    }
    /* Start scripts take etcd's line as proof that the cluster still accepts this member. */
    log_info(p->env->log, "established TCP streaming connection with remote peer",
             "local-member-id", HEX64(p->opt.self), "remote-peer-id", HEX64(o->id));
    peer_stats_of(&p->peer_stats_table, o->id)->connected = true;
    member_connected(p->opt.member, o->id, true);
    snapshot_recv_reconnected(p->snapshot_recv, o->id);
    if (identity_is_stranger(p, o->id)) /* its hello waits for this */
        peers_review(p);
}

/* An older member accepts the connection, because it does not know the cluster's level. */
static enum rc take_welcome(struct sender *o, const struct peer_answer *a)
{
    struct member *m = o->peers->opt.member;
    struct err why = {0};
    member_set_support(m, o->id, (struct member_support){a->version, a->level, a->founding_level});
    if (a->version < PEER_VERSION_OLDEST || a->version > PEER_VERSION_NEWEST)
        err_set(&why, RC_VERSION,
                "the member chose peer protocol version %u, which was not offered", a->version);
    if (why.rc != RC_OK || member_check_support(m, o->id, a->level, &why) != RC_OK) {
        log_failure(o, why.text);
        return RC_CLOSED;
    }
    become_active(o);
    return RC_OK;
}

static enum rc take_answer(struct sender *o, struct slice message)
{
    struct peer_answer a;
    char why[ERR_TEXT_MAX];
    if (peer_answer_decode(message, &a) != RC_OK)
        return RC_MALFORMED;
    if (a.refusal == PEER_ACCEPTED)
        return take_welcome(o, &a);
    if (o->guessing) /* the address may belong to another server now */
        return RC_CLOSED;
    snprintf(why, sizeof(why), "the peer rejected this member: %.*s", (int)a.why.n,
             (const char *)a.why.p);
    /* Start scripts delete the data after this error, so only the refused member logs it. */
    if (slice_has_prefix(a.why, SLICE_LIT(PEER_OTHER_CLUSTER)) && strcmp(o->last_error, why) != 0)
        log_warn(o->peers->env->log,
                 "request sent was ignored by remote peer due to cluster ID mismatch",
                 "remote-peer-id", HEX64(o->id), "local-member-id", HEX64(o->peers->opt.self),
                 "local-member-cluster-id", HEX64(o->peers->opt.cluster), "error",
                 STR(PEER_OTHER_CLUSTER));
    log_failure(o, why);
    if (a.refusal == PEER_REMOVED && member_shares_history(o->peers->opt.member, a.marks))
        removal_proved(o->peers, o->id);
    else if (a.refusal == PEER_REMOVED)
        removal_reported(o->peers, o->id, o->claim.certificate, why);
    return RC_CLOSED;
}

static void take_pong(struct sender *o, struct slice message)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    uint64_t sent_ns = rd_u64(&r);
    o->heard_ns = env_now_ns(o->peers->env);
    if (kind != PEER_PING || rd_done(&r) != RC_OK || sent_ns > o->heard_ns)
        return;
    o->rtt_ns = o->heard_ns - sent_ns;
    o->quick_retries = SENDER_QUICK_RETRIES;
    metric_observe_ns(&peer_stats_of(&o->peers->peer_stats_table, o->id)->rtt, o->rtt_ns);
}

/* Pings wait behind parts here, so they tell nothing of the distance. */
static enum rc take_progress(struct sender *o, struct slice message)
{
    o->heard_ns = env_now_ns(o->peers->env);
    if (message.n > 0 && message.p[0] == PEER_PING)
        return RC_OK;
    return snapshot_send_receive(o->snapshot_send, message);
}

static enum rc sender_feed(struct layer *l, struct slice in)
{
    struct sender *o = sender_of(l);
    struct slice message;
    enum rc rc;
    if (o->trust != TRUST_GRANTED)
        return RC_CLOSED;
    o->in.max = PEER_HELLO_BYTES_MAX;
    while ((rc = frames_next(&o->in, &in, &message)) == RC_OK) {
        if (o->gone)
            return RC_OK;
        if (o->state == SENDER_HANDSHAKE)
            rc = take_answer(o, message);
        else if (o->snapshot_send)
            rc = take_progress(o, message);
        else
            take_pong(o, message);
        if (rc != RC_OK)
            return rc;
    }
    if (rc == RC_AGAIN)
        return RC_OK;
    log_failure(o, "the server at the peer URL is not moat (it may be etcd or a proxy)");
    return rc;
}

/* Who refuses a connection before it has read our hello tells his own log why. */
static void sender_closed(struct layer *l, enum rc why)
{
    struct sender *o = sender_of(l);
    const char *known = l->below->why;
    char text[ERR_TEXT_MAX + 64];
    if (o->explained)
        snprintf(text, sizeof(text), "%s", o->last_error);
    else if (o->state == SENDER_HANDSHAKE && known && conf_url_is_tls(url_of(o))) /* TLS 1.3 */
        snprintf(
            text, sizeof(text),
            "the peer rejected this member's certificate (see the peer's log for the reason): %s",
            known);
    else if (o->state == SENDER_HANDSHAKE && !known)
        snprintf(text, sizeof(text),
                 "the peer rejected the connection; see the peer's log for the reason");
    else
        snprintf(text, sizeof(text), "the connection was closed: %s", known ? known : rc_text(why));
    frames_fini(&o->in);
    tls_certificate_drop(o->claim.certificate);
    o->claim.certificate = NULL;
    back_off(o, text);
}

/* ---- Connecting ---- */

static void hang_up(struct sender *o)
{
    o->bottom->below->finish(o->bottom->below);
}

static void check_identity(struct sender *o)
{
    struct err why = {0};
    enum rc rc = identity_verify(o->peers, &o->claim, &why);
    if (rc == RC_OK) {
        o->trust = TRUST_GRANTED;
    } else if (rc != RC_AGAIN || o->trust == TRUST_GRANTED) {
        o->trust = TRUST_DENIED;
        log_failure(o, why.text);
        hang_up(o);
    }
}

static struct layer *begin_handshake(struct sender *o, const struct x509_st *certificate)
{
    static const struct layer_ops ops = {sender_feed, sender_emit, sender_pending, sender_closed,
                                         NULL};
    o->layer = (struct layer){.ops = &ops};
    o->state = SENDER_HANDSHAKE;
    o->hello_sent = false;
    o->trust = TRUST_PENDING;
    o->claim = (struct identity_claim){
        .member = o->id, .certificate = tls_certificate_keep(certificate), .dialled = true};
    check_identity(o);
    return &o->layer;
}

static struct layer *on_secure(void *arg, const struct tls_peer *peer)
{
    return begin_handshake(arg, peer->certificate);
}

static void on_insecure(void *arg, const struct tls_failure *failure)
{
    back_off(arg, failure->why);
}

/* What a name has turned out to be, when that is news; in the words of etcd's log. */
static void log_address(struct sender *o, const struct conf_url *url, struct slice address)
{
    if (conf_url_is_socket(url) || ip_is_address(url->host) ||
        slice_eq(address, slice_str(o->address)))
        return;
    snprintf(o->address, sizeof(o->address), "%.*s", (int)address.n, (const char *)address.p);
    AUTO(mem_free_at)
    char *line = mem_printf("resolving %s:%u to %s", url->host, url->port, o->address);
    log_info(o->peers->env->log, line, "remote-peer-id", HEX64(o->id));
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice address)
{
    struct sender *o = arg;
    const struct conf_url *url = url_of(o);
    if (c) /* else an SSH host has looked the name up */
        log_address(o, url, address);
    o->dial = NULL;
    start_timer(o, SENDER_DIAL_MS);
    if (!conf_url_is_tls(url))
        o->bottom = begin_handshake(o, NULL);
    else
        o->bottom = tls_layer_new(
            &(struct tls_layer_options){.tls = o->peers->opt.tls,
                                        .host = conf_url_is_socket(url) ? "" : url->host,
                                        .arg = o,
                                        .on_ready = on_secure,
                                        .on_fail = on_insecure});
    return o->bottom;
}

static void on_no_connection(void *arg, enum rc rc, const char *why)
{
    struct sender *o = arg;
    (void)rc;
    o->dial = NULL;
    back_off(o, why);
}

static void dial(struct sender *o)
{
    const struct conf_url *url = url_of(o);
    char port[8];
    bool socket = conf_url_is_socket(url);
    snprintf(port, sizeof(port), "%u", url->port);
    const char *source = peers_source(o->peers, o->id);
    o->guessing = !o->guessing && source && !socket && !ip_is_address(url->host);
    o->state = SENDER_CONNECTING;
    o->explained = false;
    o->trust = TRUST_PENDING;
    o->dial = io_dial(
        o->peers->opt.loop,
        &(struct io_dial_options){.path = socket ? url->path : NULL,
                                  .host = o->guessing ? source : url->host,
                                  .port = port,
                                  .timeout_ms = o->guessing ? SENDER_SOURCE_MS : SENDER_DIAL_MS,
                                  .stall_ms = SENDER_SILENT_MS,
                                  .arg = o,
                                  .on_connect = on_connect,
                                  .on_fail = on_no_connection});
}

static bool is_forbidden(const struct sender *o)
{
    return o->peers->opt.tls_only && !conf_url_is_tls(url_of(o));
}

static void try_next(struct sender *o)
{
    if (o->urls.n == 0)
        return; /* until sender_set_urls */
    for (size_t i = 1; i < o->urls.n && is_forbidden(o); i++)
        o->next++;
    if (is_forbidden(o)) {
        back_off(o,
                 "the peer URL does not use TLS, but this member requires peer certificates: give "
                 "that member an https URL with `moat ctl member update`, or remove it");
        return;
    }
    if (conf_url_is_tls(url_of(o)) && !o->peers->opt.tls) {
        back_off(o, "the peer URL is https, but this member has no peer TLS configuration: set "
                    "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file");
        return;
    }
    dial(o);
}

static void ping(struct sender *o)
{
    struct env *env = o->peers->env;
    struct buf message = {0};
    if (env_now_ns(env) - o->heard_ns > (uint64_t)SENDER_SILENT_MS * NS_PER_MS) {
        log_failure(o, "the peer has stopped responding");
        hang_up(o);
        return;
    }
    buf_append_u8(&message, PEER_PING);
    buf_append_u64(&message, env_now_ns(env));
    sender_send(o, buf_slice(&message));
    buf_fini(&message);
    start_timer(o, SENDER_PING_MS);
}

static void on_timer(struct timer *t)
{
    struct sender *o = CONTAINER_OF(t, struct sender, timer);
    if (o->state == SENDER_BACKOFF) {
        try_next(o);
    } else if (o->state == SENDER_ACTIVE) {
        ping(o);
    } else {
        log_failure(
            o, o->state == SENDER_HANDSHAKE && o->trust == TRUST_PENDING
                   ? "timed out waiting for the file of pinned member keys (--peer-identity=tofu)"
                   : "the peer does not respond");
        hang_up(o);
    }
}

/* ---- From outside ---- */

static void stop_dialling(struct sender *o)
{
    if (!o->dial)
        return;
    io_dial_cancel(o->dial);
    o->dial = NULL;
    o->state = SENDER_BACKOFF;
}

static bool are_same(const struct conf_urls *a, const struct conf_urls *b)
{
    bool same = a->n == b->n;
    for (size_t i = 0; same && i < a->n; i++)
        same = strcmp(a->v[i].text, b->v[i].text) == 0;
    return same;
}

static void review(struct sender *o)
{
    if (!o->claim.certificate || o->claim.bound || o->trust == TRUST_DENIED)
        return;
    check_identity(o);
    if (o->trust == TRUST_GRANTED)
        o->layer.below->wake(o->layer.below);
}

void sender_set_urls(struct sender *o, const char *urls)
{
    struct err err = {0};
    struct conf_urls next = {0};
    review(o);
    if (conf_urls_parse(slice_str(urls), &next, &err) != RC_OK)
        return; /* it was checked when the member was added */
    bool moved = !are_same(&o->urls, &next);
    if (moved)
        stop_dialling(o);
    conf_urls_fini(&o->urls);
    o->urls = next;
    /* Checks of a refused key end in a review, which must not cut the pause short each time. */
    if (o->state == SENDER_BACKOFF && (moved || o->trust != TRUST_DENIED))
        start_timer(o, 0);
}

struct sender *sender_new(struct peers *p, uint64_t id, const char *urls)
{
    struct sender *o = mem_zalloc(sizeof(*o));
    *o = (struct sender){.peers = p, .id = id};
    o->timer.fire = on_timer;
    sender_set_urls(o, urls);
    return o;
}

struct sender *sender_new_for_snapshot(struct peers *p, uint64_t id, const char *urls,
                                       struct snapshot_send *s)
{
    struct sender *o = sender_new(p, id, urls);
    o->snapshot_send = s;
    return o;
}

void sender_close(struct sender *o)
{
    o->gone = true;
    stop_dialling(o);
    if (o->state == SENDER_BACKOFF)
        sender_free(o);
    else
        hang_up(o);
}

void sender_follow(struct sender *o, bool moved)
{
    const char *old = peers_source(o->peers, o->id);
    struct slice dialled = url_split_host(slice_str(o->address)).name;
    if (o->dial && !ip_is_address(url_of(o)->host) && (moved || !o->guessing))
        stop_dialling(o);
    if (o->state == SENDER_BACKOFF) {
        o->guessing = false;
        start_timer(o, 0);
    } else if (!o->dial && moved && old && slice_is(dialled, old)) {
        hang_up(o); /* a machine that has vanished does not close its connections */
    }
}

void sender_wake(struct sender *o)
{
    if (o->state == SENDER_ACTIVE)
        o->layer.below->wake(o->layer.below);
}

void sender_send(struct sender *o, struct slice message)
{
    if (!o->snapshot_send) {
        member_send(o->peers->opt.member, o->id, message);
    } else if (o->state == SENDER_ACTIVE) {
        size_t begun = frame_begin(&o->out);
        buf_append_slice(&o->out, message);
        frame_end(&o->out, begun);
        sender_wake(o);
    }
}

uint64_t sender_id(const struct sender *o)
{
    return o->id;
}

bool sender_is_up(const struct sender *o)
{
    return o->state == SENDER_ACTIVE && o->trust == TRUST_GRANTED;
}

uint64_t sender_rtt_ns(const struct sender *o)
{
    return o->rtt_ns;
}

const char *sender_last_error(const struct sender *o)
{
    return o->last_error;
}
