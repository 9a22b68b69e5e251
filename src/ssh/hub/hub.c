/* The hub's startup, configuration reload and shutdown. */
#include "ssh/hub/hub.h"

#include "core/base/mem.h"
#include "core/os/notify.h"
#include "daemon/life/daemon.h"
#include "ssh/config/usable.h"
#include "ssh/config/wrappers.h"
#include "ssh/hub/admin.h"
#include "ssh/hub/inner.h"
#include "ssh/hub/penalty.h"
#include "ssh/policy/lockout.h"
#include "ssh/privsep/sandbox.h"
#include "ssh/privsep/signer.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define RESTORE_MS   10000 /* startup timeout for loading the accounts that own tunnel endpoints */
#define SCRAPERS_MAX 64

struct process {
    struct daemon daemon;
    struct hub hub;
    struct monitor_options monitor;
    struct privileges privileges;
    struct permit_account starter; /* the user who started the hub */
    struct io_listener *control, *metrics;
    struct exporter *exporter;
    int control_dir, state;
    struct timer tick;
    size_t lookups; /* number of pending account lookups */
    int report_fd;  /* receives startup errors and the exit status */
    bool serving;
    int status;
    struct err err;
};

static void request_stop(struct process *p, int status)
{
    if (p->daemon.stopping)
        return;
    p->status = status;
    daemon_stop(&p->daemon);
}

/* ---- The configuration ---- */

static void on_looked_up(void *arg, int fd, const struct err *err)
{
    struct process *p = arg;
    (void)fd;
    (void)err;
    p->lookups--;
}

static void look_up(struct process *p, const struct account *a)
{
    p->lookups++;
    (void)monitor_look_up(p->hub.monitor, a->name, on_looked_up, p);
}

static void take_config(struct hub *hub, const struct monitor_config *config)
{
    sshconf_server_free(hub->config.server);
    permit_policy_fini(&hub->config.policy);
    hub->config = *config;
    hub->log.level = config->server->rules.log_level.value;
    hub_log_notes(&hub->log, &config->server->notes);
}

static struct slice host_key(const void *signer, size_t number)
{
    return signer_key(signer, number);
}

/* Apply HostKeyAlgorithms, unless it allows none of the loaded host keys. The configuration parser
 * cannot check this. The signer process loads the host keys only at startup, so they may differ
 * from those that HostKey names now. */
static enum rc take_host_key_algorithms(struct hub *hub, struct err *err)
{
    enum rc rc = sshconf_check_host_keys(hub->config.server, host_key, hub->signer, err);
    if (rc != RC_OK)
        return rc;
    free(hub->host_key_algorithms);
    hub->host_key_algorithms = mem_strdup(hub->config.server->offer.host_keys);
    return RC_OK;
}

static void apply_config(struct process *p)
{
    struct hub *hub = &p->hub;
    const struct sshconf_server *s = hub->config.server;
    uint32_t all = s->max_startups.full;
    uint64_t hard_max = 2ull * all > PREAUTH_HARD_MAX ? 2ull * all : PREAUTH_HARD_MAX;
    hub->preauth.limits = (struct preauth_limits){
        .all = all,
        .per_source = s->per_source_max_startups.value,
        .hard_max =
            (uint32_t)(hard_max < hub->descriptors_max / 2 ? hard_max : hub->descriptors_max / 2),
        .bits4 = s->per_source_net_block_size.bits4,
        .bits6 = s->per_source_net_block_size.bits6};
    if (s->has_banner && !hub->banner_account && p->starter.name)
        look_up(p, hub->banner_account = account_hold(hub, p->starter.name));
}

static bool same_strings(const struct sshconf_strings *a, const struct sshconf_strings *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++)
        if (strcmp(a->values[i], b->values[i]) != 0)
            return false;
    return a->n == b->n;
}

static void on_config(void *arg, struct monitor_config *config, const struct err *err)
{
    struct process *p = arg;
    struct hub *hub = &p->hub;
    const struct sshconf_server *old = hub->config.server;
    struct err why = {0};
    if (!config) {
        hub->counts.reloads_failed++;
        HUB_ERROR(&hub->log, "Reload failed; the previous configuration stays in effect: %s",
                  err->text);
        return;
    }
    if (!same_strings(&old->host_keys, &config->server->host_keys) ||
        !same_strings(&old->host_certificates, &config->server->host_certificates))
        HUB_ERROR(&hub->log,
                  "Changes to HostKey and HostCertificate take effect when the hub restarts.");
    take_config(hub, config);
    apply_config(p);
    struct err unfit = {0};
    if (take_host_key_algorithms(hub, &unfit) != RC_OK) {
        hub->counts.reloads_failed++;
        HUB_ERROR(&hub->log,
                  "Reload failed for HostKeyAlgorithms; the previous value stays in effect: %s",
                  unfit.text);
    }
    if (p->serving &&
        (hub_listeners_bind(hub, &why) != RC_OK || hub_listeners_start(hub, &why) != RC_OK))
        HUB_ERROR(&hub->log,
                  "%s Changes to Port and ListenAddress take effect when the hub restarts.",
                  why.text);
    accounts_reload(hub);
}

static void on_account(void *arg, const char *name, struct permit_account *account,
                       struct sshconf_files *files)
{
    struct process *p = arg;
    update_account(&p->hub, name, account, files);
}

static void on_lockout(void *arg, struct slice line)
{
    struct process *p = arg;
    HUB_ERROR(&p->hub.log, "%.*s", (int)line.n, (const char *)line.p);
}

/* ---- Signals and periodic checks ---- */

static void on_lost(void *arg)
{
    struct process *p = arg;
    if (!p->daemon.stopping)
        HUB_ERROR(&p->hub.log, "A helper process exited; the hub cannot continue without it.");
    request_stop(p, HUB_EXIT_FAILED);
}

static void on_signal(void *arg, int signum)
{
    struct process *p = arg;
    if (signum == SIGHUP) {
        HUB_INFO(&p->hub.log, "Received SIGHUP; reloading.");
        monitor_reload(p->hub.monitor);
    } else {
        HUB_INFO(&p->hub.log, "Received signal %d; terminating.", signum);
        request_stop(p, 0);
    }
}

static void on_tick(struct timer *t)
{
    struct hub *hub = &CONTAINER_OF(t, struct process, tick)->hub;
    uint64_t until_ns = env_now_ns(hub->env) + HUB_SLICE_US * 1000ull;
    if (!hub->next_ticked)
        hub->next_ticked = hub->clients.next;
    /* Return to the event loop every HUB_SLICE_US and continue later, because checking a client
     * visits all its channels, and there may be very many. */
    while (hub->next_ticked != &hub->clients) {
        struct client_conn *cc = CONTAINER_OF(hub->next_ticked, struct client_conn, link);
        hub->next_ticked = cc->link.next;
        session_tick(cc);
        if (env_now_ns(hub->env) >= until_ns) {
            env_after(hub->env, t, 0);
            return;
        }
    }
    hub->next_ticked = NULL;
    forwards_tick_left(hub);
    hub_listeners_retry(hub);
    env_after(hub->env, t, (uint64_t)HUB_TICK_MS * NS_PER_MS);
}

/* ---- Startup ---- */

static enum rc open_signer(const struct sshconf_server *s, const struct privileges *as,
                           struct buf *warnings, struct signer **out, struct err *err)
{
    struct signer_options keys = {s->host_keys.values, s->host_keys.at.file ? s->host_keys.n : 0,
                                  s->host_certificates.values, s->host_certificates.n, as};
    return signer_open(&keys, warnings, out, err);
}

/* Log every error in the configuration except the last. The last error is left in `err` for the
 * caller to log. */
static void log_faults(struct hub *hub, struct err *err)
{
    AUTO(sshconf_notes_fini) struct sshconf_notes faults = {0};
    char where[SSHCONF_WHERE_MAX];
    sshconf_server_faults(&hub->opt->args, &faults);
    for (const struct sshconf_note *n = faults.first; n && (n = n->next);) {
        hub_log(&hub->log, SSHCONF_LEVEL_QUIET, "%s", err->text);
        *err = (struct err){0};
        err_set(err, RC_INVALID, "%s: %s", sshconf_where(n->at, where), n->text);
    }
}

static enum rc open_helpers(struct process *p, struct err *err)
{
    AUTO(buf_fini) struct buf warnings = {0};
    struct hub *hub = &p->hub;
    struct monitor_config config;
    p->monitor = (struct monitor_options){hub->opt->args, hub->opt->policy, hub->opt->control};
    p->privileges = privileges_choose();
    enum rc rc = monitor_open(&p->monitor, &config, &hub->monitor, err);
    if (rc != RC_OK) {
        log_faults(hub, err);
        return rc;
    }
    struct sshconf_at at;
    struct err why = {0};
    if (permit_lockout_check(config.server, &at, &why) != RC_OK)
        sshconf_note(&config.server->notes, SSHCONF_DEAD, at, "%s", why.text);
    sshconf_wrappers_review(SSHCONF_WRAPPERS_DIR, &config.server->notes);
    take_config(hub, &config);
    const struct sshconf_server *s = config.server;
    rc = open_signer(s, &p->privileges, &warnings, &hub->signer, err);
    buf_append_u8(&warnings, '\0');
    for (char *rest = (char *)warnings.p; rest && *rest;)
        HUB_ERROR(&hub->log, "%s", strsep(&rest, "\n"));
    if (rc == RC_NOT_FOUND)
        p->status = HUB_EXIT_NO_KEYS;
    return rc == RC_OK ? take_host_key_algorithms(hub, err) : rc;
}

static enum rc open_listeners(struct process *p, struct err *err)
{
    static const struct monitor_events events = {on_config, on_account, on_lost, on_lockout};
    struct hub *hub = &p->hub;
    hub->loop = p->daemon.loop;
    hub->env = p->daemon.env;
    hub->started_s = hub_now_s(hub);
    hub->permit =
        (struct permit_hub){&hub->config.policy, hub->opt->args.strict, endpoints_next, hub,
                            accounts_expect,     accounts_reserve};
    hub->penalties = penalties_new(hub->env->rng);
    list_init(&hub->listeners);
    list_init(&hub->unbound);
    list_init(&hub->clients);
    list_init(&hub->endpoints);
    list_init(&hub->left_sides);
    map_init(&hub->accounts, hub->env->rng);
    map_init(&hub->tenants, hub->env->rng);
    map_init(&hub->by_name, hub->env->rng);
    work_init(hub);
    ssh_share_init(&hub->unauthenticated, hub->env);
    preauth_init(&hub->preauth, hub->env, session_evicted, session_waits);
    monitor_attach(hub->monitor, hub->loop, &events, p);
    signer_attach(hub->signer, hub->loop, on_lost, p);
    (void)!permit_account_find(NULL, &p->starter, NULL);
    apply_config(p);
    signal(SIGHUP, SIG_DFL); /* undo nohup's SIG_IGN, so that SIGHUP still reloads */
    enum rc rc = daemon_catch_signals(&p->daemon, err);
    return rc == RC_OK ? hub_listeners_bind(hub, err) : rc;
}

static enum rc open_state(struct process *p, struct err *err)
{
    const struct hub_options *opt = p->hub.opt;
    AUTO(mem_free_at) char *audit = mem_printf("%s/" AUDIT_FILE, opt->state_dir);
    enum rc rc = hub_options_make_state(opt, err);
    if (rc == RC_OK)
        rc = audit_open(p->hub.env, audit, &p->hub.audit, err);
    return rc == RC_OK ? privileges_open_state(&p->privileges, opt->state_dir, &p->state, err) : rc;
}

static enum rc open_control(struct process *p, struct err *err)
{
    struct io_listener_options opt = {.mode = 0600, .arg = &p->hub, .on_accept = control_accept};
    p->control_dir = hub_admin_address(p->hub.opt->control, &opt.address);
    enum rc rc = io_listener_bind(p->hub.loop, &opt, &p->control, err);
    return rc == RC_OK ? io_listener_begin(p->control, err) : rc;
}

static enum rc open_metrics(struct process *p, struct err *err)
{
    const char *given = p->hub.opt->metrics;
    struct address at;
    if (!given)
        return RC_OK;
    given += slice_has_prefix(slice_str(given), SLICE_LIT("http://")) ? strlen("http://") : 0;
    AUTO(mem_free_at)
    char *whole = mem_printf("%s%s",
                             *given == ':'        ? "[::]"
                             : strchr(given, ':') ? ""
                                                  : "localhost:",
                             given);
    if (address_parse(whole, &at, NULL) != RC_OK || at.is_path)
        return err_set(err, RC_INVALID, "--metrics %s: expected PORT or ADDRESS:PORT", given);
    p->exporter = exporter_new(&p->hub);
    struct io_listener_options opt = {.address.port = at.port,
                                      .limits = {SCRAPERS_MAX, 0, IO_WRITE_STALL_MS_MAX},
                                      .arg = p->exporter,
                                      .on_accept = exporter_accept};
    snprintf(opt.address.host, sizeof(opt.address.host), "%s", at.name);
    enum rc rc = io_listener_bind(p->hub.loop, &opt, &p->metrics, err);
    return rc == RC_OK ? io_listener_begin(p->metrics, err) : rc;
}

static void write_pid(struct hub *hub, const char *path)
{
    FILE *f = fopen(path, "we");
    if (f)
        fprintf(f, "%d\n", getpid());
    if (!f || fclose(f) != 0)
        HUB_ERROR(&hub->log, "Couldn't create pid file \"%s\": %s", path, strerrordesc_np(errno));
}

static enum rc confine(struct process *p, struct err *err)
{
    if (p->hub.config.server->pid_file.value)
        write_pid(&p->hub, p->hub.config.server->pid_file.value);
    enum rc rc = privileges_drop(&p->privileges, err);
    if (rc == RC_OK)
        sandbox_hub(p->state, &p->hub.log.events);
    return rc;
}

static bool is_restored(void *arg)
{
    struct process *p = arg;
    return p->lookups == 0 && work_is_done(&p->hub);
}

/* Restore the saved tunnel endpoints, then start listening. The endpoints are authorized and
 * published before any client can connect. */
static enum rc restore(struct process *p, struct err *err)
{
    struct hub *hub = &p->hub;
    enum rc rc = hub->permit.strict ? RC_OK : endpoints_open(hub, p->state, err);
    if (rc != RC_OK)
        return rc;
    for (struct map_node *n = NULL; (n = map_after(&hub->accounts, n));)
        look_up(p, CONTAINER_OF(n, struct account, node));
    if (!is_restored(p))
        io_loop_run_until(hub->loop, RESTORE_MS, is_restored, p);
    HUB_INFO(&hub->log, "State directory is %s; tunnel endpoints restored: %zu.",
             hub->opt->state_dir, hub->by_name.n);
    return hub_listeners_start(hub, err);
}

/* ---- Shutdown ---- */

static void close_all(struct process *p)
{
    struct hub *hub = &p->hub;
    p->serving = false;
    p->daemon.stopping = hub->stopping = true;
    timer_stop(hub->env->timers, &p->tick);
    hub_listeners_close(hub);
    if (p->control)
        io_listener_close(p->control);
    if (p->metrics)
        io_listener_close(p->metrics);
    list_each (item, &hub->clients)
        client_conn_disconnect(CONTAINER_OF(item, struct client_conn, link), SSH_REASON_APPLICATION,
                               "the hub is shutting down");
    io_loop_drain(hub->loop, IO_DRAIN_MS);
    io_loop_close_conns(hub->loop);
    /* Wait for the accounts' jobs, because a worker thread may still be using an account. */
    while (!work_is_done(hub))
        io_loop_run_until(hub->loop, RESTORE_MS, work_is_done, hub);
    /* An enrolment in progress holds a reference to its client. Drop it here: the event loop has
     * stopped, so the enrolment's callback will never run. */
    if (hub->enrolling)
        client_conn_unref(hub->enrolling);
    names_close(hub->names);
    hub->names = NULL; /* so that endpoint_remove below does not record the removals on disk */
    list_each (item, &hub->endpoints) {
        unpublish(CONTAINER_OF(item, struct endpoint, link));
        endpoint_remove(CONTAINER_OF(item, struct endpoint, link));
    }
    map_fini(&hub->by_name);
    accounts_close(hub);
    ssh_share_fini(&hub->unauthenticated);
    preauth_fini(&hub->preauth);
    penalties_free(hub->penalties);
    if (hub->audit)
        audit_close(hub->audit);
}

/* Log the error, if there is one, and close everything that uses the event loop. */
static enum rc stop(void *arg, enum rc rc)
{
    struct process *p = arg;
    struct hub *hub = &p->hub;
    if (p->err.rc != RC_OK) {
        hub_log(&hub->log, SSHCONF_LEVEL_QUIET, "%s", p->err.text);
        p->status = p->status ? p->status : HUB_EXIT_FAILED;
    }
    if (hub->loop)
        close_all(p);
    if (hub->signer)
        signer_close(hub->signer);
    if (hub->monitor)
        monitor_close(hub->monitor);
    return rc;
}

/* Free the remaining resources, and return the exit status. */
static int finish(struct process *p)
{
    struct hub *hub = &p->hub;
    if (!hub->loop) /* if there is an event loop, daemon_run has already called stop() */
        stop(p, RC_OK);
    if (p->control_dir >= 0)
        close(p->control_dir);
    if (p->state >= 0)
        close(p->state);
    free(p->exporter);
    free(hub->host_key_algorithms);
    permit_account_fini(&p->starter);
    sshconf_server_free(hub->config.server);
    permit_policy_fini(&hub->config.policy);
    hub_log_close(&hub->log);
    return p->status;
}

/* ---- Daemon callbacks ---- */

/* Go into the background and fork the privileged helper processes. This runs before the event loop
 * is created, because the helpers must not inherit it. */
static enum rc prepare(void *arg, struct err *err)
{
    struct process *p = arg;
    const struct hub_options *opt = p->hub.opt;
    p->hub.descriptors_max = p->daemon.fd_limit;
    enum rc rc = opt->foreground ? RC_OK : background_begin(opt->log_to_stderr, &p->report_fd, err);
    if (hub_log_open(&p->hub.log, opt, p->report_fd, err) != RC_OK)
        rc = err->rc;
    /* Create the state directory now, because the privileged helper's sandbox needs it. Errors are
     * reported later by open_state. */
    if (!opt->args.file || strcmp(opt->args.file, "none") == 0 || access(opt->args.file, F_OK) == 0)
        (void)!hub_options_make_state(opt, NULL);
    if (rc == RC_OK)
        rc = open_helpers(p, err);
    if (rc == RC_OK)
        sandbox_prepare();
    return rc;
}

/* If the hub runs in the background, its parent process is still waiting. Make the parent exit with
 * this status. */
static void report(struct process *p, int status)
{
    if (p->report_fd != STDERR_FILENO)
        background_report(p->report_fd, status);
    p->report_fd = STDERR_FILENO;
}

static enum rc start(void *arg, struct err *err)
{
    static enum rc (*const steps[])(struct process *, struct err *) = {
        open_listeners, open_state, open_control, open_metrics, confine, restore};
    struct process *p = arg;
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(steps); i++)
        rc = steps[i](p, err);
    if (rc != RC_OK || p->daemon.stopping)
        return rc;
    report(p, 0);
    p->hub.log.starter = -1;
    p->serving = true;
    return RC_OK;
}

static enum rc run(void *arg, struct err *err)
{
    struct process *p = arg;
    (void)err;
    on_tick(&p->tick);
    io_loop_run(p->hub.loop);
    return RC_OK;
}

static void on_notify_failed(void *arg, const char *state)
{
    struct process *p = arg;
    if (strcmp(state, NOTIFY_READY) == 0)
        HUB_ERROR(&p->hub.log, "Cannot send the readiness notification to $NOTIFY_SOCKET.");
}

int hub_run(const struct hub_options *opt)
{
    struct process p = {.hub.opt = opt,
                        .control_dir = -1,
                        .state = -1,
                        .tick.fire = on_tick,
                        .report_fd = STDERR_FILENO};
    const struct daemon_options daemon = {.loop = {.log = &p.hub.log.events, .command = true},
                                          .arg = &p,
                                          .prepare = prepare,
                                          .start = start,
                                          .run = run,
                                          .stop = stop,
                                          .on_signal = on_signal,
                                          .on_notify_failed = on_notify_failed};
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    p.hub.serves_all = geteuid() == 0;
    (void)!daemon_run(&p.daemon, &daemon, &p.err);
    int status = finish(&p);
    report(&p, status);
    return status;
}

static enum rc print_config(const struct sshconf_server *s, const char *connection, struct err *err)
{
    AUTO(permit_account_fini) struct permit_account account = {0};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct sshconf_connection c = {0};
    if (connection && sshconf_connection_parse(connection, &arena, &c, err) != RC_OK)
        return err->rc;
    if (c.user && permit_account_find(c.user, &account, NULL) == RC_OK) {
        c.groups = account.groups;
        c.n_groups = account.n_groups;
    }
    sshconf_server_print(s, connection ? &c : NULL, &text);
    fwrite(text.p, 1, text.n, stdout);
    return RC_OK;
}

int hub_test(const struct hub_options *opt, bool print, const char *connection)
{
    struct hub_options own = {.args = opt->args, .policy = opt->policy, .log_to_stderr = true};
    struct process p = {.hub.opt = &own, .control_dir = -1, .state = -1};
    if (hub_log_open(&p.hub.log, &own, -1, &p.err) != RC_OK || open_helpers(&p, &p.err) != RC_OK)
        return finish(&p);
    if (print)
        (void)print_config(p.hub.config.server, connection, &p.err);
    else if (p.hub.config.server->notes.n[SSHCONF_DEAD] > 0)
        p.status = HUB_EXIT_FAILED; /* the errors have already been logged */
    return finish(&p);
}

enum rc hub_check_host_keys(const struct sshconf_server *s, struct err *err)
{
    AUTO(buf_fini) struct buf warnings = {0};
    struct privileges as = privileges_choose();
    struct signer *signer;
    if (open_signer(s, &as, &warnings, &signer, &(struct err){0}) != RC_OK)
        return RC_OK;
    enum rc rc = warnings.n > 0 ? RC_OK : sshconf_check_host_keys(s, host_key, signer, err);
    signer_close(signer);
    return rc;
}
