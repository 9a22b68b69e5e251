/* sshd grants every exec, shell and subsystem request, and then runs the forced command or the
 * account's shell, which may be nologin. So the reply proves nothing, and only the output does. */
#include "access/sshprobe/sessions.h"

#include "ssh/proto/wire.h"

#define OUTPUT_MAX (64u << 10) /* bytes of a program's output that are kept */
#define SHOWN_MAX  60          /* bytes of that output in the report */
#define EXIT_MS    5000u       /* wait for a program to exit at the end of its input */
#define FORCED_MS  10000u      /* wait for a forced command, which may be meant to run for ever */
#define AGAIN_MS   3000u       /* wait for a forced command that has not exited before */

/* The command has no quotes, because a wrapper may run it without a shell. A program that only
 * repeats the command prints MARK too, but after "echo". */
#define MARK    "moat-probe-was-run"
#define COMMAND "echo " MARK
/* SSH_FXP_INIT, and the type and version of SSH_FXP_VERSION (draft-ietf-secsh-filexfer-02 4). */
#define SFTP_INIT    "\0\0\0\5\1\0\0\0\3"
#define SFTP_VERSION "\2\0\0\0\3"

struct program {
    const char *request;
    const char *argument; /* or NULL */
    struct slice input;
    struct slice proof; /* in the output */
    bool keeps_input;   /* sftp-server exits at the end of its input without replying */
    const char *success;
};

struct session {
    struct layer layer;
    struct ssh_channel *channel;
    const struct program *program; /* NULL until one is started */
    struct slice unsent;
    struct buf output;
    struct buf errors;
    bool answered;
    bool granted;
    bool proven;
    bool closed;
    bool settled; /* proven or closed */
    bool has_status;
    uint32_t status;
};

/* ---- The channel ---- */

static struct session *session_of(struct layer *l)
{
    return CONTAINER_OF(l, struct session, layer);
}

static void keep(struct buf *kept, struct slice bytes)
{
    if (kept->n < OUTPUT_MAX)
        buf_append_slice(kept, bytes);
}

static size_t count(const struct buf *text, struct slice part)
{
    size_t n = 0;
    const uint8_t *end = text->p + text->n;
    for (const uint8_t *p = text->p; (p = memmem(p, (size_t)(end - p), part.p, part.n)); p++)
        n++;
    return n;
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct session *s = session_of(l);
    if (!s->program || in.n == 0 || s->output.n >= OUTPUT_MAX)
        return RC_OK;
    keep(&s->output, in);
    if (count(&s->output, s->program->proof) > count(&s->output, SLICE_LIT(COMMAND)))
        s->settled = s->proven = true;
    return RC_OK;
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct session *s = session_of(l);
    (void)max;
    buf_append_slice(out, s->unsent);
    s->unsent = (struct slice){0};
    if (s->program && !s->program->keeps_input)
        l->below->end(l->below);
    return RC_OK;
}

static bool layer_pending(const struct layer *l)
{
    return ((const struct session *)(const void *)l)->unsent.n > 0;
}

static void layer_close(struct layer *l, enum rc why)
{
    struct session *s = session_of(l);
    (void)why;
    s->closed = s->settled = s->answered = true;
}

static void layer_ended(struct layer *l)
{
    (void)l; /* the exit status follows the end of the output */
}

static bool on_request(void *arg, struct slice name, struct slice body)
{
    struct session *s = arg;
    if (!slice_eq(name, SLICE_LIT("exit-status")))
        return false;
    s->status = rd_u32_big(&(struct rd){.in = body});
    s->has_status = true;
    return true;
}

static void on_answered(void *arg, bool yes)
{
    struct session *s = arg;
    s->answered = true;
    s->granted = yes;
}

static void on_errors(void *arg, struct slice bytes)
{
    keep(&((struct session *)arg)->errors, bytes);
}

static struct layer *on_opened(void *arg, struct ssh_channel *channel)
{
    static const struct layer_ops layer = {layer_feed, layer_emit, layer_pending, layer_close,
                                           layer_ended};
    static const struct ssh_program_ops program = {on_request, on_answered, on_errors};
    struct session *s = arg;
    s->layer.ops = &layer;
    s->channel = channel;
    ssh_channel_set_program(channel, &program, s);
    return &s->layer;
}

static struct outcome session_open(struct connection *c, struct session *s)
{
    struct opening o = {on_opened, s};
    connection_channel(c, &(struct ssh_open){SSH_CHANNEL_SESSION}, c->opt->timeout_ms, &o);
    if (o.accepted)
        return (struct outcome){OUTCOME_ALLOWED};
    if (c->lost)
        return connection_lost(c);
    if (!o.answered || o.refusal == SSH_REFUSAL_SHORTAGE)
        return (struct outcome){OUTCOME_UNKNOWN, "the server is too busy to open a session"};
    return (struct outcome){OUTCOME_DENIED};
}

static bool is_closed(void *arg)
{
    return ((const struct session *)arg)->closed;
}

static void session_close(struct connection *c, struct session *s)
{
    if (s->channel && !s->closed)
        ssh_channel_abort(s->channel, "the probe has its answer");
    while (s->channel && !s->closed) /* needs no reply from the server */
        io_loop_run_until(c->loop, IO_DRAIN_MS, is_closed, s);
    /* sshd frees a session after it has processed its input, and counts it against MaxSessions
     * until then. */
    (void)connection_sync(c);
    (void)connection_sync(c);
    buf_fini(&s->output);
    buf_fini(&s->errors);
}

static struct outcome ask(struct connection *c, struct session *s, const char *request,
                          struct slice body)
{
    if (s->closed)
        return (struct outcome){OUTCOME_UNKNOWN, "the server closed the session"};
    s->answered = s->granted = false;
    ssh_channel_request(s->channel, request, body, true);
    if (!connection_await(c, &s->answered) || c->lost)
        return connection_lost(c);
    return (struct outcome){s->granted ? OUTCOME_ALLOWED : OUTCOME_DENIED};
}

/* A session was granted before, so a refusal now says nothing about the key's rights. */
static struct outcome session_reopen(struct connection *c, struct session *s)
{
    struct outcome o = session_open(c, s);
    if (o.is == OUTCOME_DENIED)
        return (struct outcome){OUTCOME_UNKNOWN, "the server refused a further session"};
    return o;
}

/* ---- Programs ---- */

static const char *what_ran(struct connection *c, const struct session *s)
{
    const struct buf *said = s->output.n > 0 ? &s->output : &s->errors;
    int n = 0;
    if (c->kind == SERVER_HUB || c->kind == SERVER_OLD_HUB)
        return "the hub runs no programs";
    while ((size_t)n < said->n && n < SHOWN_MAX && said->p[n] >= ' ')
        n++;
    const char *who = c->has_command ? "the key's forced command" : "another program";
    const char *text =
        n > 0 ? probe_report_printf(c->report, "printed \"%.*s\"", n, (const char *)said->p)
              : "printed no text";
    if (!s->has_status)
        return probe_report_printf(c->report, "%s ran instead, and %s", who, text);
    return probe_report_printf(c->report, "%s ran instead, %s, and exited with status %u", who,
                               text, s->status);
}

/* `forced` says that another program is known to replace whatever is requested. */
static struct outcome judge(struct connection *c, const struct session *s, bool forced)
{
    if (s->proven)
        return (struct outcome){OUTCOME_ALLOWED, s->program->success};
    if (c->lost)
        return connection_lost(c);
    if (s->output.n >= OUTPUT_MAX)
        return (struct outcome){OUTCOME_UNKNOWN, "the program printed too much to be identified"};
    if (s->closed || forced)
        return (struct outcome){OUTCOME_DENIED, what_ran(c, s)};
    return (struct outcome){
        OUTCOME_UNKNOWN,
        probe_report_printf(c->report,
                            "the server started a program that did not answer or exit within %g s; "
                            "check ForceCommand and the account's shell, or raise "
                            "--command-timeout",
                            c->opt->timeout_ms / 1000.0)};
}

/* Sets *hangs if the program was still running at the timeout. */
static struct outcome run(struct connection *c, const struct program *p, bool forced, bool *hangs)
{
    AUTO(buf_fini) struct buf body = {0};
    struct session s = {0};
    struct outcome o = session_reopen(c, &s);
    if (p->argument)
        ssh_wr_string(&body, slice_str(p->argument));
    if (o.is == OUTCOME_ALLOWED) {
        s.program = p;
        s.unsent = p->input;
        if (!s.closed)
            s.layer.below->wake(s.layer.below);
        o = ask(c, &s, p->request, buf_slice(&body));
    }
    if (o.is == OUTCOME_ALLOWED) {
        uint32_t ms = c->opt->timeout_ms;
        uint32_t forced_ms = *hangs ? AGAIN_MS : FORCED_MS;
        *hangs |= !connection_wait(c, &s.settled, forced && ms > forced_ms ? forced_ms : ms);
        o = judge(c, &s, forced);
    }
    if (s.proven &&
        !s.closed) { /* the session counts against MaxSessions until the program exits */
        s.layer.below->end(s.layer.below);
        (void)connection_wait(c, &s.closed, EXIT_MS);
    }
    session_close(c, &s);
    return o;
}

static void try_programs(struct connection *c, struct outcome out[SESSION_RIGHT_COUNT])
{
    static const struct program programs[] = {
        [SESSION_EXEC] = {"exec", COMMAND, .proof = SLICE_INIT(MARK),
                          .success = "the server ran the probe's command"},
        [SESSION_SHELL] = {"shell", NULL, SLICE_INIT(COMMAND "\n"), SLICE_INIT(MARK),
                           .success = "a shell ran the probe's command"},
        [SESSION_SFTP] = {"subsystem", "sftp", SLICE_INIT(SFTP_INIT), SLICE_INIT(SFTP_VERSION),
                          true, "an SFTP server answered"},
    };
    bool hangs = false;
    bool forced = c->has_command;
    for (enum session_right r = SESSION_EXEC; r <= SESSION_SFTP; r++) {
        /* A program that ignores the end of its input stays running, so it is started again only
         * if the probe could otherwise pass: "sh; sleep 600" hangs, and still gives a shell. */
        bool is_futile = hangs && out[r - 1].is == OUTCOME_UNKNOWN;
        out[r] = is_futile ? out[r - 1] : run(c, &programs[r], forced, &hangs);
        forced = forced || (out[r].is == OUTCOME_DENIED && out[r].detail);
    }
}

/* ---- Requests that prepare a session ---- */

static void try_preparations(struct connection *c, struct session *s,
                             struct outcome out[SESSION_RIGHT_COUNT])
{
    AUTO(buf_fini) struct buf pty = {0};
    AUTO(buf_fini) struct buf x11 = {0};
    ssh_wr_string(&pty, SLICE_LIT("dumb"));
    buf_append_u32_big(&pty, 80); /* columns, rows, width and height */
    buf_append_u32_big(&pty, 24);
    buf_append_u32_big(&pty, 0);
    buf_append_u32_big(&pty, 0);
    ssh_wr_string(&pty, SLICE_LIT("\0")); /* no terminal modes */
    out[SESSION_PTY] = ask(c, s, "pty-req", buf_slice(&pty));

    out[SESSION_AGENT] = ask(c, s, "auth-agent-req@openssh.com", (struct slice){0});

    /* No program is started in this session, so the server never stores the cookie. */
    buf_append_u8(&x11, true); /* for a single connection */
    ssh_wr_string(&x11, SLICE_LIT("MIT-MAGIC-COOKIE-1"));
    ssh_wr_string(&x11, SLICE_LIT("00000000000000000000000000000000"));
    buf_append_u32_big(&x11, 0); /* the screen */
    out[SESSION_X11] = ask(c, s, "x11-req", buf_slice(&x11));
    if (connection_noticed(c, "No xauth program"))
        out[SESSION_X11].detail = "only because xauth is not installed on the server";
}

void sessions_try(struct connection *c, struct outcome out[SESSION_RIGHT_COUNT])
{
    struct session s = {0};
    struct outcome opened = session_open(c, &s);
    for (enum session_right r = 0; r < SESSION_RIGHT_COUNT; r++)
        out[r] = opened;
    if (opened.is != OUTCOME_ALLOWED)
        return;
    try_preparations(c, &s, out);
    session_close(c, &s);
    try_programs(c, out);
}
