/* Encoding and queuing of outgoing SSH messages, and other helpers that all parts of a session
 * use. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "ssh/proto/inner.h"

#include <stdarg.h>
#include <stdio.h>

static void pack(struct buf *out, const char *form, va_list fields)
{
    for (; *form; form++) {
        if (*form == 'b')
            buf_append_u8(out, (uint8_t)va_arg(fields, int));
        else if (*form == 'u')
            buf_append_u32_big(out, va_arg(fields, uint32_t));
        else if (*form == 't')
            ssh_wr_string(out, slice_str(va_arg(fields, const char *)));
        else if (*form == 's')
            ssh_wr_string(out, va_arg(fields, struct slice));
        else
            buf_append_slice(out, va_arg(fields, struct slice));
    }
}

void ssh_pack(struct buf *out, const char *form, ...)
{
    va_list fields;
    va_start(fields, form);
    pack(out, form, fields);
    va_end(fields);
}

/* Key exchange messages are encrypted immediately, with the current keys. All other messages are
 * queued as plaintext and encrypted later. Callers may therefore send those at any time, even
 * during a key exchange or while another packet is being built. */
void ssh_send(struct ssh_session *s, enum ssh_message type, const char *form, ...)
{
    bool at_once = type >= MSG_EXT_INFO && type <= MSG_KEX_REPLY;
    struct buf *to = at_once ? &s->sealed : &s->queued;
    size_t begun = to->n;
    va_list fields;
    if (ssh_is_over(s))
        return;
    if (at_once)
        (void)ssh_packet_begin(to);
    else
        buf_append_u32_big(to, 0);
    buf_append_u8(to, (uint8_t)type);
    va_start(fields, form);
    pack(to, form, fields);
    va_end(fields);
    if (at_once)
        ssh_packet_seal(&s->out, to, begun);
    else
        store_u32_big(to->p + begun, (uint32_t)(to->n - begun - 4));
    if (s->sealed.n + s->queued.n > SSH_UNREAD_MAX)
        ssh_fail(s, RC_LIMIT, SSH_REASON_PROTOCOL,
                 "the peer is not reading: too many messages are queued");
    ssh_wake(s);
}

void ssh_flush(struct ssh_session *s, struct buf *out)
{
    buf_append_slice(out, buf_slice(&s->sealed));
    buf_fini(&s->sealed);
    if (s->muted)
        return;
    for (struct rd r = {.in = buf_slice(&s->queued)}; r.in.n > 0;) {
        size_t begun = ssh_packet_begin(out);
        buf_append_slice(out, ssh_rd_string(&r));
        ssh_packet_seal(&s->out, out, begun);
    }
    buf_fini(&s->queued);
}

void ssh_wake(struct ssh_session *s)
{
    if (s->layer.below)
        s->layer.below->wake(s->layer.below);
}

void ssh_set_phase(struct ssh_session *s, enum ssh_phase next)
{
    static const unsigned moves[PHASE_COUNT] = {
        [PHASE_VERSION] = TO(PHASE_KEYS) | TO(PHASE_ADMITTED) | TO(PHASE_ENDING),
        [PHASE_KEYS] = TO(PHASE_SERVICE) | TO(PHASE_ENDING),
        [PHASE_SERVICE] = TO(PHASE_LOGIN) | TO(PHASE_ENDING),
        [PHASE_LOGIN] = TO(PHASE_ADMITTED) | TO(PHASE_ENDING),
        [PHASE_ADMITTED] = TO(PHASE_READY) | TO(PHASE_ENDING),
        [PHASE_READY] = TO(PHASE_ENDING),
        [PHASE_ENDING] = TO(PHASE_CLOSED),
    };
    if (ssh_is_over(s) && next < PHASE_ENDING) /* a send or callback may have ended the session */
        return;
    must(moves[s->phase] & TO(next));
    s->phase = next;
}

void ssh_resume(struct ssh_session *s)
{
    must(s->asking);
    s->asking = false;
    env_after(s->env, &s->soon, 0);
}

enum rc ssh_fail(struct ssh_session *s, enum rc rc, enum ssh_reason reason, const char *fmt, ...)
{
    char why[SSH_TEXT_MAX];
    va_list args;
    if (ssh_is_over(s))
        return rc;
    va_start(args, fmt);
    vsnprintf(why, sizeof(why), fmt, args);
    va_end(args);
    ssh_set_phase(s, PHASE_ENDING);
    s->rc = rc;
    s->why = mem_strdup(why);
    s->disconnect_reason = reason;
    env_after(s->env, &s->soon, 0);
    ssh_wake(s);
    return rc;
}

const char *ssh_escape_text(struct slice text, char out[SSH_TEXT_MAX])
{
    text_show(text, out, SSH_TEXT_MAX);
    return out;
}

struct slice ssh_truncate_text(const char *text)
{
    size_t n = strnlen(text, SSH_TEXT_MAX - 1);
    /* do not split a UTF-8 character; peers reject that */
    while (n > 0 && (text[n] & 0xc0) == 0x80)
        n--;
    return slice_of(text, n);
}
