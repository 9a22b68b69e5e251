/* The input of an SSH session, for all inputs: the version line, and the routing of packets. The
 * handlers of channels and global requests are stubs, because they run only after the login. */
#include "lib/ssh_session.h"

STUBS(slice_skip, ssh_rd_string);
/* These get no bytes of the input. They limit the CPU time, and start rekeying and keepalives.
 * exchange_wants gets only the message type, and ssh_exchange.c proves it. */
IGNORES(share_allows, share_charge, exchange_wants, exchange_if_due, ssh_session_keep_alive);

/* A bare session has no role, and skips the key exchange and the login. */
static bool is_session(const struct ssh_session *s)
{
    return (unsigned)s->phase < PHASE_COUNT && is_buf(&s->version) &&
           (s->role || s->phase == PHASE_VERSION || s->phase >= PHASE_ADMITTED);
}

static bool reads_packets(const struct ssh_session *s)
{
    return s->phase != PHASE_VERSION && s->phase != PHASE_ADMITTED && !ssh_is_over(s);
}

#define LOOP_is_printable_1 INDUCTION(true, HAVOC(i))
#define LOOP_handle_input_1                                                                        \
    INDUCTION(is_session(s), havoc_slice(&in), HAVOC(s->phase), HAVOC(s->asking))

#include "ssh/proto/session.c"

/* ---- The handlers and the application ---- */

static enum rc any_effect(struct ssh_session *s)
{
    HAVOC(s->phase);
    HAVOC(s->asking);
    ASSUME(is_session(s));
    return ANY(enum rc);
}

enum rc exchange_handle(struct ssh_session *s, struct slice payload)
{
    CHECK(s->role && reads_packets(s) && is_payload(payload));
    return any_effect(s);
}

/* ssh_login.c proves the server's handle_message. The client's has no proof, because it runs only
 * after the server has signed with a host key that the client trusts. */
static enum rc handle_login(struct ssh_session *s, unsigned type, struct rd *r)
{
    CHECK((s->phase == PHASE_SERVICE || s->phase == PHASE_LOGIN) && is_payload(r->in));
    return any_effect(s);
}

enum rc channels_handle(struct ssh_session *s, unsigned type, struct rd *r)
{
    CHECK(s->phase == PHASE_READY && is_payload(r->in));
    return any_effect(s);
}

enum rc requests_handle(struct ssh_session *s, unsigned type, struct rd *r)
{
    return channels_handle(s, type, r);
}

static void on_notice(void *arg, const char *line, bool show)
{
    CHECK(is_string(line));
}

static void on_ready(void *arg)
{
    (void)any_effect(arg);
}

static struct ssh_session *any_session(void)
{
    static struct ssh_role role = {.handle_message = handle_login};
    static struct ssh_session_ops ops = {.ready = on_ready};
    static struct ssh_session s;
    role.is_server = any_bool();
    ops.notice = any_bool() ? on_notice : NULL;
    havoc_session(&s, any_bool() ? &role : NULL);
    s.ops = &ops;
    s.arg = &s;
    s.version = any_buf();
    s.early = any_buf();
    ASSUME(is_session(&s));
    return &s;
}

/* ---- Stubs ---- */

/* ssh_packet.c proves this. */
enum rc ssh_packet_open(struct ssh_packets *p, struct slice *in, uint8_t plain[SSH_PACKET_MAX],
                        struct slice *payload)
{
    CHECK(can_write(plain, SSH_PACKET_MAX));
    havoc_slice(in);
    if (any_bool())
        return any_failure();
    *payload = any_slice_of(1 + any_up_to(SSH_PACKET_MAX - 1));
    return RC_OK;
}

/* Unlike the model, this stores the byte, so that the version's terminator can be checked. */
void stub_buf_append_u8(struct buf *b, uint8_t v)
{
    *buf_extend(b, 1) = v;
}

void stub_take_line(struct ssh_session *s, struct slice *in)
{
    CHECK(is_session(s) && s->phase == PHASE_VERSION && in->n > 0);
    havoc_slice(in);
    (void)any_effect(s);
}

void stub_take_packet(struct ssh_session *s, struct slice *in, uint8_t plain[SSH_PACKET_MAX])
{
    CHECK(is_session(s) && reads_packets(s) && can_write(plain, SSH_PACKET_MAX));
    havoc_slice(in);
    (void)any_effect(s);
}

/* ---- Proofs ---- */

void prove_input(void)
{
    STUBS(take_line, take_packet);
    PLANTED("ssh/proto/session.c", "mem_alloc(SSH_PACKET_MAX)", "mem_alloc(SSH_PACKET_MAX - 1)");
    CHECK(is_session(&(struct ssh_session){0}));
    struct ssh_session *s = any_session();
    handle_input(s, any_slice());
    CHECK(is_session(s) && is_buf(&s->early));
    REACH(s->phase == PHASE_READY);
}

void prove_version(void)
{
    STUBS(buf_append_u8);
    PLANTED("ssh/proto/session.c", "s->version.n > 0 && ", "");
    struct ssh_session *s = any_session();
    struct slice in = any_slice();
    ASSUME(s->phase == PHASE_VERSION && in.n > 0); /* see stub_take_line */
    take_line(s, &in);
    CHECK(is_session(s) && is_slice(in));
    CHECK(s->phase != PHASE_KEYS || s->facts.version[s->version.n - 1] == '\0');
    REACH(s->phase == PHASE_KEYS);
}

void prove_packet(void)
{
    IGNORES(
        layer_emit); /* never called, but CBMC considers it for each pointer of a similar type */
    PLANTED("ssh/proto/session.c", "had_data = payload.p[0]", "had_data = payload.p[1]");
    struct ssh_session *s = any_session();
    struct slice in = any_slice();
    ASSUME(reads_packets(s)); /* see stub_take_packet */
    take_packet(s, &in, any_plain());
    CHECK(is_session(s) && is_slice(in));
    REACH(s->phase == PHASE_ADMITTED);
}
