/* Connects standard input and output to a remote command (RFC 4254 6.5) or, with -W, to a forwarded
 * address. A command that is restarted at each login gets no input, and its output is written as it
 * arrives. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "net/io/std_streams.h"
#include "net/stream/splice.h"
#include "ssh/client/inner.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>
#include <unistd.h>

/* A layer that keeps the SSH channel open until the command's exit status arrives. It sits between
 * the channel and the splice, which copies standard input and output. Without this layer, the
 * splice would close the channel as soon as both directions have ended, and the exit status would
 * be lost. */
struct far_program {
    struct layer layer;
    struct layer_below below;
    struct layer *above; /* NULL if there is no splice */
    struct server_conn *server;
    bool has_ended; /* the remote program's output has ended */
    int status;
};

static void program_free(struct far_program *p, bool is_done)
{
    struct tunnel *t = p->server->tunnel;
    if (is_done && !t->is_over)
        t->status = p->status;
    t->is_done |= is_done;
    t->n_programs--;
    tunnel_changed(t);
    free(p);
}

static void print(struct far_program *p, int fd, struct slice bytes)
{
    if (fd_write_all(fd, bytes) != RC_OK && fd == STDOUT_FILENO)
        tunnel_end(p->server->tunnel, TUNNEL_FAILED);
}

/* ---- Calls from the splice to the channel ---- */

static struct layer_below *channel_of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct far_program, below)->layer.below;
}

static void below_wake(struct layer_below *b)
{
    channel_of(b)->wake(channel_of(b));
}

static void below_pause(struct layer_below *b, bool paused)
{
    channel_of(b)->pause(channel_of(b), paused);
}

static void below_end(struct layer_below *b)
{
    channel_of(b)->end(channel_of(b));
}

static void below_finish(struct layer_below *b)
{
    if (CONTAINER_OF(b, struct far_program, below)->has_ended)
        below_end(b);
    else /* standard output was closed before the remote output ended */
        channel_of(b)->finish(channel_of(b));
}

/* ---- Calls from the channel to the splice ---- */

static struct far_program *program_of(struct layer *l)
{
    return CONTAINER_OF(l, struct far_program, layer);
}

static enum rc program_feed(struct layer *l, struct slice in)
{
    if (program_of(l)->above)
        return program_of(l)->above->ops->feed(program_of(l)->above, in);
    print(program_of(l), STDOUT_FILENO, in);
    return RC_OK;
}

static enum rc program_emit(struct layer *l, struct buf *out, size_t max)
{
    if (program_of(l)->above)
        return program_of(l)->above->ops->emit(program_of(l)->above, out, max);
    l->below->end(l->below);
    return RC_OK;
}

static bool program_pending(const struct layer *l)
{
    const struct far_program *p = (const void *)l;
    return p->above && p->above->ops->pending(p->above);
}

static void program_ended(struct layer *l)
{
    program_of(l)->has_ended = true;
    if (program_of(l)->above)
        program_of(l)->above->ops->ended(program_of(l)->above);
    /* The remote side has sent EOF. `ssh -W` would exit now. moat does so only if standard input is
     * a terminal; otherwise it keeps forwarding the input until EOF. */
    if (program_of(l)->server->tunnel->opt.stdio && isatty(STDIN_FILENO))
        l->below->finish(l->below);
}

static void program_close(struct layer *l, enum rc why)
{
    struct far_program *p = program_of(l);
    if (p->server->tunnel->opt.stdio && why != RC_CLOSED)
        p->status = 0;
    if (p->above)
        p->above->ops->close(p->above, why);
    else
        program_free(p, why != RC_CLOSED);
}

static void on_done(void *arg, const struct splice *s, enum rc why)
{
    struct far_program *p = arg;
    (void)s;
    if (why != RC_OK && why != RC_END && why != RC_CLOSED) {
        tunnel_log(p->server->tunnel, SSHCONF_LOG_ERROR, "cannot write to standard output: %s",
                   rc_text(why));
        p->status = TUNNEL_FAILED;
    }
    program_free(p, true);
}

static void splice_to_stdio(struct far_program *p)
{
    struct tunnel *t = p->server->tunnel;
    struct splice *s =
        splice_new(&(struct splice_options){.env = t->env, .arg = p, .done = on_done});
    p->above = splice_end(s, 1);
    p->above->below = &p->below;
    io_stdio_start(t->loop, splice_end(s, 0), !p->server->host->stdin_null);
}

/* ---- Running a remote command or shell ---- */

static const char *kind_of(const struct sshconf_host *host)
{
    return !host->remote_command ? "shell" : host->subsystem ? "subsystem" : "exec";
}

static bool on_request(void *arg, struct slice name, struct slice body)
{
    struct far_program *p = arg;
    struct rd r = {.in = body};
    uint32_t status = rd_u32_big(&r);
    if (!slice_eq(name, SLICE_LIT("exit-status")) || r.failed)
        return false;
    p->status = status < TUNNEL_FAILED ? (int)status : TUNNEL_FAILED;
    return true;
}

static void on_answered(void *arg, bool yes)
{
    const struct server_conn *u = ((struct far_program *)arg)->server;
    if (yes)
        return;
    tunnel_log(u->tunnel, SSHCONF_LOG_ERROR,
               "%s request failed on channel 0\n"
               "If you only need port forwarding, add -N.",
               kind_of(u->host));
    tunnel_end(u->tunnel, TUNNEL_FAILED);
}

static void on_errors(void *arg, struct slice bytes)
{
    print(arg, STDERR_FILENO, bytes);
}

static struct layer *on_session(void *arg, struct ssh_channel *c)
{
    static const struct ssh_program_ops ops = {on_request, on_answered, on_errors};
    AUTO(buf_fini) struct buf body = {0};
    struct far_program *p = arg;
    const struct sshconf_host *host = p->server->host;
    if (host->remote_command)
        ssh_wr_string(&body, slice_str(host->remote_command));
    ssh_channel_set_program(c, &ops, p);
    ssh_channel_request(c, kind_of(host), buf_slice(&body), true);
    if (!p->server->tunnel->opt.reconnect)
        splice_to_stdio(p);
    return &p->layer;
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text, const char *why)
{
    struct far_program *p = arg;
    const struct tunnel *t = p->server->tunnel;
    if (refusal != SSH_REFUSAL_LOST)
        tunnel_log(t, SSHCONF_LOG_ERROR, "channel 0: open failed: %s: %s\n%s%s",
                   ssh_refusal_text(refusal), text, t->opt.stdio ? "stdio forwarding failed\n" : "",
                   why);
    program_free(p, refusal != SSH_REFUSAL_LOST);
}

static void on_no_session(void *arg, enum ssh_refusal refusal, const char *text)
{
    on_refused(arg, refusal, text, "If you only need port forwarding, add -N.");
}

/* ---- Forwarding standard I/O to an address (-W) ---- */

static struct layer *on_stdio_channel(void *arg, struct ssh_channel *c,
                                      const struct address *accepted, const char *note)
{
    struct far_program *p = arg;
    (void)c;
    (void)accepted;
    if (note)
        tunnel_log(p->server->tunnel, SSHCONF_LOG_INFO, "%s", note);
    splice_to_stdio(p);
    return &p->layer;
}

void program_start(struct server_conn *u)
{
    static const struct layer_ops ops = {program_feed, program_emit, program_pending, program_close,
                                         program_ended};
    static const struct ssh_opener opener = {on_session, on_no_session};
    struct tunnel *t = u->tunnel;
    struct far_program *p = mem_alloc(sizeof(*p));
    *p = (struct far_program){.layer.ops = &ops,
                              .below = {below_wake, below_pause, below_finish, below_end},
                              .server = u,
                              .status = TUNNEL_FAILED};
    t->n_programs++;
    if (t->opt.stdio)
        direct_open(server_conn_session(u), &(struct direct_options){.addr = *t->opt.stdio,
                                                                     .names = t->opt.names,
                                                                     .arg = p,
                                                                     .opened = on_stdio_channel,
                                                                     .refused = on_refused});
    else
        ssh_channel_open(server_conn_session(u), &(struct ssh_open){SSH_CHANNEL_SESSION}, &opener,
                         p);
}
