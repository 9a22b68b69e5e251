/* Opening and closing SSH channels, and dispatching channel messages. Data transfer is in
 * flow.c. */
#include "ssh/proto/channel.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/proto/inner.h"

#include <stdlib.h>

#define LOST     "the SSH session has ended"
#define TOO_MANY "open failed: this session has reached its channel limit"

/* Channel types (RFC 4254 sections 6.1 and 7.2; OpenSSH PROTOCOL, section 2.4). */
static const struct type {
    const char *name;
    enum ssh_channel_kind kind;
    bool is_path;
    size_t reserved; /* number of zero bytes that follow the path in the open request */
} types[] = {
    {"session", SSH_CHANNEL_SESSION},
    {"direct-tcpip", SSH_CHANNEL_DIRECT},
    {"forwarded-tcpip", SSH_CHANNEL_FORWARDED},
    {"direct-streamlocal@openssh.com", SSH_CHANNEL_DIRECT, true, 8},
    {"forwarded-streamlocal@openssh.com", SSH_CHANNEL_FORWARDED, true, 4},
};

const char *ssh_refusal_text(enum ssh_refusal refusal)
{
    static const char *const texts[] = {"connection lost", "administratively prohibited",
                                        "connect failed", "unknown channel type",
                                        "resource shortage"};
    return texts[refusal];
}

/* ---- Channel states ---- */

static void channel_move(struct ssh_channel *c, enum ssh_channel_state next)
{
    static const unsigned moves[CHANNEL_STATE_COUNT] = {
        [CHANNEL_OPENING] = TO(CHANNEL_OVER_LIMIT) | TO(CHANNEL_OPEN),
        [CHANNEL_OFFERED] = TO(CHANNEL_OPEN),
        [CHANNEL_OPEN] = TO(CHANNEL_CLOSING),
    };
    must(moves[c->state] & TO(next));
    c->state = next;
}

static void leave_session(struct ssh_channel *c)
{
    struct ssh_session *s = c->session;
    if (!s)
        return;
    list_remove(&c->in_sending);
    s->channels[c->number] = NULL;
    s->facts.channels--;
    s->grown -= c->local_window_max - SSH_WINDOW_MIN;
    c->session = NULL;
}

static void channel_free(struct ssh_channel *c)
{
    must(!c->layer);
    leave_session(c);
    timer_stop(c->env->timers, &c->soon);
    timer_stop(c->env->timers, &c->drain_timer);
    free(c);
}

static void report_refusal(struct ssh_channel *c, enum ssh_refusal refusal, const char *text)
{
    leave_session(c);
    if (c->opener)
        c->opener->refused(c->arg, refusal, text);
    channel_free(c);
}

static void close_layer(struct ssh_channel *c)
{
    struct layer *layer = c->layer;
    channel_move(c, CHANNEL_CLOSING);
    c->layer = NULL;
    c->program = NULL;
    buf_fini(&c->backlog);
    buf_fini(&c->unsent);
    if (layer)
        layer->ops->close(layer, c->why);
}

/* Deliver buffered data to c->layer, the channel's consumer, and complete a pending close. Never
 * call this function while c->layer is calling into the channel.
 *
 * The peer's CLOSE is answered only after c->layer has received all data. Until then, the channel
 * and its memory count towards the limits. */
static void advance_state(struct ssh_channel *c)
{
    if (c->state == CHANNEL_OPEN && flow_feed(c, false) && c->close_received)
        flow_close(c, RC_END);
    if (c->state == CHANNEL_OPEN && c->close_sent)
        close_layer(c);
    if (c->state == CHANNEL_CLOSING && (c->close_received || !c->session))
        channel_free(c);
}

static void on_soon(struct timer *t)
{
    struct ssh_channel *c = CONTAINER_OF(t, struct ssh_channel, soon);
    if (c->state == CHANNEL_OVER_LIMIT)
        report_refusal(c, SSH_REFUSAL_SHORTAGE, TOO_MANY);
    else
        advance_state(c);
}

static struct ssh_channel *channel_new(struct ssh_session *s, enum ssh_channel_state state)
{
    struct ssh_channel *c = mem_alloc(sizeof(*c));
    uint32_t number = 0;
    while (number < s->channel_slots && s->channels[number])
        number++;
    if (number == s->channel_slots)
        s->channels = mem_realloc(s->channels, ++s->channel_slots * sizeof(struct ssh_channel *));
    *c = (struct ssh_channel){.session = s,
                              .env = s->env,
                              .state = state,
                              .soon.fire = on_soon,
                              .number = number,
                              .local_window_max = SSH_WINDOW_MIN,
                              .local_window = SSH_WINDOW_MIN,
                              .openssh_limit = SSH_WINDOW_OPENSSH};
    list_init(&c->in_sending);
    s->channels[number] = c;
    s->facts.channels++;
    return c;
}

void channels_end(struct ssh_session *s)
{
    for (uint32_t i = 0; i < s->channel_slots; i++) {
        struct ssh_channel *c = s->channels[i];
        if (!c)
            continue;
        if (c->state == CHANNEL_OPENING || c->state == CHANNEL_OVER_LIMIT) {
            report_refusal(c, SSH_REFUSAL_LOST, s->why);
            continue;
        }
        if (c->state == CHANNEL_OPEN && flow_feed(c, true) && !c->close_received)
            ssh_channel_abort(c, LOST);
        leave_session(c);
        advance_state(c);
    }
}

/* ---- Opening ---- */

struct ssh_channel *ssh_channel_open(struct ssh_session *s, const struct ssh_open *open,
                                     const struct ssh_opener *opener, void *arg)
{
    static const uint8_t zeros[8];
    AUTO(buf_fini) struct buf where = {0};
    size_t i = 0;
    must(s->phase == PHASE_READY || s->phase == PHASE_ENDING);
    while (types[i].kind != open->kind || types[i].is_path != open->addr.is_path)
        must(++i < ARRAY_LEN(types));
    struct ssh_channel *c = channel_new(s, CHANNEL_OPENING);
    c->opener = opener;
    c->arg = arg;
    alive_opening(c, open);
    if (s->facts.channels > s->channels_max) {
        channel_move(c, CHANNEL_OVER_LIMIT);
        env_after(c->env, &c->soon, 0);
        return c;
    }
    if (open->kind != SSH_CHANNEL_SESSION)
        ssh_wr_address(&where, &open->addr);
    if (open->kind != SSH_CHANNEL_SESSION && !open->addr.is_path) {
        /* Go's SSH library requires the originator to be an IP address with a nonzero port, so send
         * a placeholder if it is unknown. */
        static const struct address unknown = {"127.0.0.1", UINT16_MAX};
        ssh_wr_address(&where, open->origin.port > 0 ? &open->origin : &unknown);
    }
    ssh_send(s, MSG_CHANNEL_OPEN, "tuuurr", types[i].name, c->number, c->local_window, SSH_DATA_MAX,
             buf_slice(&where), slice_of(zeros, types[i].reserved));
    return c;
}

void ssh_channel_cancel(struct ssh_channel *c)
{
    must(c->state == CHANNEL_OPENING || c->state == CHANNEL_OVER_LIMIT);
    c->opener = NULL;
}

static bool read_peer(struct ssh_channel *c, struct rd *r)
{
    c->peer_number = rd_u32_big(r);
    c->remote_window = rd_u32_big(r);
    c->remote_max_packet = rd_u32_big(r);
    return c->remote_max_packet > 0;
}

static enum rc take_answer(struct ssh_channel *c, unsigned type, struct rd *r)
{
    if (type == MSG_CHANNEL_OPEN_FAILURE) {
        char shown[SSH_TEXT_MAX];
        uint32_t code = rd_u32_big(r);
        bool known = code >= SSH_REFUSAL_PROHIBITED && code <= SSH_REFUSAL_SHORTAGE;
        report_refusal(c, known ? code : SSH_REFUSAL_CONNECT_FAILED,
                       ssh_escape_text(ssh_rd_string(r), shown));
        return RC_OK;
    }
    if (type != MSG_CHANNEL_OPEN_CONFIRMATION)
        return RC_PROTOCOL;
    if (!read_peer(c, r))
        return RC_MALFORMED;
    channel_move(c, CHANNEL_OPEN);
    struct layer *layer = c->opener ? c->opener->opened(c->arg, c) : NULL;
    if (layer)
        flow_begin(c, layer);
    else
        flow_close(c, RC_CANCELED);
    advance_state(c);
    return RC_OK;
}

static bool read_open(struct slice name, struct rd *r, struct ssh_open *out)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (!slice_eq(name, slice_str(types[i].name)))
            continue;
        *out = (struct ssh_open){.kind = types[i].kind};
        if (out->kind != SSH_CHANNEL_SESSION)
            out->addr = ssh_rd_address(r, types[i].is_path);
        if (out->kind != SSH_CHANNEL_SESSION && !types[i].is_path)
            out->origin = ssh_rd_address(r, false);
        return true;
    }
    return false;
}

static enum rc take_open(struct ssh_session *s, struct rd *r)
{
    struct slice name = ssh_rd_string(r);
    struct ssh_channel *c = channel_new(s, CHANNEL_OFFERED);
    struct ssh_open open;
    if (!read_peer(c, r)) {
        channel_free(c);
        return RC_MALFORMED;
    }
    if (!s->ops->channel || !read_open(name, r, &open))
        ssh_channel_refuse(c, SSH_REFUSAL_UNKNOWN_TYPE, "open failed: unsupported channel type");
    else if (r->failed)
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, "open failed: invalid host, port or path");
    else if (s->facts.channels > s->channels_max)
        ssh_channel_refuse(c, SSH_REFUSAL_SHORTAGE, TOO_MANY);
    else
        s->ops->channel(s->arg, c, &open);
    return RC_OK;
}

void ssh_channel_accept(struct ssh_channel *c, struct layer *layer)
{
    must(c->state == CHANNEL_OFFERED);
    channel_move(c, CHANNEL_OPEN);
    if (c->session)
        ssh_send(c->session, MSG_CHANNEL_OPEN_CONFIRMATION, "uuuu", c->peer_number, c->number,
                 c->local_window, SSH_DATA_MAX);
    else
        ssh_channel_abort(c, LOST);
    flow_begin(c, layer);
}

void ssh_channel_refuse(struct ssh_channel *c, enum ssh_refusal refusal, const char *text)
{
    must(c->state == CHANNEL_OFFERED);
    /* SSH_REFUSAL_LOST is internal: the session to the target has ended. SSH has no such code. */
    if (refusal == SSH_REFUSAL_LOST)
        refusal = SSH_REFUSAL_CONNECT_FAILED;
    if (c->session)
        ssh_send(c->session, MSG_CHANNEL_OPEN_FAILURE, "uust", c->peer_number, (uint32_t)refusal,
                 ssh_truncate_text(text), "");
    channel_free(c);
}

/* ---- Open channels ---- */

void ssh_channel_abort(struct ssh_channel *c, const char *why)
{
    if (c->close_sent)
        return;
    c->below.why = why;
    flow_close(c, RC_CLOSED);
    c->why = RC_CLOSED; /* report an error even if a normal close was already under way */
}

static void on_drain_timeout(struct timer *t)
{
    ssh_channel_abort(CONTAINER_OF(t, struct ssh_channel, drain_timer), "the peer accepts no data");
}

void ssh_channel_limit_drain(struct ssh_channel *c, uint32_t ms)
{
    c->drain_ms = ms;
    c->drain_timer.fire = on_drain_timeout;
}

void ssh_channel_set_program(struct ssh_channel *c, const struct ssh_program_ops *ops, void *arg)
{
    c->program = ops;
    c->arg = arg;
}

void ssh_channel_request(struct ssh_channel *c, const char *name, struct slice body, bool answer)
{
    if (!c->close_sent)
        ssh_send(c->session, MSG_CHANNEL_REQUEST, "utbr", c->peer_number, name, answer, body);
}

static enum rc take_data(struct ssh_channel *c, bool is_error, struct rd *r)
{
    (void)rd_bytes(r, is_error ? 4 : 0); /* skip the data type; only stderr exists */
    struct slice bytes = ssh_rd_string(r);
    if (rd_done(r) != RC_OK)
        return RC_MALFORMED;
    if (c->output_state != OUTPUT_OPEN && !is_error)
        return RC_PROTOCOL;
    if (bytes.n > c->local_window)
        return ssh_fail(c->session, RC_LIMIT, SSH_REASON_PROTOCOL,
                        "channel %u received more data than its window allows", c->number);
    c->local_window -= (uint32_t)bytes.n;
    if (!is_error)
        flow_receive(c, bytes);
    else if (c->program && c->program->errors)
        c->program->errors(c->arg, bytes);
    return RC_OK;
}

static enum rc take_window_adjust(struct ssh_channel *c, struct rd *r)
{
    if (__builtin_add_overflow(c->remote_window, rd_u32_big(r), &c->remote_window))
        return RC_MALFORMED;
    c->below.wake(&c->below);
    return rd_done(r);
}

static enum rc take_request(struct ssh_channel *c, struct rd *r)
{
    struct slice name = ssh_rd_string(r);
    bool answer = rd_u8(r);
    if (r->failed)
        return RC_MALFORMED;
    bool yes = !c->close_received && c->program && c->program->request &&
               c->program->request(c->arg, name, r->in);
    if (answer && !c->close_sent)
        ssh_send(c->session, yes ? MSG_CHANNEL_SUCCESS : MSG_CHANNEL_FAILURE, "u", c->peer_number);
    return RC_OK;
}

static enum rc take_while_open(struct ssh_channel *c, unsigned type, struct rd *r)
{
    switch (type) {
    case MSG_CHANNEL_DATA:
    case MSG_CHANNEL_EXTENDED_DATA:
        return take_data(c, type == MSG_CHANNEL_EXTENDED_DATA, r);
    case MSG_CHANNEL_WINDOW_ADJUST:
        return take_window_adjust(c, r);
    case MSG_CHANNEL_EOF:
        if (c->output_state == OUTPUT_OPEN)
            c->output_state = OUTPUT_WAIT_DRAIN;
        return rd_done(r);
    case MSG_CHANNEL_CLOSE:
        /* wake the sender, so that it notices that its remaining data cannot be sent */
        c->below.wake(&c->below);
        return rd_done(r);
    case MSG_CHANNEL_REQUEST:
        return take_request(c, r);
    case MSG_CHANNEL_SUCCESS:
    case MSG_CHANNEL_FAILURE:
        if (c->program && c->program->answered)
            c->program->answered(c->arg, type == MSG_CHANNEL_SUCCESS);
        return rd_done(r);
    default:
        return RC_PROTOCOL;
    }
}

enum rc channels_handle(struct ssh_session *s, unsigned type, struct rd *r)
{
    if (type == MSG_CHANNEL_OPEN)
        return take_open(s, r);
    uint32_t number = rd_u32_big(r);
    struct ssh_channel *c = !r->failed && number < s->channel_slots ? s->channels[number] : NULL;
    bool is_open = c && c->state == CHANNEL_OPEN;
    /* Tolerate these messages after the peer's CLOSE. Threaded SSH libraries may still send window
     * adjustments and replies; ignore them. sshd may still send keepalive requests; answer them
     * until we have closed the channel too. A late message may even carry a channel number that we
     * have already reused. */
    if ((type == MSG_CHANNEL_WINDOW_ADJUST || type >= MSG_CHANNEL_REQUEST) &&
        (!is_open || c->close_received))
        return is_open && type == MSG_CHANNEL_REQUEST ? take_request(c, r) : RC_OK;
    if (!c || c->close_received || c->state == CHANNEL_OVER_LIMIT || c->state == CHANNEL_OFFERED)
        return RC_PROTOCOL;
    if (c->state == CHANNEL_OPENING)
        return take_answer(c, type, r);
    c->close_received = type == MSG_CHANNEL_CLOSE;
    enum rc rc = is_open ? take_while_open(c, type, r) : RC_OK;
    advance_state(c);
    return rc;
}
