/* ssh_session - an arbitrary SSH session, and stubs for the functions that send its messages.
 *
 * ssh_set_phase is the real function, so the proofs also show that each change of phase is
 * allowed. */
#ifndef PROOFS_LIB_SSH_SESSION_H
#define PROOFS_LIB_SSH_SESSION_H

#include "lib/ssh_wire.h"

#include "ssh/proto/send.c"

STUBS(ssh_fail, ssh_send, ssh_pack, ssh_escape_text, env_now_ns, env_after);

/* The proof must set each further pointer that the code uses. */
static void havoc_session(struct ssh_session *s, const struct ssh_role *role)
{
    HAVOC(*s);
    ASSUME((unsigned)s->phase < PHASE_COUNT);
    s->role = role;
}

/* The real function formats the reason into a buffer of fixed size, and ends the session. */
enum rc stub_ssh_fail(struct ssh_session *s, enum rc rc, enum ssh_reason reason, const char *fmt,
                      ...)
{
    CHECK_FORMAT(fmt);
    if (!ssh_is_over(s))
        s->phase = PHASE_ENDING;
    return rc;
}

static void check_fields(const char *form, va_list fields)
{
    for (; *form; form++) {
        if (*form == 't')
            CHECK(is_string(va_arg(fields, const char *)));
        else if (*form == 's' || *form == 'r')
            CHECK(is_slice(va_arg(fields, struct slice)));
        else
            (void)va_arg(fields, char);
    }
}

/* The real function only appends the fields to the buffer, which may move. */
void stub_ssh_pack(struct buf *out, const char *form, ...)
{
    va_list fields;
    va_start(fields, form);
    size_t before = out->n;
    CHECK(is_buf(out));
    free(out->p);
    check_fields(form, fields);
    va_end(fields);
    *out = any_buf();
    ASSUME(out->n >= before);
}

/* Sending ends the session if too many messages are queued. */
void stub_ssh_send(struct ssh_session *s, enum ssh_message type, const char *form, ...)
{
    va_list fields;
    va_start(fields, form);
    check_fields(form, fields);
    va_end(fields);
    if (!ssh_is_over(s) && any_bool())
        s->phase = PHASE_ENDING;
}

/* The real function only calls text_show. */
const char *stub_ssh_escape_text(struct slice text, char out[SSH_TEXT_MAX])
{
    CHECK(is_slice(text) && can_write(out, SSH_TEXT_MAX));
    out[SSH_TEXT_MAX - 1] = '\0';
    return out;
}

/* The clock may show any time. */
uint64_t stub_env_now_ns(const struct env *env)
{
    return ANY(uint64_t);
}

/* A timer fires only after the current call has returned to the event loop. */
void stub_env_after(struct env *env, struct timer *t, uint64_t delay_ns)
{
}

#endif
