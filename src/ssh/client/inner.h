/* inner - the structs and functions shared by the files that implement ssh/client/tunnel.h.
 *
 * Each file listed below calls only the files listed after it. A file that changes the tunnel's
 * overall state calls tunnel_changed, and tunnel.c handles the change from a zero-delay timer. */
#ifndef MOAT_SSH_CLIENT_INNER_H
#define MOAT_SSH_CLIENT_INNER_H

#include "core/base/backoff.h"
#include "core/base/list.h"
#include "core/cli/cli.h"
#include "net/io/listener.h"
#include "ssh/client/link.h"
#include "ssh/client/tunnel.h"

#define FORWARD_LISTENERS 4 /* maximum number of addresses that one forward listens on */

/* One SSH host of a tunnel, and the current session to it, if any. */
struct server_conn {
    struct tunnel *tunnel;
    const struct sshconf_host *host;
    struct link *link;
    struct timer retry;
    struct ssh_retry history;
    enum ssh_retry_host seen; /* from the last link that the host has greeted */
    uint32_t failures;        /* failed attempts since the last login */
    uint64_t logins;
    uint64_t since_ns; /* when the host last connected or disconnected */
    char *failure;     /* the last error message */
    bool is_up;
    bool has_begun; /* this session's forward requests were answered, and its command was started */
    size_t asked;   /* number of remote forward requests without a reply */
    /* the server's last debug message, which may explain its next reply */
    char notice[SSH_TEXT_MAX];
    bool said_shows;
    uint64_t probed_ns; /* when the unanswered keepalive probe was sent; 0 if there is none */
    /* bytes received in the session when `moat tunnel status` last queried the tunnel */
    uint64_t asked_at_byte;
    /* round-trip time; 0 if the host has not replied since the last status query */
    uint64_t round_trip_ns;
};

struct forward_failure {
    uint64_t at_s; /* Unix time; 0 if there is no failure */
    char text[SSH_TEXT_MAX];
};

struct forward {
    struct list item;
    const struct sshconf_forward *is;
    struct server_conn *server; /* for a local forward, the first host that is configured with it */
    struct address listen;      /* includes the port that the server allocated */
    /* the forward's target, using the host name that the server last accepted */
    struct address target;
    struct io_listener *listeners[FORWARD_LISTENERS];
    size_t n_listeners;
    bool has_family[2]; /* whether the forward listens on IPv4 [0] and on IPv6 [1] */
    struct timer retry;
    struct backoff backoff;
    bool listens;
    bool has_listened;
    struct forward_failure failure; /* the last error, from listening or from a connection */
    struct forward_failure failing; /* the error of the latest connection to a fixed target */
    struct list conns;
    uint64_t connections;
    uint64_t bytes[2]; /* totals of closed connections: to the target, and from the target */
};

struct tunnel {
    struct tunnel_options opt;
    struct io_loop *loop;
    struct env *env;
    struct keyring *keyring;
    struct server_conn *servers; /* one for each host */
    struct list forwards;
    struct list waiting; /* forwarded connections that are waiting until an SSH host is connected */
    size_t n_waiting;
    size_t n_conns;
    size_t n_programs;
    struct io_listener *control;
    struct timer soon;
    struct timer watchdog;
    uint64_t watchdog_ns;
    bool is_service;
    bool is_ready;
    bool is_done; /* the remote command has exited; forwarded connections may continue */
    bool is_over;
    int status;
};

static inline void tunnel_changed(struct tunnel *t)
{
    env_after(t->env, &t->soon, 0);
}

static inline void tunnel_end(struct tunnel *t, int status)
{
    t->status = t->is_over ? t->status : status;
    t->is_over = true;
    tunnel_changed(t);
}

PRINTF(3, 4)
static inline void tunnel_log(const struct tunnel *t, enum sshconf_log level, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (level <= t->opt.hosts[0]->log_level)
        cli_print_escaped(level == SSHCONF_LOG_DEBUG ? "debug1: " : "", fmt, args);
    va_end(args);
}

static inline struct forward_failure tunnel_failure(const struct tunnel *t, const char *text)
{
    struct forward_failure failure = {t->env->clock->wall_ns(t->env->clock) / NS_PER_S};
    snprintf(failure.text, sizeof(failure.text), "%s", text);
    return failure;
}

/* Start the retry timer with a random delay between half and all of the next backoff delay, so that
 * clients that lose a host at the same time do not reconnect at the same time. */
static inline void tunnel_back_off(struct tunnel *t, struct timer *retry, struct backoff *b,
                                   uint32_t max_ms)
{
    uint64_t ms = backoff_next(b, TUNNEL_BACKOFF_MS_MIN, max_ms);
    env_after(t->env, retry, rng_between(t->env->rng, ms / 2, ms) * NS_PER_MS);
}

static inline struct ssh_session *server_conn_session(
    const struct server_conn
        *u) /* Return the session to the host, or NULL if the host is not connected. */
{
    return u->is_up && !u->tunnel->is_over ? link_session(u->link) : NULL;
}

/* ---- status.c ---- */

MUST_USE enum rc status_listen(struct tunnel *t, struct err *err);

/* ---- report.c ---- */

bool report_is_healthy(const struct tunnel *t, bool strict);
void report_as_text(const struct tunnel *t, bool only_problems, struct buf *out);
void report_as_json(const struct tunnel *t, struct buf *out);

/* ---- program.c: the remote command, the shell, or -W ---- */

void program_start(struct server_conn *u);

/* ---- forwarding.c: the listeners of forwards ---- */

void forwards_open(struct server_conn *u);
/* Stop listening. The caller still has to free the forwards. */
void forwards_close(struct tunnel *t);
/* Request the host's remote forwards. Called after each login. */
void forwards_request(struct server_conn *u);
void forwards_disconnected(struct server_conn *u);
/* The SSH session's `notice` and `channel` callbacks. `arg` is the struct server_conn. */
void forwards_on_notice(void *arg, const char *line, bool show);
void forwards_on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open);

/* ---- forward_conn.c: one forwarded connection ---- */

struct layer *forward_conn_from_socket(void *forward, struct io_conn *c, struct slice peer);
void forward_conn_from_channel(struct forward *f, struct ssh_channel *c,
                               const struct ssh_open *open);
/* Retry the forwarded connections that are waiting for an SSH host. Called after a host has
 * connected or the tunnel has ended. */
void forward_conns_resume(struct tunnel *t);
/* Return the number of open connections of a forward, and store the byte totals of all its past and
 * present connections. */
size_t forward_conns_count(const struct forward *f, uint64_t bytes[2]);

#endif
