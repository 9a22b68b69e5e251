#include "setup/node/server.h"

#include "core/base/mem.h"
#include "core/os/lock.h"
#include "core/os/notify.h"
#include "core/os/process.h"
#include "pki/trust/sealed.h"
#include "setup/node/data.h"
#include "setup/node/ports.h"
#include "setup/node/removal.h"
#include "setup/node/steps.h"
#include "setup/profile/profile.h"
#include "setup/profile/renew.h"
#include "setup/service/child.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEAVE_POLLS   80
#define RENEW_MS      3000u /* the attendant waits meanwhile */
#define RENEW_SOON_MS 500u  /* after a change of the CA */
#define RENEW_FIRST_S 15    /* by then, the other new members have usually joined */

static enum rc advise_log(struct node *n, enum rc rc)
{
    service_advise_log(&n->server);
    if (plan_has_lost_address(&n->plan)) {
        setup_advise(n->s, "%s is no longer an address of this machine.", n->plan.address);
        plan_advise_move(n->s, &n->plan);
    } else {
        setup_advise(n->s, "Fix the cause that the log names, and repeat this command.");
    }
    return rc;
}

static enum rc refuse_second_server(struct node *n)
{
    const char *owner = ports_owner(n->s, (unsigned)n->plan.client_port);
    setup_advise(n->s, "To run it with this command instead, stop %s and repeat the command.",
                 owner ? owner : "that server");
    return err_set(&n->s->err, RC_LOCKED, "the server of the member %s is already running on %s",
                   n->plan.name, n->places.data);
}

enum rc node_server_start(struct node *n)
{
    if (service_is_unit(&n->server))
        n->s->changed |= !node_data_is_in_use(n);
    else if (!service_is_running(&n->server) && !node_data_await_unlocked(n))
        return refuse_second_server(n);
    enum rc rc = service_enable(&n->server);
    if (rc == RC_OK)
        rc = service_start(&n->server);
    return rc == RC_OK ? RC_OK : advise_log(n, rc);
}

enum rc node_server_restart(struct node *n)
{
    enum rc rc = node_server_start(n);
    if (rc != RC_OK)
        return rc;
    rc = removal_check(n);
    if (rc != RC_OK)
        service_disable(&n->server);
    return rc;
}

static bool is_leaving(const struct node *n)
{
    struct setup scratch = {0};
    struct plan p;
    bool leaving = plan_load(&scratch, n->dir, &p, NULL) == RC_OK && steps_are_pending(&p, "leave");
    arena_fini(&scratch.arena);
    return leaving;
}

/* Give `moat leave` the lock, and outlive it: the end of a container's command would kill it. */
static bool yield_to_leave(struct node *n)
{
    if (!is_leaving(n))
        return false;
    child_stop();
    lock_release(n->lock);
    for (int i = 0; i < LEAVE_POLLS && is_leaving(n); i++)
        setup_sleep_ms(NODE_POLL_MS);
    setup_sleep_ms(4 * NODE_POLL_MS);
    return true;
}

enum rc node_server_check(struct node *n)
{
    if (yield_to_leave(n))
        return err_set(&n->s->err, RC_CANCELED, "`moat leave` has stopped this member");
    if (service_is_running(&n->server))
        return RC_OK;
    if (service_is_unit(&n->server))
        return advise_log(n, err_set(&n->s->err, RC_IO, "the server has stopped"));
    if (child_exit_status() == 128 + SIGKILL) {
        setup_advise(n->s, "If the kernel ran out of memory, `dmesg` shows it. To start the server "
                           "again, repeat this command.");
        return err_set(&n->s->err, RC_CLOSED, "the server was killed with SIGKILL");
    }
    return advise_log(n, err_set(&n->s->err, RC_CLOSED, "the server has exited with status %d",
                                 child_exit_status()));
}

/* ---- Staying in the foreground ---- */

static unsigned renew_one(const char *dir, struct err *reported)
{
    struct renew_result result;
    struct err why = {0};
    enum rc rc = renew_dir(dir, RENEW_MS, &result, &why);
    if (rc == RC_OK && result.state == RENEW_RENEWED)
        setup_say("%s", result.text);
    if (rc == RC_OK && (result.state == RENEW_OVERDUE || result.state == RENEW_IGNORED))
        err_set(&why, RC_AGAIN, "%s", result.text);
    /* While the cluster is unavailable, the server's own log says so. */
    if (why.rc != RC_OK && why.rc != RC_TIMEOUT && why.rc != reported->rc)
        setup_say("Warning: %s", why.text);
    *reported = why;
    if (rc == RC_OK && result.rotating)
        return result.state == RENEW_RENEWED ? 0 : RENEW_RETRY_S;
    return rc != RC_OK || result.due ? RENEW_RETRY_S : RENEW_INTERVAL_S;
}

unsigned node_server_renew(struct node *n)
{
    AUTO(profile_fini) struct profile shared = {0};
    unsigned next_s = renew_one(n->client_dir, &n->renew_problems[0]);
    if (profile_read(&shared, NULL, NULL) != RC_OK || strcmp(shared.dir, n->client_dir) == 0 ||
        strcmp(shared.settings.cluster, n->plan.cluster) != 0)
        return next_s;
    unsigned shared_s = renew_one(shared.dir, &n->renew_problems[1]);
    return shared_s < next_s ? shared_s : next_s;
}

void node_server_report(void *arg, const struct attendant_event *event)
{
    (void)arg;
    if (event->kind != ATTENDANT_PUBLISHED)
        setup_say("%s%s", event->kind == ATTENDANT_TROUBLE ? "Warning: " : "", event->text);
}

struct attending {
    struct attendant *given, *own;
    int64_t superseded; /* the pin_time of a directory that another copy has superseded */
};

static void attending_fini(struct attending *a)
{
    attendant_free(a->own);
}

static int64_t pin_time(const char *dir)
{
    AUTO(mem_free_at) char *path = dir ? mem_printf("%s/" TRUST_FILE, dir) : NULL;
    struct stat st;
    return path && stat(path, &st) == 0 ? st.st_mtime : -1;
}

static void reload_ca_dir(struct node *n, struct attending *a)
{
    struct setup scratch = {0};
    struct plan p;
    if (plan_load(&scratch, n->dir, &p, NULL) == RC_OK && (a->superseded || !node_find_ca(n)) &&
        strcmp(p.ca_dir, n->plan.ca_dir) != 0) {
        n->plan.ca_dir = setup_text(n->s, "%s", p.ca_dir);
        attending_fini(a);
        *a = (struct attending){0};
    }
    arena_fini(&scratch.arena);
}

/* Attend or sleep for a moment. `moat pki recover` can create or replace the CA at any time. */
static void attend(struct node *n, struct attending *a)
{
    struct err ignored = {0}; /* the attendant reports its own failures */
    const struct attendant_options opt = {
        .dir = node_find_ca(n), .stop_fd = -1, .report = node_server_report};
    int64_t pinned = pin_time(opt.dir);
    if (opt.dir && opt.dir != n->plan.ca_dir) /* init's own directory is gone */
        a->given = NULL;
    if (!a->given && !a->own && opt.dir && pinned != a->superseded &&
        attendant_new(&opt, &a->own, &ignored) == RC_OK)
        setup_say("This command also attends the CA in %s.", opt.dir);
    enum rc rc = RC_NOT_FOUND;
    if (a->given || a->own)
        rc = attendant_run(a->given ? a->given : a->own, (struct texts){0},
                           blocking_deadline(4UL * NODE_POLL_MS), &ignored);
    if (rc == RC_FOREIGN) {
        attending_fini(a);
        *a = (struct attending){.superseded = pinned};
    }
    if (rc != RC_TIMEOUT)
        setup_sleep_ms(NODE_POLL_MS);
}

/* The server replaces its sealed copy after each step of a rotation. Under systemd, moat-renew.path
 * watches the same file. */
static bool ca_has_changed(const struct node *n, struct timespec *known)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" SEALED_MEMBER_FILE, n->places.data);
    struct stat st;
    if (stat(path, &st) != 0 ||
        (st.st_mtim.tv_sec == known->tv_sec && st.st_mtim.tv_nsec == known->tv_nsec))
        return false;
    *known = st.st_mtim;
    return true;
}

enum rc node_server_stay(struct node *n, struct attendant *attendant)
{
    AUTO(attending_fini) struct attending attending = {attendant};
    membership_report(n);
    if (service_is_unit(&n->server))
        return RC_OK;
    if (process_is_static() && !*n->s->options.dir && getpid() != 1)
        setup_say("Nothing starts this member after a reboot: only a setup by root under systemd "
                  "creates a service. Add the command below to your init system.");
    setup_say("The server runs until you stop this command. To start it again, run: %s",
              plan_start_command(n->s, &n->plan, n->places.dir));
    (void)!notify_send(NOTIFY_READY);
    struct timespec sealed = {0};
    for (uint64_t due_ns = blocking_deadline(RENEW_FIRST_S * 1000UL);
         service_is_running(&n->server);) {
        if (ca_has_changed(n, &sealed) && due_ns > blocking_deadline(RENEW_SOON_MS))
            due_ns = blocking_deadline(RENEW_SOON_MS);
        if (blocking_now_ns() >= due_ns) {
            due_ns = blocking_deadline(node_server_renew(n) * 1000UL);
            /* The other members may have been down when the server started. */
            if (n->renew_problems[0].rc == RC_PERMISSION && removal_check(n) != RC_OK &&
                service_is_running(&n->server) && !is_leaving(n))
                return n->s->err.rc;
            setup_forget(n->s);
        }
        reload_ca_dir(n, &attending);
        attend(n, &attending);
        if (is_leaving(n))
            child_stop();
    }
    if (child_exit_status() != 0)
        return node_server_check(n);
    setup_say("The server has stopped.");
    if (!yield_to_leave(n))
        setup_say("If the cluster has removed %s, clear this machine with: %s", n->plan.name,
                  node_leave_command(n));
    return RC_OK;
}

int node_server_end(struct node *n, struct setup *s, enum rc rc)
{
    int server_status = rc == RC_CLOSED ? child_exit_status() : 0;
    child_stop();
    node_close(n);
    int status = setup_end(s, rc);
    return server_status != 0 ? server_status : status;
}
