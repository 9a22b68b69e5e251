#include "backup/writer/writer.h"

#include "backup/config/target.h"
#include "backup/writer/inner.h"
#include "core/base/mem.h"
#include "core/os/notify.h"
#include "core/os/random.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define TICK_MS   100  /* the longest wait between two rounds of steps */
#define BATCH_MS  10   /* a busy watch is read this often */
#define REPORT_MS 2000 /* how long the last report may take */
/* How long one call to the store retries. A log is retried by the writer itself, which reports each
 * failure. A part cannot be retried later without taking the whole snapshot again. */
#define RETRY_MS      2000u
#define PART_RETRY_MS 20000u

static void notify(const struct writer *w, const char *state)
{
    enum rc rc = notify_send(state);
    if (rc != RC_OK)
        log_warn(w->log, "server.notify_failed", "state", STR(state), "why", STR(rc_text(rc)));
}

/* ---- Finishing ---- */

static void enter(struct writer *w, enum writer_phase phase)
{
    w->phase = phase;
    w->again = true;
    if (phase >= WRITER_FLUSHING)
        writer_session_close(w);
    if (phase == WRITER_CATCHING_UP) {
        w->finish_ns = w->now_ns;
        w->session.probe_ns = w->meta.due_ns = 0;
    } else if (phase == WRITER_PRUNING) {
        w->finish_ns = w->now_ns;
        w->surveys.due_ns = 0;
    } else if (phase == WRITER_REPORTING) {
        w->deadline_ns = writer_after(w, REPORT_MS);
    }
}

/* The first signal sets a deadline, and a second one ends the waiting. */
static void take_signals(struct writer *w)
{
    w->signals = *w->opt->signals;
    if (w->signals > 0 && w->deadline_ns == BLOCKING_FOREVER) {
        log_info(w->log, "received signal; shutting down");
        notify(w, NOTIFY_STOPPING);
        w->deadline_ns = writer_after(w, WRITER_STOP_MS);
        if (w->phase == WRITER_RUNNING)
            enter(w, WRITER_CATCHING_UP);
    }
    if (w->signals > 1 || (w->signals > 0 && w->opt->once && w->phase < WRITER_REPORTING))
        w->deadline_ns = w->now_ns;
}

static bool has_caught_up(const struct writer *w)
{
    if (w->signals > 0) {
        /* Half of the time is kept for the upload. */
        bool late = w->now_ns + (uint64_t)WRITER_STOP_MS / 2 * NS_PER_MS >= w->deadline_ns;
        if (late || !w->surveys.loaded || w->problems[WRITER_CLUSTER].err.rc != RC_OK)
            return true;
    }
    bool needs_base = w->opt->once && w->bases.stored == 0 && writer_base_due(w);
    return w->session.caught.time_ns >= w->finish_ns && w->bases.usable && !needs_base &&
           w->meta.checked_ns >= w->finish_ns && !writer_leases_busy(w);
}

static void explain_unfinished(struct writer *w)
{
    const char *problem = writer_problem_text(w, WRITER_BUCKET);
    const char *why = problem ? problem : "the upload was too slow";
    const struct backup_name *waiting = writer_logs_waiting(w);
    int64_t last = w->logs.builder.at.revision;
    if (w->fatal.rc != RC_OK)
        return;
    if (w->phase < WRITER_PRUNING && w->opt->once)
        err_set(&w->fatal, RC_CANCELED, "stopped by a signal before the backup was up to date");
    else if (waiting && (!w->timeline.open || strcmp(waiting->timeline, w->timeline.id) != 0))
        err_set(&w->fatal, RC_TIMEOUT,
                "stopped before timeline %s was uploaded from revision %" PRId64
                " to its end; the next start cannot continue that timeline: %s",
                waiting->timeline, waiting->first, why);
    else if (w->timeline.open && w->logs.stored < last)
        err_set(&w->fatal, RC_TIMEOUT,
                "stopped before revisions %" PRId64 " to %" PRId64
                " were uploaded; the next start uploads them if the cluster still has them: %s",
                w->logs.stored + 1, last, why);
    else if (!w->bases.usable && w->surveys.loaded)
        log_warn(w->log, "backup.no_base", "what",
                 STR("the writer stopped before it had uploaded a base, so the cluster's current "
                     "revision cannot be restored"));
}

static bool is_flushed(const struct writer *w)
{
    /* A mark is not worth waiting for while the bucket fails. */
    bool only_mark = !writer_logs_waiting(w);
    return list_empty(&w->logs.queue) ||
           (only_mark && w->signals > 0 && w->problems[WRITER_LOG].err.rc != RC_OK);
}

static void advance_phase(struct writer *w)
{
    bool late = w->now_ns >= w->deadline_ns;
    if (w->phase == WRITER_REPORTING) {
        if (writer_status_finish(w) || late)
            enter(w, WRITER_DONE);
    } else if (w->fatal.rc != RC_OK || late) {
        explain_unfinished(w);
        enter(w, WRITER_REPORTING);
    } else if (w->phase == WRITER_CATCHING_UP && has_caught_up(w)) {
        enter(w, WRITER_FLUSHING);
    } else if (w->phase == WRITER_FLUSHING && is_flushed(w)) {
        enter(w, w->opt->once ? WRITER_PRUNING : WRITER_REPORTING);
        explain_unfinished(w);
    } else if (w->phase == WRITER_PRUNING && w->surveys.surveyed_ns >= w->finish_ns) {
        enter(w, w->bases.usable ? WRITER_REPORTING : WRITER_CATCHING_UP);
    }
}

/* ---- Running ---- */

static void step(struct writer *w)
{
    take_signals(w);
    if (w->phase < WRITER_REPORTING) {
        writer_survey_step(w);
        if (w->surveys.loaded && w->phase < WRITER_FLUSHING)
            writer_session_step(w);
        writer_leases_step(w);
        writer_logs_step(w);
        writer_base_step(w);
        writer_meta_step(w);
        writer_status_step(w);
    }
    advance_phase(w);
}

/* The steps poll their own deadlines. Only those that affect the backup's age need to be exact. */
static void wait_for_work(struct writer *w, int wake_fd)
{
    const uint64_t exact_ns[] = {w->logs.due_ns, w->session.probe_ns};
    uint64_t until_ns = writer_after(w, w->again ? 0 : TICK_MS);
    eventfd_t count;
    for (size_t i = 0; i < ARRAY_LEN(exact_ns); i++)
        if (exact_ns[i] > w->now_ns && exact_ns[i] < until_ns)
            until_ns = exact_ns[i];
    /* Waking up for each write would take processor time from a member on the same machine. */
    if (!w->again && !w->bases.upload && !writer_leases_busy(w) && writer_session_is_busy(w))
        (void)poll(NULL, 0, BATCH_MS);
    w->again = false;
    if (blocking_loop_wait(w->opt->loop, until_ns, wake_fd))
        (void)eventfd_read(wake_fd, &count);
}

static void run(struct writer *w, int wake_fd)
{
    uint64_t maintain_ns = 0;
    bool ready = false;
    if (w->opt->once)
        enter(w, WRITER_CATCHING_UP);
    while (w->phase != WRITER_DONE) {
        if (w->opt->maintain && w->now_ns >= maintain_ns) {
            w->opt->maintain(w->opt->arg);
            maintain_ns = writer_after(w, WRITER_MAINTAIN_MS);
        }
        writer_clock_read(w);
        step(w);
        /* Wrong settings have failed the start by now. Neither an outage nor a long backlog may
         * make the start time out. */
        bool started = w->session.following_ms != 0 || w->uploaded_bytes > 0 || w->errors > 0;
        if (!ready && w->phase == WRITER_RUNNING && started) {
            ready = true;
            notify(w, NOTIFY_READY);
        }
        wait_for_work(w, wake_fd);
    }
}

static enum rc open_lanes(struct writer *w, int wake_fd, struct err *err)
{
    const struct {
        struct lane *lane;
        const char *name;
        uint32_t retry_ms;
    } lanes[] = {{&w->logs.lane, "backup-log", RETRY_MS},
                 {&w->bases.lane, "backup-base", PART_RETRY_MS},
                 {&w->meta.lane, "backup-meta", RETRY_MS},
                 {&w->surveys.lane, "backup-survey", RETRY_MS}};
    for (size_t i = 0; i < ARRAY_LEN(lanes); i++) {
        struct lane *l = lanes[i].lane;
        l->wake_fd = wake_fd;
        l->name = lanes[i].name;
        enum rc rc = backup_target_open(w->config, &l->store, err);
        if (rc != RC_OK)
            return rc;
        backup_store_set_retry(l->store, lanes[i].retry_ms);
    }
    w->target = mem_strdup(backup_store_url(w->logs.lane.store));
    return RC_OK;
}

static void free_parts(struct writer *w)
{
    writer_session_close(w);
    writer_base_fini(w);
    writer_survey_fini(w);
    writer_meta_fini(w);
    writer_logs_fini(w);
    writer_leases_fini(w);
    writer_status_close(w);
    backup_log_builder_fini(&w->timeline.check);
    free(w->members.v);
    free(w->target);
}

enum rc writer_run(const struct writer_options *opt, struct err *err)
{
    int wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (wake_fd < 0)
        return err_set(err, rc_of_errno(errno), "cannot start the writer: %s",
                       strerrordesc_np(errno));
    struct writer w = {.opt = opt,
                       .config = opt->config,
                       .log = opt->log,
                       .deadline_ns = BLOCKING_FOREVER,
                       .members.v = mem_calloc(opt->endpoints_n, sizeof(*w.members.v))};
    list_init(&w.logs.queue);
    os_random(&w.run, sizeof(w.run));
    writer_clock_read(&w);
    w.started_ms = w.now_ms;
    if (open_lanes(&w, wake_fd, &w.fatal) == RC_OK && writer_status_open(&w, &w.fatal) == RC_OK) {
        log_info(w.log, "backup.started", "target", STR(w.target), "encrypted",
                 BOOL(!w.config->keys.plaintext), "every", NS(w.config->every_ms * NS_PER_MS));
        run(&w, wake_fd);
    }
    if (w.fatal.rc == RC_OK)
        log_info(w.log, "backup.stopped", "revision", I64(w.confirmed));
    free_parts(&w);
    close(wake_fd);
    return w.fatal.rc == RC_OK ? RC_OK : err_set(err, w.fatal.rc, "%s", w.fatal.text);
}
