/* A message from the child is the exit status as a digit, the text, and a NUL. */
#include "doctor/checkup/brief_run.h"

#include "core/base/fd.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/cli.h"
#include "core/cli/password.h"
#include "core/os/clock.h"
#include "doctor/checkup/brief.h"
#include "doctor/machine/observer.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#define RULES_MS      100u /* for the rules, after the last answer */
#define SURVEY_MS_MIN 200u /* a shorter survey would report healthy members as down */
#define LINGER_S      60u  /* ends a child whose current step never returns */
#define POLL_MS_MAX   1000u

struct run {
    struct checkup checkup;
    struct brief brief;
    uint64_t deadline_ns;
    int pipe;
};

/* ---- The child ---- */

static void send_text(const struct run *r, int status, struct slice text)
{
    AUTO(buf_fini) struct buf message = {0};
    buf_printf(&message, "%d%.*s%c", status, (int)text.n, text.p, 0);
    if (fd_write_all(r->pipe, buf_slice(&message)) != RC_OK)
        _exit(0); /* the time limit has passed */
}

static void send_brief(void *brief, const char *pending)
{
    struct run *r = CONTAINER_OF(brief, struct run, brief);
    AUTO(buf_fini) struct buf text = {0};
    r->brief.pending = pending;
    bool well = brief_print(&r->brief, &text);
    send_text(r, well ? BRIEF_OK : BRIEF_NOT_OK, buf_slice(&text));
}

static void examine(struct run *r, const struct flag_values *flags)
{
    struct checkup *d = &r->checkup;
    d->bucket = bucket_new_default();
    machine_observe(&(struct machine_options){.wal_dir = "", .envp = environ, .now_s = d->now_s},
                    &(struct machine_observer){&r->brief, send_brief, brief_add_service},
                    &d->machine, &d->report);
    send_brief(&r->brief, "the cluster's SRV records or SSH host");
    if (!checkup_prepare(d, flags, false)) {
        send_text(r, BRIEF_INVALID, slice_str(d->failure.text));
        return;
    }
    send_brief(&r->brief, "the cluster");
    checkup_connect(d);
    if (d->source && blocking_deadline(CHECKUP_REPEAT_MS + SURVEY_MS_MIN) > d->deadline_ns &&
        !(connect_is_guess(&d->connection.choice) && d->machine.service_count > 0))
        return;
    checkup_examine(d);
    send_brief(&r->brief, NULL);
}

/* Whoever reads the command's output must not wait for the child to close it. */
static void run_child(struct run *r, const struct flag_values *flags)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        (void)dup2(null, fd);
    (void)alarm((unsigned)(r->brief.limit_ms / 1000) + LINGER_S);
    examine(r, flags);
    checkup_fini(&r->checkup);
    _exit(0);
}

/* ---- The parent ---- */

/* Returns true if the child has ended in time. */
static bool receive(int fd, uint64_t deadline_ns, struct buf *messages)
{
    for (uint64_t now_ns; (now_ns = blocking_now_ns()) < deadline_ns;) {
        uint8_t chunk[4096];
        uint64_t ms = (deadline_ns - now_ns) / NS_PER_MS + 1;
        if (poll(&(struct pollfd){fd, POLLIN}, 1, (int)(ms < POLL_MS_MAX ? ms : POLL_MS_MAX)) <= 0)
            continue;
        ssize_t n = read(fd, chunk, sizeof(chunk));
        if (n <= 0)
            return n == 0;
        buf_append(messages, chunk, (size_t)n);
    }
    return false;
}

static int supervise(struct run *r, const struct flag_values *flags, struct buf *out)
{
    AUTO(buf_fini) struct buf messages = {0};
    struct slice last = {0};
    int ends[2] = {-1, -1};
    pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (child < 0) {
        buf_printf(out, "Unknown:   cannot start a process: %s\n", strerrordesc_np(errno));
        fd_close_at(&ends[0]);
        fd_close_at(&ends[1]);
        return BRIEF_NOT_OK;
    }
    fd_close_at(&ends[child != 0]);
    AUTO(fd_close_at) int own = r->pipe = ends[child == 0];
    if (child == 0)
        run_child(r, flags);
    int status = 0;
    if (receive(own, r->deadline_ns, &messages) && waitpid(child, &status, 0) == child &&
        WIFSIGNALED(status)) {
        buf_printf(out, "Unknown:   the examination ended with signal %d; run `moat doctor`\n",
                   WTERMSIG(status));
        return BRIEF_NOT_OK;
    }
    for (struct slice rest = buf_slice(&messages); slice_has_byte(rest, 0);)
        last = slice_take_until(&rest, 0);
    if (last.n == 0)
        return brief_print(&r->brief, out) ? BRIEF_OK : BRIEF_NOT_OK;
    buf_append_slice(out, slice_skip(last, 1));
    return last.p[0] - '0';
}

static enum rc ask_password(struct connect_choice *c, const char **out, struct err *err)
{
    const char *user = connect_given(c, "user");
    struct input input = {0};
    struct slice password;
    if (!text_is_set(user) || strchr(user, ':') || text_is_set(connect_given(c, "password")) ||
        text_is_set(connect_given(c, "auth-jwt-token")))
        return RC_OK;
    enum rc rc = password_ask(&input, "Password: ", &c->arena, &password, err);
    secret_wipe(&input, sizeof(input));
    if (rc == RC_OK)
        *out = arena_string(&c->arena, password);
    return rc;
}

int brief_run(const struct flag_values *flags, struct buf *out)
{
    AUTO(connect_choice_fini) struct connect_choice choice = {0};
    struct run r = {.checkup.now_s = os_clock_wall_ms() / 1000};
    struct err err = {0};
    /* The checkup reports a damaged client directory. */
    enum rc rc = connect_resolve(&(struct connect_sources){.flags = flags}, &connect_policy_ctl,
                                 &choice, &err);
    cli_print(&choice.warnings, stderr);
    if (rc == RC_INVALID || ask_password(&choice, &r.checkup.password, &err) != RC_OK) {
        buf_append_str(out, err.text);
        return BRIEF_INVALID;
    }
    /* ETCDCTL_COMMAND_TIMEOUT is often raised for snapshots, so only the flag counts. */
    const uint64_t limit_ms = flag_duration_ms(flags, "command-timeout");
    r.brief =
        (struct brief){&r.checkup, &choice, "this machine", limit_ms ? limit_ms : BRIEF_LIMIT_MS};
    r.deadline_ns = blocking_deadline(r.brief.limit_ms);
    r.checkup.deadline_ns = r.deadline_ns - (uint64_t)RULES_MS * NS_PER_MS;
    return supervise(&r, flags, out);
}
