#include "ssh/proto/session.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/proto/inner.h"
#include "ssh/proto/share.h"

#include <stdlib.h>

#define BARE_VERSION "SSH-bare-1"
/* Sessions share a budget of CPU time for processing messages (share.h). The time spent on channel
 * data messages of at least this many bytes does not count towards that budget. */
#define BULK_MIN     1024u
#define PREAMBLE_MAX (64u << 10) /* bytes that a server may send before its version */

static struct ssh_session *session_of(struct layer *l)
{
    return CONTAINER_OF(l, struct ssh_session, layer);
}

static void on_alive_timer(struct timer *t)
{
    struct ssh_session *s = CONTAINER_OF(t, struct ssh_session, alive_timer);
    if (s->phase == PHASE_READY)
        alive_on_timer(s);
    else
        ssh_fail(s, RC_TIMEOUT, SSH_REASON_LOST, "%s",
                 s->phase == PHASE_VERSION ? "Connection timed out during banner exchange"
                                           : "Timeout before authentication");
}

/* ---- Input ---- */

static bool is_printable(struct slice line)
{
    for (size_t i = 0; i < line.n; i++)
        if (line.p[i] < ' ' || line.p[i] > '~')
            return false;
    return true;
}

static bool is_our_version(const struct ssh_session *s, struct slice line)
{
    if (!s->role)
        return slice_eq(line, SLICE_LIT(BARE_VERSION));
    return line.n <= SSH_VERSION_MAX && is_printable(line) &&
           (slice_has_prefix(line, SLICE_LIT("SSH-2.0-")) ||
            slice_has_prefix(line, SLICE_LIT("SSH-1.99-")));
}

/* Read the peer's version line (RFC 4253 section 4.2). A server may send other lines before it; a
 * client may not. */
static void take_line(struct ssh_session *s, struct slice *in)
{
    char shown[SSH_TEXT_MAX];
    const uint8_t *end = memchr(in->p, '\n', in->n);
    size_t n = end ? (size_t)(end - in->p) : in->n;
    bool from_client = s->role && s->role->is_server;
    buf_append(&s->version, in->p, n);
    *in = slice_skip(*in, n + (end != NULL));
    bool too_long = s->facts.bytes_in - in->n > (from_client ? SSH_VERSION_MAX : PREAMBLE_MAX);
    if (!end && !too_long)
        return;
    s->version.n -= s->version.n > 0 && s->version.p[s->version.n - 1] == '\r';
    struct slice line = buf_slice(&s->version);
    if (!too_long && is_our_version(s, line)) {
        buf_append_u8(&s->version, '\0');
        s->facts.version = (const char *)s->version.p;
        ssh_set_phase(s, s->role ? PHASE_KEYS : PHASE_ADMITTED);
    } else if (too_long || from_client || slice_has_prefix(line, SLICE_LIT("SSH-"))) {
        ssh_fail(s, RC_PROTOCOL, 0, "invalid protocol identifier \"%.80s\"",
                 ssh_escape_text(line, shown));
    } else {
        if (s->ops->notice)
            s->ops->notice(s->arg, ssh_escape_text(line, shown), false);
        buf_clear(&s->version);
    }
}

static enum rc take_disconnect(struct ssh_session *s, struct rd *r)
{
    char shown[SSH_TEXT_MAX];
    uint32_t reason = rd_u32_big(r);
    return ssh_fail(s, RC_END, 0, "Received disconnect: %u: %s", reason,
                    ssh_escape_text(ssh_rd_string(r), shown));
}

static enum rc take_debug(struct ssh_session *s, struct rd *r)
{
    char shown[SSH_TEXT_MAX];
    bool show = rd_u8(r);
    struct slice text = ssh_rd_string(r);
    /* Ignore debug messages before the first key exchange ends, because an attacker could have
     * injected them. */
    if (s->ops->notice && s->phase > PHASE_KEYS)
        s->ops->notice(s->arg, ssh_escape_text(text, shown), show);
    return r->failed ? RC_MALFORMED : RC_OK;
}

/* Return true if this is a transport or authentication message that is valid in some phase. */
static bool is_known(unsigned type)
{
    return (type >= MSG_DISCONNECT && type <= MSG_EXT_INFO) ||
           (type >= MSG_KEXINIT && type <= MSG_NEWKEYS) ||
           (type >= MSG_KEX_SHARE && type <= MSG_KEX_REPLY) ||
           (type >= MSG_USERAUTH_REQUEST && type <= MSG_USERAUTH_BANNER) ||
           type == MSG_USERAUTH_PK_OK;
}

/* Answer an unknown message with UNIMPLEMENTED (RFC 4253 section 11.4). */
static enum rc take_unknown(struct ssh_session *s)
{
    if (s->phase != PHASE_READY && s->unknown++ == SSH_UNKNOWN_MAX)
        return RC_PROTOCOL;
    ssh_send(s, MSG_UNIMPLEMENTED, "u", s->in.sequence - 1);
    return RC_OK;
}

/* Route a message according to the session's phase. The order of the checks is security-critical. A
 * strict initial key exchange allows only key exchange messages (CVE-2023-48795), and channels and
 * global requests are accepted only after the login (CVE-2018-10933).
 *
 * Other messages are accepted during rekeying, because asyncssh and paramiko send them despite RFC
 * 4253 section 7.1. The old keys authenticate those messages. */
static enum rc dispatch(struct ssh_session *s, struct slice payload)
{
    struct rd r = {.in = payload};
    unsigned type = rd_u8(&r);
    if (type == MSG_DISCONNECT)
        return take_disconnect(s, &r);
    if (exchange_wants(s, type))
        return s->role ? exchange_handle(s, payload) : RC_PROTOCOL;
    if (s->phase == PHASE_KEYS && (s->strict || s->in.sequence > UINT16_MAX))
        return RC_PROTOCOL;
    if (type == MSG_IGNORE || type == MSG_UNIMPLEMENTED)
        return RC_OK;
    if (type == MSG_DEBUG)
        return take_debug(s, &r);
    /* Unknown types below 80 get UNIMPLEMENTED. Types from 80 up are errors before the login (RFC
     * 4252 section 6). */
    if (type < MSG_GLOBAL_REQUEST && !is_known(type))
        return take_unknown(s);
    if (s->phase == PHASE_KEYS)
        return RC_PROTOCOL;
    if (s->phase != PHASE_READY)
        return s->role->handle_message(s, type, &r);
    if (type >= MSG_CHANNEL_OPEN && type <= MSG_CHANNEL_FAILURE)
        return channels_handle(s, type, &r);
    if (type >= MSG_GLOBAL_REQUEST && type <= MSG_REQUEST_FAILURE)
        return requests_handle(s, type, &r);
    if (type == MSG_USERAUTH_REQUEST) /* ignored after the login (RFC 4252 5.1) */
        return RC_OK;
    return take_unknown(s);
}

static void take_packet(struct ssh_session *s, struct slice *in, uint8_t plain[SSH_PACKET_MAX])
{
    struct slice payload;
    enum rc rc = ssh_packet_open(&s->in, in, plain, &payload);
    if (rc == RC_CORRUPT)
        ssh_fail(s, RC_PROTOCOL, SSH_REASON_MAC,
                 "Corrupted MAC on input: the data was modified in transit");
    if (rc == RC_MALFORMED)
        ssh_fail(s, RC_PROTOCOL, SSH_REASON_PROTOCOL, "Bad packet length");
    if (rc != RC_OK)
        return;
    s->nagle.had_data = payload.p[0] == MSG_CHANNEL_DATA;
    rc = dispatch(s, payload);
    if (payload.n < BULK_MIN || payload.p[0] != MSG_CHANNEL_DATA)
        share_charge(s);
    if (rc != RC_OK)
        ssh_fail(s, RC_PROTOCOL, SSH_REASON_PROTOCOL, "protocol error: a message of type %u %s",
                 payload.p[0], rc == RC_MALFORMED ? "is malformed" : "is unexpected");
}

static void handle_input(struct ssh_session *s, struct slice in)
{
    uint8_t *plain = mem_alloc(SSH_PACKET_MAX);
    while (!ssh_is_over(s) && !s->asking && (in.n > 0 || s->phase == PHASE_ADMITTED)) {
        if (s->phase == PHASE_ADMITTED) {
            ssh_set_phase(s, PHASE_READY);
            ssh_session_keep_alive(s, s->alive.interval_ms, s->alive.count_max);
            s->ops->ready(s->arg);
        } else if (s->phase == PHASE_VERSION) {
            take_line(s, &in);
        } else if (share_allows(s)) {
            take_packet(s, &in, plain);
        } else {
            break;
        }
    }
    free(plain);
    if (!ssh_is_over(s))
        buf_append_slice(&s->early, in);
    exchange_if_due(s);
}

/* ---- Shutdown ---- */

static void report_closed(struct ssh_session *s)
{
    /* Repeat, because the callbacks that report the end may open new channels or send new
     * requests. */
    while (s->facts.channels > 0 || !list_empty(&s->asked)) {
        channels_end(s);
        requests_end(s);
    }
    ssh_set_phase(s, PHASE_CLOSED);
    s->ops->closed(s->arg, s->rc, s->why);
}

void ssh_session_end(struct ssh_session *s, enum ssh_reason reason, const char *text)
{
    struct slice clipped = ssh_truncate_text(text);
    ssh_fail(s, RC_CANCELED, reason, "%.*s", (int)clipped.n, text);
}

static void on_soon(struct timer *t)
{
    struct ssh_session *s = CONTAINER_OF(t, struct ssh_session, soon);
    struct layer_below *below = s->layer.below;
    AUTO(buf_fini) struct buf early = s->early;
    s->early = (struct buf){0};
    requests_serve(s);
    handle_input(s, buf_slice(&early));
    if (below && s->early.n == 0)
        below->pause(below, false);
    if (s->phase != PHASE_ENDING)
        return;
    if (below)
        below->finish(below);
    report_closed(s);
}

/* ---- Protocol layer callbacks ---- */

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct ssh_session *s = session_of(l);
    s->facts.bytes_in += in.n;
    alive_heard(s);
    if (s->early.n > 0)
        buf_append_slice(&s->early, in);
    else
        handle_input(s, in);
    if (s->early.n > 0)
        l->below->pause(l->below, true);
    nagle_received(s);
    return RC_OK;
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct ssh_session *s = session_of(l);
    size_t before = out->n;
    ssh_flush(s, out);
    flows_emit(s, out, before + max);
    if (s->disconnect_reason) {
        size_t begun = ssh_packet_begin(out);
        ssh_pack(out, "butt", MSG_DISCONNECT, (uint32_t)s->disconnect_reason, s->why, "");
        ssh_packet_seal(&s->out, out, begun);
        s->disconnect_reason = 0;
    }
    if (ssh_is_over(s))
        l->below->finish(l->below);
    if (out->n > before) {
        s->alive.spoke_ns = env_now_ns(s->env);
        s->nagle.ack_due = false;
    }
    s->facts.bytes_out += out->n - before;
    exchange_if_due(s);
    return RC_OK;
}

static bool layer_pending(const struct layer *l)
{
    const struct ssh_session *s = (const void *)l;
    bool streams = s->phase == PHASE_READY && !list_empty(&s->sending);
    return s->sealed.n > 0 || s->disconnect_reason || (!s->muted && (s->queued.n > 0 || streams));
}

static void layer_close(struct layer *l, enum rc why)
{
    struct ssh_session *s = session_of(l);
    const char *known = l->below ? l->below->why : NULL;
    l->below = NULL;
    if (!known && (why == RC_END || why == RC_CLOSED))
        ssh_fail(s, RC_CLOSED, 0, "Connection closed by remote host");
    else
        ssh_fail(s, RC_CLOSED, 0, "Connection lost: %s", known ? known : rc_text(why));
    if (s->phase == PHASE_ENDING)
        report_closed(s);
    exchange_fini(s);
    ssh_session_share(s, NULL);
    timer_stop(s->env->timers, &s->soon);
    timer_stop(s->env->timers, &s->alive_timer);
    nagle_fini(s);
    if (s->role)
        s->role->fini(s);
    ssh_packets_fini(&s->in);
    ssh_packets_fini(&s->out);
    struct buf *const all[] = {&s->version,  &s->early, &s->sealed,           &s->queued,
                               &s->requests, &s->proof, &s->alive.checkpoints};
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        buf_fini(all[i]);
    free(s->channels);
    free(s->why);
    free(s);
}

/* ---- Entry points ---- */

struct ssh_session *session_new(const struct ssh_session_options *opt, const struct ssh_role *role,
                                size_t size)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close, NULL};
    struct ssh_session *s = mem_zalloc(size);
    must(opt->ops->ready && opt->ops->closed);
    *s = (struct ssh_session){
        .layer.ops = &ops,
        .role = role,
        .env = opt->env,
        .ops = opt->ops,
        .arg = opt->arg,
        .facts = {"", "", "", ""},
        .soon.fire = on_soon,
        .alive_timer.fire = on_alive_timer,
        .channels_max = opt->channels_max ? opt->channels_max : SSH_CHANNELS_MAX,
    };
    nagle_init(s);
    list_init(&s->asked);
    list_init(&s->in_share);
    list_init(&s->sending);
    buf_printf(&s->sealed, "%s\r\n", role ? SSH_VERSION : BARE_VERSION);
    if (opt->login_ms > 0)
        env_after(s->env, &s->alive_timer, (uint64_t)opt->login_ms * NS_PER_MS);
    return s;
}

struct ssh_session *ssh_session_bare(const struct ssh_session_options *opt)
{
    return session_new(opt, NULL, sizeof(struct ssh_session));
}

struct layer *ssh_session_layer(struct ssh_session *s)
{
    return &s->layer;
}

const struct ssh_facts *ssh_session_facts(const struct ssh_session *s)
{
    return &s->facts;
}

void ssh_session_notify(struct ssh_session *s, const char *text)
{
    struct slice line = ssh_truncate_text(text);
    if (s->phase == PHASE_LOGIN && s->role->is_server)
        ssh_send(s, MSG_USERAUTH_BANNER, "urrt", (uint32_t)line.n + 2, line, SLICE_LIT("\r\n"), "");
    else
        ssh_send(s, MSG_DEBUG, "bst", true, line, "");
}
