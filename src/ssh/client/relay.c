#include "ssh/client/relay.h"

#include "core/base/mem.h"
#include "core/cli/cli.h"
#include "core/os/process.h"
#include "net/io/child.h"
#include "net/io/dial.h"
#include "net/io/listener.h"
#include "net/io/std_streams.h"
#include "net/stream/splice.h"
#include "ssh/proto/channel.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

enum { FROM, TO }; /* the ends of a splice */

struct relay {
    struct relay_options opt;
    struct io_loop *loop;
    struct io_listener *listener;
    struct ssh_session *session;
    size_t streams;
    bool met;      /* the session with the other relay was established */
    bool stopping; /* the relay is shutting down, so errors are not reported */
    struct err err;
};

struct stream {
    struct relay *relay;
    struct splice *splice;
    struct ssh_channel *offered; /* the channel that the other relay opened, or NULL */
};

PRINTF(1, 2) static void say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("moat relay: ", fmt, args);
    va_end(args);
}

static void stop_if_done(struct relay *r)
{
    if (!r->listener && !r->session && r->streams == 0)
        io_loop_stop(r->loop);
}

/* ---- Streams ---- */

static bool is_single(const struct relay *r)
{
    return r->opt.plain && !r->opt.listen;
}

static void on_done(void *arg, const struct splice *splice, enum rc why)
{
    struct stream *s = arg;
    struct relay *r = s->relay;
    if (r->opt.verbose)
        say("connection closed: %llu bytes sent, %llu bytes received",
            (unsigned long long)splice_received(splice, FROM),
            (unsigned long long)splice_received(splice, TO));
    if (is_single(r) && why != RC_OK && why != RC_END && why != RC_CLOSED)
        err_set(&r->err, why, "the relayed stream was interrupted: %s", rc_text(why));
    free(s);
    r->streams--;
    stop_if_done(r);
}

static struct stream *stream_new(struct relay *r, struct ssh_channel *offered)
{
    struct stream *s = mem_alloc(sizeof(*s));
    const struct splice_options opt = {.env = io_loop_env(r->loop), .arg = s, .done = on_done};
    *s = (struct stream){r, splice_new(&opt), offered};
    r->streams++;
    return s;
}

static void close_end(struct splice *splice, unsigned end)
{
    struct layer *layer = splice_end(splice, end);
    layer->ops->close(layer, RC_CLOSED);
}

/* Report that a stream could not be connected to its destination, and close it. */
static void fail_stream(struct stream *s, const char *why)
{
    struct relay *r = s->relay;
    struct splice *splice = s->splice;
    if (s->offered)
        ssh_channel_refuse(s->offered, SSH_REFUSAL_CONNECT_FAILED, why);
    else if (is_single(r) && !r->stopping)
        err_set(&r->err, RC_CLOSED, "%s", why);
    else if (!r->stopping)
        say("%s", why);
    if (!r->opt.listen)
        close_end(splice, FROM);
    close_end(splice, TO);
}

/* ---- Stream destinations ---- */

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct stream *s = arg;
    (void)c;
    (void)peer;
    if (s->offered)
        ssh_channel_accept(s->offered, splice_end(s->splice, FROM));
    else if (is_single(s->relay))
        io_stdio_start(s->relay->loop, splice_end(s->splice, FROM), true);
    return splice_end(s->splice, TO);
}

static void on_unreachable(void *arg, enum rc rc, const char *why)
{
    struct stream *s = arg;
    struct err err = {0};
    char addr[ADDRESS_TEXT_MAX];
    err_set(&err, rc, "cannot connect to %s: %s", address_format(s->relay->opt.connect, addr), why);
    fail_stream(s, err.text);
}

static void dial(struct stream *s, const struct address *to)
{
    char port[8];
    snprintf(port, sizeof(port), "%u", to->port);
    io_dial(s->relay->loop, &(struct io_dial_options){.path = to->is_path ? to->name : NULL,
                                                      .host = to->name,
                                                      .port = port,
                                                      .timeout_ms = RELAY_CONNECT_MS,
                                                      .stall_ms = IO_STALL_NEVER,
                                                      .pin_localhost = true,
                                                      .keepalive = true,
                                                      .arg = s,
                                                      .on_connect = on_connect,
                                                      .on_fail = on_unreachable});
}

static struct layer *on_opened(void *arg, struct ssh_channel *c)
{
    (void)c;
    return splice_end(((struct stream *)arg)->splice, TO);
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text)
{
    (void)refusal;
    fail_stream(arg, text);
}

static struct layer *on_program(void *arg, struct io_conn *c)
{
    (void)c;
    return splice_end(((struct stream *)arg)->splice, TO);
}

/* ---- Stream sources ---- */

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct ssh_opener opener = {on_opened, on_refused};
    static const struct ssh_open open = {SSH_CHANNEL_FORWARDED, {"relay", .is_path = true}};
    struct relay *r = arg;
    struct stream *s = stream_new(r, NULL);
    struct err err = {0};
    (void)c;
    (void)peer;
    if (r->opt.connect)
        dial(s, r->opt.connect);
    else if (r->session)
        ssh_channel_open(r->session, &open, &opener, s);
    else if (io_child_start(r->loop, r->opt.command, on_program, s, &err) != RC_OK)
        fail_stream(s, err.text);
    return splice_end(s->splice, FROM);
}

static void stop_listening(struct relay *r)
{
    if (r->listener)
        io_listener_close(r->listener);
    r->listener = NULL;
}

static enum rc listen_at(struct relay *r, struct address at)
{
    char text[ADDRESS_TEXT_MAX];
    struct io_listener_options opt = {
        .address = {at.is_path ? IO_ADDRESS_UNIX : IO_ADDRESS_TCP, .port = at.port, .exact = true},
        .limits.connections = IO_CONNECTIONS_MAX,
        .mode = r->opt.mode,
        .arg = r,
        .on_accept = on_accept};
    /* If the path is too long, the copy has no terminating NUL, and io_listener_bind rejects it. */
    if (at.is_path)
        memcpy(opt.address.path, at.name, sizeof(opt.address.path));
    else if (strcmp(at.name, "*") != 0)
        memcpy(opt.address.host, at.name, sizeof(opt.address.host));
    if (io_listener_bind(r->loop, &opt, &r->listener, &r->err) != RC_OK ||
        io_listener_begin(r->listener, &r->err) != RC_OK)
        return r->err.rc;
    at.port = io_listener_port(r->listener);
    if (r->opt.verbose || at.port != opt.address.port)
        say("listening on %s", address_format(&at, text));
    return RC_OK;
}

/* ---- The other relay ---- */

/* Return this relay's role. The two relays exchange their roles, to detect the mistake that both
 * listen or both connect. */
static const char *own_role(const struct relay *r)
{
    return r->opt.listen ? "--listen" : "--connect";
}

static void on_ready(void *arg)
{
    struct relay *r = arg;
    r->met = true;
    ssh_session_notify(r->session, own_role(r));
    ssh_session_keep_alive(r->session, RELAY_PROBE_MS, RELAY_PROBES);
    if (r->opt.listen && listen_at(r, *r->opt.listen) != RC_OK)
        ssh_session_end(r->session, SSH_REASON_APPLICATION, r->err.text);
}

static void on_notice(void *arg, const char *line, bool show)
{
    struct relay *r = arg;
    (void)show;
    if (!r->met) {
        say("output from the remote side: %s", line);
    } else if (strcmp(line, own_role(r)) == 0) {
        err_set(&r->err, RC_INVALID,
                "both relays were started with %s; one must listen and the other must connect",
                line);
        ssh_session_end(r->session, SSH_REASON_APPLICATION, r->err.text);
    }
}

static void on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open)
{
    struct relay *r = arg;
    if (r->opt.connect && open->kind == SSH_CHANNEL_FORWARDED)
        dial(stream_new(r, c), r->opt.connect);
    else
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED,
                           "the remote relay does not accept this kind of stream");
}

/* Handle the end of the session. A relay started by another relay exits normally when its parent
 * disconnects. For the parent, losing the child is an error. */
static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct relay *r = arg;
    r->session = NULL;
    stop_listening(r);
    stop_if_done(r);
    if (r->stopping)
        return;
    if (!r->met && r->opt.command)
        err_set(&r->err, rc, "the command %s did not connect to another moat relay: %s",
                r->opt.command[0], why);
    else if (!r->met)
        err_set(&r->err, rc,
                "standard input is not connected to another moat relay; to relay a single plain "
                "stream, run `moat relay ADDRESS`");
    else if (r->opt.command || rc != RC_CLOSED)
        err_set(&r->err, rc, "lost the connection to the other relay: %s", why);
}

static struct layer *start_session(void *arg, struct io_conn *c)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, on_channel,
                                               .notice = on_notice};
    struct relay *r = arg;
    (void)c;
    r->session = ssh_session_bare(&(struct ssh_session_options){io_loop_env(r->loop), &ops, r});
    return ssh_session_layer(r->session);
}

/* ---- Start and stop ---- */

static void on_signal(void *arg, int signum)
{
    struct relay *r = arg;
    (void)signum;
    r->stopping = true;
    io_loop_stop(r->loop);
}

static enum rc start(struct relay *r)
{
    const struct relay_options *opt = &r->opt;
    if (opt->listen && (opt->connect || opt->plain))
        return listen_at(r, *opt->listen);
    if (opt->command)
        return io_child_start(r->loop, opt->command, start_session, r, &r->err);
    if (opt->plain)
        dial(stream_new(r, NULL), opt->connect);
    else
        io_stdio_start(r->loop, start_session(r, NULL), true);
    return RC_OK;
}

enum rc relay_run(const struct relay_options *opt, struct err *err)
{
    struct relay r = {.opt = *opt};
    (void)signal(SIGPIPE, SIG_IGN);
    process_raise_fd_limit();
    if (io_loop_new(&(struct io_loop_options){.command = true}, &r.loop, &r.err) == RC_OK &&
        io_loop_on_signal(r.loop, on_signal, &r, &r.err) == RC_OK && start(&r) == RC_OK)
        io_loop_run(r.loop);
    r.stopping = true;
    stop_listening(&r);
    io_loop_free(r.loop);
    return r.err.rc == RC_OK ? RC_OK : err_set(err, r.err.rc, "%s", r.err.text);
}
