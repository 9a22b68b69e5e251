#include "ssh/client/tunnel.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/os/notify.h"
#include "core/os/process.h"
#include "ssh/client/inner.h"
#include "ssh/client/pause.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define STEADY_NS (2ull * NS_PER_S)  /* a shorter session counts as a failure */
#define LOOK_NS   (5ull * NS_PER_MS) /* interval between checks of closing channels */

static void notify(const struct tunnel *t, const char *state)
{
    enum rc rc = t->is_service ? notify_send(state) : RC_OK;
    if (rc != RC_OK)
        tunnel_log(t, SSHCONF_LOG_DEBUG, "cannot send %s to $NOTIFY_SOCKET: %s", state,
                   rc_text(rc));
}

/* ---- The connection to one SSH host ---- */

static void on_login(void *arg)
{
    struct server_conn *u = arg;
    uint64_t now_ns = env_now_ns(u->tunnel->env);
    if (u->failure)
        tunnel_log(u->tunnel, SSHCONF_LOG_INFO, "%s to %s after %.1f s.",
                   u->logins ? "Reconnected" : "Connected", u->host->alias,
                   (double)(now_ns - u->since_ns) / NS_PER_S);
    u->is_up = true;
    u->logins++;
    u->failures = 0;
    u->since_ns = now_ns;
    forwards_request(u);
    tunnel_changed(u->tunnel);
}

/* Report whether the host is reachable but one side rejects the other. Such an error needs an
 * operator. */
static bool is_refusal(enum rc rc)
{
    return rc == RC_FOREIGN || rc == RC_PERMISSION || rc == RC_UNSUPPORTED || rc == RC_INVALID;
}

/* Report whether sshd has refused the login of a systemd service. If the tunnel exited, systemd
 * would restart it within seconds, until fail2ban bans this machine. */
static bool is_refused_service(const struct server_conn *u)
{
    const enum ssh_retry_result result = u->history.result;
    return (result == SSH_ATTEMPT_REFUSED || result == SSH_ATTEMPT_CLOSED) &&
           u->history.host == SSH_HOST_DEFENDED && u->tunnel->opt.reconnect &&
           environment_get("NOTIFY_SOCKET");
}

static bool tries_again(const struct server_conn *u, enum rc rc)
{
    const struct tunnel_options *opt = &u->tunnel->opt;
    if (u->logins > 0 || is_refused_service(u))
        return opt->reconnect;
    return !is_refusal(rc) && u->failures != opt->first_attempts;
}

/* Report whether the host disconnected with SSH_REASON_TOO_MANY (12). The message has OpenSSH's
 * format, so matching its text is reliable. */
static bool is_overloaded(const struct server_conn *u, enum rc rc)
{
    return rc == RC_END && strstr(u->failure, ":12: ");
}

static void try_later(struct server_conn *u, enum rc rc)
{
    struct env *env = u->tunnel->env;
    uint64_t least_ms = TUNNEL_BACKOFF_MS_MIN;
    if (is_overloaded(u, rc) || is_refusal(rc))
        least_ms = TUNNEL_BACKOFF_MS_LATE;
    /* As in ssh, the few attempts of ConnectionAttempts are about a second apart. */
    bool is_counted = u->logins == 0 && u->tunnel->opt.first_attempts > 0;
    if (is_counted)
        least_ms = max_u64(least_ms, TUNNEL_BACKOFF_MS_EARLY);
    uint64_t least_ns = env_now_ns(env) + rng_between(env->rng, least_ms / 2, least_ms) * NS_PER_MS;
    uint64_t due_ns = is_counted ? 0 : ssh_retry_due_ns(&u->history, SSH_SHARE_CLIENT);
    timer_start(env->timers, &u->retry, max_u64(least_ns, due_ns));
}

static void note_outcome(struct server_conn *u)
{
    struct env *env = u->tunnel->env;
    struct link_outcome outcome = link_outcome(u->link);
    if (u->is_up && env_now_ns(env) - u->since_ns < STEADY_NS)
        outcome.result = SSH_ATTEMPT_FAILED;
    u->seen = outcome.is_greeted ? outcome.host : u->seen;
    u->history.host = pause_host_kind(u->host, u->seen);
    ssh_retry_end(&u->history, outcome.result, env_now_ns(env), rng_below(env->rng, UINT32_MAX));
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct server_conn *u = arg;
    struct tunnel *t = u->tunnel;
    bool is_news = u->failures++ == 0 || strcmp(u->failure, why) != 0;
    note_outcome(u);
    if (u->is_up)
        u->since_ns = env_now_ns(t->env);
    u->link = NULL;
    u->is_up = u->has_begun = false;
    free(u->failure);
    u->failure = mem_strdup(why);
    forwards_disconnected(u);
    tunnel_changed(t);
    if (t->is_over || t->is_done)
        return;
    tunnel_log(t, is_news ? SSHCONF_LOG_ERROR : SSHCONF_LOG_DEBUG, "%s", why);
    if (!tries_again(u, rc))
        return;
    if (is_refused_service(u)) /* otherwise, systemd's start timeout would restart the tunnel */
        notify(t, NOTIFY_READY);
    if (u->history.refusals == 1 && u->history.host == SSH_HOST_DEFENDED)
        tunnel_log(t, SSHCONF_LOG_INFO,
                   "Reconnecting to %s in 12 minutes, to avoid a ban. To try now, restart "
                   "the tunnel.",
                   u->host->alias);
    else if (u->failures == 1)
        tunnel_log(t, SSHCONF_LOG_INFO, "Reconnecting to %s.", u->host->alias);
    try_later(u, rc);
}

static void connect_now(struct timer *retry)
{
    static const struct ssh_session_ops ops = {.ready = on_login,
                                               .closed = on_closed,
                                               .channel = forwards_on_channel,
                                               .notice = forwards_on_notice};
    struct server_conn *u = CONTAINER_OF(retry, struct server_conn, retry);
    const struct tunnel *t = u->tunnel;
    if (t->is_over)
        return;
    ssh_retry_begin(&u->history, env_now_ns(t->env));
    u->link = link_open(&(struct link_options){
        .loop = t->loop, .host = u->host, .keyring = t->keyring, .ops = &ops, .arg = u});
}

/* Report readiness and start the remote command. This happens after all forward requests are
 * answered, because the command may depend on the forwards. */
static void begin(struct server_conn *u)
{
    struct tunnel *t = u->tunnel;
    u->has_begun = true;
    tunnel_log(t, SSHCONF_LOG_DEBUG, "Entering interactive session.");
    if (!t->is_ready) {
        t->is_ready = true;
        notify(t, NOTIFY_READY);
        if (t->opt.ready)
            t->opt.ready(t->opt.arg);
    }
    if (t->opt.stdio || !u->host->no_session)
        program_start(u);
}

/* ---- The tunnel as a whole ---- */

static void on_changed(struct timer *soon)
{
    struct tunnel *t = CONTAINER_OF(soon, struct tunnel, soon);
    bool has_hope = false;
    bool has_channels = false;
    for (struct server_conn *u = t->servers; u < t->servers + t->opt.n_hosts; u++) {
        if (server_conn_session(u) && u->asked == 0 && !u->has_begun)
            begin(u);
        has_hope |= u->link || timer_active(&u->retry);
        has_channels |=
            server_conn_session(u) && ssh_session_facts(server_conn_session(u))->channels > 0;
    }
    /* As in ssh, do not exit when the remote command ends, but let the open forwarded connections
     * finish first. */
    bool is_through = t->n_programs == 0 && (!has_hope || (t->is_done && t->n_conns == 0));
    /* Wait until the host has closed all channels too. Exiting earlier could lose data that the
     * host has not delivered yet. */
    if (is_through && has_channels)
        env_after(t->env, soon, LOOK_NS);
    else if (is_through)
        t->is_over = true;
    forward_conns_resume(t);
}

static void on_signal(void *arg, int signum)
{
    struct tunnel *t = arg;
    tunnel_log(t, SSHCONF_LOG_DEBUG, "Killed by signal %d.", signum);
    tunnel_end(
        t, t->opt.reconnect || (t->opt.hosts[0]->no_session && !t->opt.stdio) ? 0 : TUNNEL_FAILED);
}

/* Notify systemd's watchdog (sd_watchdog_enabled(3)). This shows only that the event loop runs, not
 * that the hosts are connected, because a restart would not make a host reachable. */
static void on_watchdog(struct timer *timer)
{
    struct tunnel *t = CONTAINER_OF(timer, struct tunnel, watchdog);
    notify(t, "WATCHDOG=1");
    env_after(t->env, timer, t->watchdog_ns);
}

static void start_watchdog(struct tunnel *t)
{
    const char *usec = getenv("WATCHDOG_USEC"); /* NOLINT(concurrency-mt-unsafe): never set */
    const char *pid = getenv("WATCHDOG_PID");   /* NOLINT(concurrency-mt-unsafe) */
    if (usec && (!pid || strtol(pid, NULL, 10) == getpid()))
        t->watchdog_ns = strtoull(usec, NULL, 10) * 1000 / 3;
    if (t->watchdog_ns > 0)
        env_after(t->env, &t->watchdog, t->watchdog_ns);
}

static void start(struct tunnel *t)
{
    struct err err = {0};
    t->servers = mem_calloc(t->opt.n_hosts, sizeof(*t->servers));
    for (size_t i = 0; i < t->opt.n_hosts; i++) {
        struct server_conn *u = &t->servers[i];
        *u = (struct server_conn){.tunnel = t,
                                  .host = t->opt.hosts[i],
                                  .retry.fire = connect_now,
                                  .since_ns = env_now_ns(t->env)};
        forwards_open(u);
        env_after(t->env, &u->retry, 0);
    }
    /* Only a long-running tunnel needs a status socket. A plain remote command or a ProxyCommand
     * does not. */
    t->is_service = t->opt.control || t->opt.reconnect || !list_empty(&t->forwards);
    if (t->is_service && status_listen(t, &err) != RC_OK) {
        tunnel_log(t, SSHCONF_LOG_ERROR,
                   "%s: cannot create the control socket for `moat tunnel status` (--control): %s",
                   t->opt.control ? "Error" : "Warning", err.text);
        if (t->opt.control)
            tunnel_end(t, TUNNEL_FAILED);
    }
    start_watchdog(t);
}

static void stop_when_over(void *arg)
{
    struct tunnel *t = arg;
    if (t->is_over)
        io_loop_stop(t->loop);
}

static bool has_hung_up(void *arg)
{
    const struct tunnel *t = arg;
    for (size_t i = 0; i < t->opt.n_hosts; i++)
        if (t->servers[i].link)
            return false;
    return t->n_conns == 0;
}

static void stop(struct tunnel *t)
{
    notify(t, NOTIFY_STOPPING);
    forwards_close(t);
    if (t->control)
        io_listener_close(t->control);
    for (size_t i = 0; i < t->opt.n_hosts; i++)
        if (t->servers[i].link)
            link_close(t->servers[i].link);
    forward_conns_resume(t);
    if (!has_hung_up(t))
        io_loop_run_until(t->loop, IO_DRAIN_MS, has_hung_up, t);
    io_loop_free(t->loop);
    list_each (item, &t->forwards)
        free(CONTAINER_OF(item, struct forward, item));
    for (size_t i = 0; i < t->opt.n_hosts; i++)
        free(t->servers[i].failure);
    free(t->servers);
    keyring_free(t->keyring);
}

int tunnel_run(const struct tunnel_options *opt)
{
    struct tunnel t = {.opt = *opt,
                       .soon.fire = on_changed,
                       .watchdog.fire = on_watchdog,
                       .status = TUNNEL_FAILED};
    struct err err = {0};
    if (io_loop_new(&(struct io_loop_options){.command = true}, &t.loop, &err) != RC_OK ||
        io_loop_on_signal(t.loop, on_signal, &t, &err) != RC_OK) {
        io_loop_free(t.loop);
        return cli_fail(TUNNEL_FAILED, "%s", err.text);
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)process_raise_fd_limit();
    t.env = io_loop_env(t.loop);
    t.keyring = keyring_new();
    list_init(&t.forwards);
    list_init(&t.waiting);
    start(&t);
    io_loop_on_turn(t.loop, stop_when_over, &t);
    io_loop_run(t.loop);
    io_loop_on_turn(t.loop, NULL, NULL);
    stop(&t);
    return t.status;
}
