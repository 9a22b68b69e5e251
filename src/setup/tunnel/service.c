#include "setup/tunnel/service.h"

#include "core/base/fd.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "setup/node/systemd.h"
#include "setup/tunnel/local_hub.h"
#include "ssh/client/tunnel.h"
#include "ssh/hub/admin.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS    10
#define STOP_POLLS 1000
#define WAIT_NS    (UINT64_C(15) * NS_PER_S) /* the default of `moat tunnel --wait` */

/* ---- Under systemd ---- */

static const char *user_unit_path(const struct device *d, const char *unit)
{
    const char *config = environment_get("XDG_CONFIG_HOME");
    return config && *config == '/'
               ? setup_text(d->s, "%s/systemd/user/%s", config, unit)
               : setup_text(d->s, "%s/.config/systemd/user/%s", environment_get("HOME"), unit);
}

bool tunnel_service_is_managed(const struct device *d)
{
    if (d->is_system)
        return systemd_has_unit(d->s, "moat-tunnel@.service");
    return !*d->s->options.dir && systemd_is_booted() && environment_get("HOME") &&
           systemd_try(d->s, "--user show-environment");
}

static const char *request(const struct device *d, const char *verb, const char *unit)
{
    return setup_text(d->s, "%s%s %s", d->is_system ? "" : "--user ", verb, unit);
}

static enum rc control(const struct device *d, const char *verb, const char *unit)
{
    return systemd_run(d->s, request(d, verb, unit));
}

/* A packaged template could not name a program that the user has only unpacked. */
static enum rc write_user_unit(const struct device *d, const char *unit, const char *arguments)
{
    struct setup *s = d->s;
    const char *path = user_unit_path(d, unit);
    const char *text = setup_text(s,
                                  "[Unit]\nDescription=%%p %%i\nStartLimitIntervalSec=0\n\n"
                                  "[Service]\nType=notify\nExecStart=\"%s\" %s\nRestart=always\n"
                                  "RestartSec=5\nNoNewPrivileges=yes\nUMask=0077\n\n"
                                  "[Install]\nWantedBy=default.target\n",
                                  setup_program(s), arguments);
    if (local_hub_check_path(s, setup_program(s)) != RC_OK ||
        atomic_file_make_dir(user_unit_path(d, "."), &s->err) != RC_OK ||
        atomic_file_write(path, slice_str(text), ATOMIC_FILE_PUBLIC, &s->err) != RC_OK)
        return s->err.rc;
    /* systemd does not know an XDG_CONFIG_HOME that only the shell sets. */
    return strchr(path, ' ') ? RC_OK : control(d, "link", path);
}

static enum rc start_unit(const struct device *d, const char *kind, const char *arguments)
{
    struct setup *s = d->s;
    const char *unit = setup_text(s, "moat-%s@%s.service", kind, d->name);
    if ((!d->is_system && write_user_unit(d, unit, arguments) != RC_OK) ||
        control(d, "enable", unit) != RC_OK)
        return s->err.rc;
    enum rc rc = control(d, s->changed ? "restart" : "start", unit);
    if (rc != RC_OK)
        systemd_advise_log(s, d->is_system ? unit : setup_text(s, "%s --user", unit));
    else if (s->changed)
        setup_say("Enabled and started the %s unit %s.", d->is_system ? "system" : "user", unit);
    return rc;
}

static enum rc start_units(const struct device *d)
{
    struct setup *s = d->s;
    struct account user;
    const char *hub = setup_text(s, "hub -D -e -f \"%s/" HUB_OWN_CONFIG "\" --state-dir \"%s\"",
                                 d->share, d->share);
    if ((d->token.inner_port > 0 && start_unit(d, "share", hub) != RC_OK) ||
        start_unit(d, "tunnel", setup_text(s, "tunnel -F \"%s\" %s", d->config, d->name)) != RC_OK)
        return s->err.rc;
    if (!d->is_system && account_look_up(s, setup_text(s, "%u", geteuid()), &user, NULL) == RC_OK &&
        access(setup_text(s, "/var/lib/systemd/linger/%s", user.name), F_OK) != 0)
        setup_say(
            "To keep the tunnel running while you are logged out, run: loginctl enable-linger %s",
            setup_word(s, user.name));
    return RC_OK;
}

static enum rc stop_unit(const struct device *d, const char *kind)
{
    const char *unit = setup_text(d->s, "moat-%s@%s.service", kind, d->name);
    bool is_known = systemd_try(d->s, request(d, "cat", unit));
    enum rc rc = is_known ? control(d, "disable --now", unit) : RC_OK;
    (void)systemd_try(d->s, request(d, "reset-failed", unit));
    if (rc == RC_OK && !d->is_system)
        (void)unlink(user_unit_path(d, unit));
    return rc;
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

/* The hub executes the program again, so that this process's keys do not reach it. */
static enum rc spawn_hub(const struct device *d, pid_t *pid)
{
    const char *config = setup_text(d->s, "%s/" HUB_OWN_CONFIG, d->share);
    const char *socket = setup_text(d->s, "%s/control", d->share);
    pid_t parent = getpid();
    *pid = fork();
    if (*pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent)
            execl("/proc/self/exe", "moat", "hub", "-De", "-oLogLevel=ERROR", "-f", config,
                  "--state-dir", d->share, NULL);
        _exit(1);
    }
    for (; *pid > 0 && waitpid(*pid, NULL, WNOHANG) == 0; setup_sleep_ms(POLL_MS))
        if (hub_admin_finds_hub(socket))
            return RC_OK;
    return err_set(&d->s->err, RC_IO, "the hub with the configuration %s did not start", config);
}

static enum rc run_here(struct device *d, void (*ready)(void *arg), void *arg)
{
    AUTO(fd_close_at) int lock = open_lock(d);
    struct setup *s = d->s;
    struct sshconf_host *host;
    pid_t hub = 0;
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
        !account_become(&d->account, NULL, 0))
        return err_set(&s->err, RC_PERMISSION, "cannot switch to the account %s", d->account.name);
    if (d->token.inner_port > 0 && spawn_hub(d, &hub) != RC_OK)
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
    if (hub > 0 && kill(hub, SIGTERM) == 0)
        (void)waitpid(hub, NULL, 0);
    return status == 0 ? RC_OK : err_set(&s->err, RC_CLOSED, "the tunnel %s has stopped", d->name);
}

enum rc tunnel_service_run(struct device *d, void (*ready)(void *arg), void *arg)
{
    bool is_managed = tunnel_service_is_managed(d);
    if ((is_managed || d->s->changed) && stop_process(d) != RC_OK)
        return d->s->err.rc;
    if (!is_managed)
        return run_here(d, ready, arg);
    enum rc rc = start_units(d);
    if (rc == RC_OK && ready)
        ready(arg);
    return rc;
}

enum rc tunnel_service_stop(const struct device *d)
{
    if (tunnel_service_is_managed(d) &&
        (stop_unit(d, "tunnel") != RC_OK || (d->token.shares && stop_unit(d, "share") != RC_OK)))
        return d->s->err.rc;
    return stop_process(d);
}
