/* The writer's failures. Each task has at most one current failure, which is logged when it begins,
 * while it lasts, and when it ends. */
#include "backup/writer/inner.h"

#define REPEAT_NS (60ull * NS_PER_S) /* log the same failure again after this long */
#define CHANGE_NS (5ull * NS_PER_S)  /* log a different failure of a task after this long */

static const struct {
    const char *name;
    uint64_t retry_min_ms;
    uint64_t retry_max_ms;
} tasks[WRITER_TASKS] = {
    [WRITER_CLUSTER] = {"follow the cluster", 50, 1000},
    [WRITER_LOG] = {"upload revisions", 100, 2000},
    [WRITER_BASE] = {"upload a base", 500, 60000},
    [WRITER_BUCKET] = {"check the backup", 250, 5000},
    [WRITER_META] = {"upload users, roles and leases", 1000, 30000},
    [WRITER_PRUNE] = {"prune", 60000, 3600000},
};

/* Wrong credentials at the start are most likely a mistake that the operator is there to see. Later
 * they may be in rotation, so the writer keeps trying. */
static bool is_fatal(const struct writer *w, enum writer_task task, enum rc rc)
{
    const struct writer_problem *p = &w->problems[task];
    bool permanent = rc == RC_PERMISSION || rc == RC_INVALID;
    if (task == WRITER_META &&
        (w->bases.upload || w->session.following_ms == 0 || writer_logs_waiting(w)))
        return false; /* the keys are uploaded first */
    if (w->opt->once) /* it retries for half of --command-timeout */
        return permanent || task == WRITER_PRUNE ||
               w->now_ns - p->since_ns >= w->opt->timeout_ms * NS_PER_MS / 2;
    if (task == WRITER_BASE && w->bases.usable) /* the logs still extend the backup */
        return false;
    return permanent && !w->has_confirmed && task <= WRITER_BUCKET;
}

/* A long reason for a denial does not fit into the failure's message. */
static void log_store_warning(struct writer *w, enum writer_task task, enum rc rc)
{
    const struct lane *const lanes[WRITER_TASKS] = {[WRITER_LOG] = &w->logs.lane,
                                                    [WRITER_BASE] = &w->bases.lane,
                                                    [WRITER_META] = &w->meta.lane};
    const struct lane *lane = lanes[task];
    if (rc == RC_PERMISSION && lane && !lane->busy && backup_store_warning(lane->store))
        log_warn(w->log, "backup.storage_warning", "what", STR(backup_store_warning(lane->store)));
}

uint64_t writer_fail(struct writer *w, enum writer_task task, const struct err *err)
{
    struct writer_problem *p = &w->problems[task];
    bool begins = p->err.rc == RC_OK;
    uint64_t quiet_ns = strcmp(p->err.text, err->text) == 0 ? REPEAT_NS : CHANGE_NS;
    w->errors++;
    p->err = *err;
    if (begins) {
        p->since_ns = w->now_ns;
        log_store_warning(w, task, err->rc);
    }
    if (is_fatal(w, task, err->rc)) {
        err_set(&w->fatal, err->rc, "%s", err->text);
    } else if (begins || w->now_ns - p->logged_ns >= quiet_ns) {
        p->logged_ns = w->now_ns;
        log_error(w->log, "backup.failed", "task", STR(tasks[task].name), "why", STR(err->text),
                  "next", STR("the writer keeps trying"));
    }
    uint64_t ms = backoff_next(&p->backoff, tasks[task].retry_min_ms, tasks[task].retry_max_ms);
    return writer_after(w, (int64_t)ms);
}

void writer_succeed(struct writer *w, enum writer_task task)
{
    struct writer_problem *p = &w->problems[task];
    if (p->err.rc == RC_OK)
        return;
    log_info(w->log, "backup.recovered", "task", STR(tasks[task].name), "after",
             NS((w->now_ns - p->since_ns) / NS_PER_MS * NS_PER_MS));
    *p = (struct writer_problem){0};
}

const char *writer_problem_text(const struct writer *w, enum writer_task last)
{
    if (w->fatal.rc != RC_OK)
        return w->fatal.text;
    for (unsigned task = 0; task <= last; task++)
        if (w->problems[task].err.rc != RC_OK)
            return w->problems[task].err.text;
    return NULL;
}
