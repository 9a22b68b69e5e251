#include "setup/tunnel/service.h"

#include "core/base/fd.h"
#include "core/os/lock.h"
#include "setup/command/separate.h"
#include "setup/service/child.h"
#include "setup/service/systemd.h"
#include "setup/tunnel/local_hub.h"
#include "ssh/client/tunnel.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_MS    10
#define STOP_POLLS 1000
#define WAIT_NS    (UINT64_C(15) * NS_PER_S) /* the default of `moat tunnel --wait` */

enum service_kind tunnel_service_choose(const struct device *d)
{
    if (*d->s->options.dir)
        return SERVICE_FOREGROUND;
    return service_choose(d->s, d->is_system ? SERVICE_SYSTEM : SERVICE_USER,
                          "moat-tunnel@.service");
}

static struct service tunnel_of(const struct device *d, enum service_kind kind)
{
    return (struct service){d->s, kind, setup_text(d->s, "moat-tunnel@%s.service", d->name),
                            tool_concat(d->s, ARGV("tunnel"), ARGV("-F", d->config, d->name))};
}

static struct service hub_of(const struct device *d, enum service_kind kind)
{
    struct setup *s = d->s;
    const char *config = setup_text(s, "%s/" HUB_OWN_CONFIG, d->share);
    const char *const *command = kind == SERVICE_FOREGROUND ? ARGV("hub", "-De", "-oLogLevel=ERROR")
                                                            : ARGV("hub", "-D", "-e");
    return (struct service){s, kind, setup_text(s, "moat-share@%s.service", d->name),
                            tool_concat(s, command, ARGV("-f", config, "--state-dir", d->share)),
                            setup_text(s, "the hub with the configuration %s", config)};
}

/* ---- Under systemd ---- */

static enum rc start_unit(struct service v)
{
    if (service_enable(&v) != RC_OK)
        return v.s->err.rc;
    enum rc rc = v.s->changed ? service_restart(&v) : service_start(&v);
    if (rc != RC_OK)
        service_advise_log(&v);
    else if (v.s->changed)
        setup_say("Enabled and started the %s unit %s.", v.kind == SERVICE_USER ? "user" : "system",
                  v.unit);
    return rc;
}

static enum rc start_units(const struct device *d, enum service_kind kind)
{
    struct setup *s = d->s;
    if ((d->token.inner_port > 0 && start_unit(hub_of(d, kind)) != RC_OK) ||
        start_unit(tunnel_of(d, kind)) != RC_OK)
        return s->err.rc;
    if (kind == SERVICE_USER)
        systemd_advise_linger(s, "keep the tunnel running");
    return RC_OK;
}

/* ---- In the foreground ---- */

/* The running process holds a lock on this file, from which the kernel reports its ID. */
static const char *lock_path(const struct device *d)
{
    return setup_text(d->s, "%s/lock", d->home);
}

/* Returns the descriptor, or a negated errno. */
static int open_lock(const struct device *d)
{
    account_enter(&d->account);
    int fd = open(lock_path(d), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    fd = fd < 0 ? -errno : fd;
    account_leave(&d->account);
    return fd;
}

static enum rc stop_process(const struct device *d)
{
    AUTO(fd_close_at) int fd = open_lock(d);
    for (unsigned i = 0; i < STOP_POLLS; i++) {
        pid_t pid = 0;
        enum rc rc = fd < 0 ? RC_OK : lock_check(lock_holder(fd, &pid), lock_path(d), &d->s->err);
        if (rc != RC_LOCKED)
            return rc;
        if (i == 0 && pid > 0)
            (void)kill(pid, SIGTERM);
        setup_sleep_ms(POLL_MS);
    }
    return err_set(&d->s->err, RC_LOCKED,
                   "the tunnel %s is still running; stop it, and repeat the command", d->name);
}

static enum rc run_here(struct device *d, void (*ready)(void *arg), void *arg)
{
    AUTO(fd_close_at) int lock = open_lock(d);
    struct setup *s = d->s;
    struct sshconf_host *host;
    struct service hub = hub_of(d, SERVICE_FOREGROUND);
    if (lock < 0 &&
        lock != -EROFS) /* a tunnel writes nothing, so it may run on a read-only mount */
        return err_set(&s->err, rc_of_errno(-lock),
                       "cannot open %s: %s; make it writable for the tunnel's account",
                       lock_path(d), strerrordesc_np(-lock));
    enum rc rc =
        lock < 0 ? RC_OK : lock_take(lock, lock_path(d), LOCK_POSIX, LOCK_NO_WAIT, &s->err);
    if (rc == RC_LOCKED) {
        ready(arg); /* another process runs it */
        return RC_OK;
    }
    if (rc != RC_OK)
        return rc;
    if (sshconf_host_resolve(&(struct sshconf_query){d->name, .file = d->config}, &s->arena, &host,
                             &s->err) != RC_OK)
        return s->err.rc;
    const char *socket = d->account.uid ? setup_text(s, "/run/moat-tunnel/%d", getpid()) : NULL;
    if (socket &&
        mkdir("/run/moat-tunnel", 0755) == 0) /* where root's `moat tunnel status` looks */
        (void)chmod("/run/moat-tunnel", 0755);
    if ((socket && account_make_dir(&d->account, socket, &s->err) != RC_OK) ||
        !separate_become(&d->account, &(struct separate_options){0}))
        return err_set(&s->err, RC_PERMISSION, "cannot switch to the account %s", d->account.name);
    if (socket)
        child_catch_signals(); /* this is another process now */
    if (d->token.inner_port > 0 && service_start(&hub) != RC_OK)
        return s->err.rc;
    setup_say("The tunnel runs until this command is stopped. To start it again, run: moat join "
              "--name %s%s%s",
              d->name, *s->options.dir ? " --dir " : "",
              *s->options.dir ? setup_word(s, d->dir) : "");
    if (systemd_is_booted() && !*s->options.dir)
        setup_say("To run it as a service, first %s.",
                  d->is_system ? "install moat's package, or run `make install SERVICES=yes`"
                               : "log in as this user directly, without su or sudo");
    int status = tunnel_run(
        &(struct tunnel_options){&host, 1, .reconnect = true, .wait_ns = WAIT_NS,
                                 .control = socket ? setup_text(s, "%s/control", socket) : NULL,
                                 .ready = ready, .arg = arg});
    service_disable(&hub);
    return status == 0 ? RC_OK : err_set(&s->err, RC_CLOSED, "the tunnel %s has stopped", d->name);
}

enum rc tunnel_service_run(struct device *d, enum service_kind kind, void (*ready)(void *arg),
                           void *arg)
{
    if ((kind != SERVICE_FOREGROUND || d->s->changed) && stop_process(d) != RC_OK)
        return d->s->err.rc;
    if (kind == SERVICE_FOREGROUND)
        return run_here(d, ready, arg);
    enum rc rc = start_units(d, kind);
    if (rc == RC_OK && ready)
        ready(arg);
    return rc;
}

enum rc tunnel_service_stop(const struct device *d)
{
    enum service_kind kind = tunnel_service_choose(d);
    const struct service tunnel = tunnel_of(d, kind);
    const struct service hub = hub_of(d, kind);
    if (service_remove(&tunnel) != RC_OK || (d->token.shares && service_remove(&hub) != RC_OK))
        return d->s->err.rc;
    return stop_process(d);
}
