/* inner - what a tunnel (ssh/client/tunnel.h) is made of. Only for the files named below.
 *
 * Each calls only those that are named after it. What
 * concerns the whole, they write down and leave to tunnel.c, which looks a moment later. */
#ifndef MOAT_SSH_CLIENT_INNER_H
#define MOAT_SSH_CLIENT_INNER_H

#include "core/base/backoff.h"
#include "core/base/list.h"
#include "core/cli/cli.h"
#include "net/io/listener.h"
#include "ssh/client/link.h"
#include "ssh/client/tunnel.h"

#define FORWARD_LISTENERS 4 /* the addresses of one name */

/* One host, and the session to it while there is one. */
struct uplink {
    struct tunnel *tunnel;
    const struct sshconf_host *host;
    struct link *link;
    struct timer retry;
    struct backoff backoff;
    uint32_t failures; /* since the last login */
    uint64_t logins;
    uint64_t since_ns; /* it is up, or away */
    char *failure;     /* the last */
    bool is_up;
    bool has_begun;            /* this session's forwards were answered, and its command started */
    size_t asked;              /* remote forwards without an answer */
    char notice[SSH_TEXT_MAX]; /* by the host meanwhile: it may explain the next answer */
    bool said_shows;
    uint64_t probed_ns;     /* 0: no probe is under way */
    uint64_t asked_at_byte; /* the session's bytes_in when somebody asked */
    uint64_t round_trip_ns; /* 0: it has not answered since somebody asked */
};

struct forward {
    struct list item;
    const struct sshconf_forward *is;
    struct uplink *uplink; /* of a local one: the first that has it */
    struct address listen; /* with the port that the server has chosen */
    struct address target; /* by the name that worked last */
    struct io_listener *listeners[FORWARD_LISTENERS];
    size_t n_listeners;
    struct timer retry;
    struct backoff backoff;
    bool listens;
    bool has_listened;
    char failure[SSH_TEXT_MAX]; /* the last: of listening, or of a connection */
    struct list conns;
    uint64_t connections;
    uint64_t bytes[2]; /* of passages that are over: to the target, and back */
};

struct tunnel {
    struct tunnel_options opt;
    struct io_loop *loop;
    struct env *env;
    struct keyring *keyring;
    struct uplink *uplinks; /* one for each host */
    struct list forwards;
    struct list waiting; /* passages */
    size_t n_waiting;
    size_t n_conns;
    size_t n_programs;
    struct io_listener *control;
    struct timer soon;
    struct timer watchdog;
    uint64_t watchdog_ns;
    bool is_service;
    bool is_ready;
    bool is_done; /* the command has ended; passages may go on */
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

/* Start the retry timer with a random delay between half and all of the next backoff delay, so that
 * clients that lose a host at the same time do not reconnect at the same time. */
static inline void tunnel_back_off(struct tunnel *t, struct timer *retry, struct backoff *b,
                                   uint32_t max_ms)
{
    uint64_t ms = backoff_next(b, TUNNEL_BACKOFF_MS_MIN, max_ms);
    env_after(t->env, retry, rng_between(t->env->rng, ms / 2, ms) * NS_PER_MS);
}

static inline struct ssh_session *uplink_session(const struct uplink *u) /* NULL: it is away */
{
    return u->is_up && !u->tunnel->is_over ? link_session(u->link) : NULL;
}

/* ---- status.c ---- */

MUST_USE enum rc status_listen(struct tunnel *t, struct err *err);

/* ---- report.c ---- */

bool report_is_healthy(const struct tunnel *t);
void report_as_text(const struct tunnel *t, struct buf *out);
void report_as_json(const struct tunnel *t, struct buf *out);

/* ---- program.c: the command, or the shell, or -W ---- */

void program_start(struct uplink *u);

/* ---- forwarding.c: where forwards listen ---- */

void forwards_open(struct uplink *u);
void forwards_close(struct tunnel *t);   /* they are still to be freed */
void forwards_request(struct uplink *u); /* after each login */
void forwards_disconnected(struct uplink *u);
/* A session's `said` and `channel`; arg is the uplink. */
void forwards_on_notice(void *arg, const char *line, bool show);
void forwards_on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open);

/* ---- passage.c: one connection through a forward ---- */

struct layer *forward_conn_from_socket(void *forward, struct io_conn *c, struct slice peer);
void forward_conn_from_channel(struct forward *f, struct ssh_channel *c,
                               const struct ssh_open *open);
void forward_conns_resume(struct tunnel *t); /* a host may have come, or the tunnel be over */
/* How many a forward has now; and the bytes of all that it has had. */
size_t forward_conns_count(const struct forward *f, uint64_t bytes[2]);

#endif
