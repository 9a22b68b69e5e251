#include "server/v3/backup_reports.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/os/atomic_file.h"

#include <stdio.h>
#include <stdlib.h>

#define CRC_LEN   4u
#define LABEL_MAX 32u

struct backup_reports {
    struct env *env;
    const char *path;
    struct buf encoded;                  /* a BackupListResponse, as in the file */
    struct arena arena;                  /* holds the memory of `list` */
    struct pb_backup_list_response list; /* decoded from `encoded` */
    bool dirty;                          /* the file is out of date */
    bool saving;                         /* a save job is running and owns `file`, `rc` and `err` */
    bool failing;                        /* the last save failed, and the failure was logged */
    struct timer due;
    struct job job;
    struct buf file;
    enum rc rc;
    struct err err;
};

static int64_t wall_ms(const struct backup_reports *b)
{
    return (int64_t)(b->env->clock->wall_ns(b->env->clock) / NS_PER_MS);
}

/* Take ownership of *encoded and decode it as the new list. If it is invalid, empty the list and
 * return false. */
static bool adopt(struct backup_reports *b, struct buf *encoded)
{
    buf_fini(&b->encoded);
    arena_fini(&b->arena);
    b->encoded = *encoded;
    b->arena = (struct arena){0};
    *encoded = (struct buf){0};
    bool valid = wire_decode(&wire_backup_list_response, buf_slice(&b->encoded), &b->arena,
                             &b->list) == RC_OK &&
                 b->list.reports_n <= BACKUP_REPORTS_MAX;
    for (size_t i = 0; valid && i < b->list.reports_n; i++)
        valid = !backup_report_check(&b->list.reports[i]);
    if (!valid)
        b->list = (struct pb_backup_list_response){0};
    return valid;
}

/* ---- The file ---- */

static enum rc load(struct backup_reports *b, struct err *err)
{
    AUTO(buf_fini) struct buf file = {0};
    enum rc rc = atomic_file_read(b->path, &file, err);
    if (rc != RC_OK)
        return rc;
    if (file.n < CRC_LEN)
        return err_set(err, RC_CORRUPT, "%s is truncated", b->path);
    file.n -= CRC_LEN;
    struct rd sum = {.in = slice_of(file.p + file.n, CRC_LEN)};
    if (rd_u32(&sum) != crc32c(0, buf_slice(&file)) || !adopt(b, &file))
        return err_set(err, RC_CORRUPT, "%s is damaged", b->path);
    return RC_OK;
}

static void write_file(struct job *job)
{
    struct backup_reports *b = CONTAINER_OF(job, struct backup_reports, job);
    b->err = (struct err){0};
    b->rc = atomic_file_write(b->path, buf_slice(&b->file), ATOMIC_FILE_SECRET, &b->err);
}

static void save_after(struct backup_reports *b, uint64_t delay_ms)
{
    b->dirty = b->path != NULL;
    if (b->dirty && (delay_ms == 0 || !timer_active(&b->due)))
        env_after(b->env, &b->due, delay_ms * NS_PER_MS);
}

static void written(struct job *job)
{
    struct backup_reports *b = CONTAINER_OF(job, struct backup_reports, job);
    b->saving = false;
    if (b->rc != RC_OK && !b->failing)
        log_warn(b->env->log, "backup.reports_not_saved", "why", STR(b->err.text));
    b->failing = b->rc != RC_OK;
    if (b->failing)
        save_after(b, BACKUP_REPORTS_SAVE_MS);
    else if (b->dirty && !timer_active(&b->due)) /* the timer fired during this save */
        save_after(b, 0);
}

static void save(struct timer *t)
{
    struct backup_reports *b = CONTAINER_OF(t, struct backup_reports, due);
    if (b->saving || !b->dirty)
        return;
    uint8_t sum[CRC_LEN];
    store_u32(sum, crc32c(0, buf_slice(&b->encoded)));
    buf_clear(&b->file);
    buf_append_slice(&b->file, buf_slice(&b->encoded));
    buf_append(&b->file, sum, sizeof(sum));
    b->dirty = false;
    b->saving = true;
    b->job = (struct job){.run = write_file, .done = written};
    worker_submit(b->env->workers, QUEUE_POOL, &b->job);
}

struct backup_reports *backup_reports_open(struct env *env, const char *path)
{
    struct backup_reports *b = mem_zalloc(sizeof(*b));
    struct err err = {0};
    b->env = env;
    b->path = path;
    b->due.fire = save;
    enum rc rc = path ? load(b, &err) : RC_OK;
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        log_warn(env->log, "backup.reports_ignored", "why", STR(err.text));
    return b;
}

void backup_reports_close(struct backup_reports *b)
{
    if (b->saving)
        worker_drain(b->env->workers, QUEUE_POOL);
    save(&b->due);
    if (b->saving)
        worker_drain(b->env->workers, QUEUE_POOL);
    timer_stop(b->env->timers, &b->due);
    buf_fini(&b->encoded);
    buf_fini(&b->file);
    arena_fini(&b->arena);
    free(b);
}

/* ---- Changes ---- */

/* Replace the list with `reports`, which may point into the current list. */
static void replace_all(struct backup_reports *b, struct pb_backup_report *reports, size_t n)
{
    const struct pb_backup_list_response list = {.reports = reports, .reports_n = n};
    struct buf encoded = {0};
    save_after(b, n == b->list.reports_n ? BACKUP_REPORTS_SAVE_MS : 0);
    wire_encode(&wire_backup_list_response, &list, &encoded);
    adopt(b, &encoded);
}

/* Return true if the report `next` replaces `old`, although it comes from another host. A backup is
 * normally identified by a marker object in its bucket. If its writer could never read the bucket,
 * the backup is identified only by the writer's host, which changes when a pod is replaced. Such a
 * report is therefore replaced by the next one for the same URL, once its writer has stopped. */
static bool is_succeeded(const struct pb_backup_report *old, const struct pb_backup_report *next)
{
    return old->marker_id == 0 && slice_eq(old->target, next->target) &&
           (old->stopped || backup_report_writer_is_down(old, next->received_ms));
}

bool backup_reports_put(struct backup_reports *b, const struct pb_backup_report *report)
{
    struct pb_backup_report kept[BACKUP_REPORTS_MAX];
    struct pb_backup_report stamped = *report;
    size_t n = 0;
    stamped.received_ms = wall_ms(b);
    for (size_t i = 0; i < b->list.reports_n; i++) {
        const struct pb_backup_report *old = &b->list.reports[i];
        bool same = backup_report_same(old, report);
        if (!same && !is_succeeded(old, &stamped))
            kept[n++] = *old;
        /* keep the backup's known ID if its writer has restarted and cannot read the bucket */
        if (same && stamped.marker_id == 0)
            stamped.marker_id = old->marker_id;
    }
    if (n == BACKUP_REPORTS_MAX)
        return false;
    kept[n++] = stamped;
    replace_all(b, kept, n);
    return true;
}

bool backup_reports_forget(struct backup_reports *b, struct slice id)
{
    struct pb_backup_report kept[BACKUP_REPORTS_MAX];
    char text[BACKUP_REPORT_ID_MAX];
    size_t n = 0;
    for (size_t i = 0; i < b->list.reports_n; i++)
        if (!slice_is(id, backup_report_id(&b->list.reports[i], text)))
            kept[n++] = b->list.reports[i];
    if (n == b->list.reports_n)
        return false;
    replace_all(b, kept, n);
    return true;
}

struct pb_backup_list_response backup_reports_list(struct backup_reports *b)
{
    struct pb_backup_list_response list = b->list;
    list.now_ms = wall_ms(b);
    return list;
}

static const char *label_of(const struct pb_backup_report *r, char out[LABEL_MAX])
{
    char id[BACKUP_REPORT_ID_MAX];
    snprintf(out, LABEL_MAX, "backup=\"%s\"", backup_report_id(r, id));
    return out;
}

void backup_reports_metrics(const struct backup_reports *b, struct buf *out)
{
    static const char age[] = "moat_server_backup_age_seconds";
    static const char overdue[] = "moat_server_backup_overdue";
    const int64_t now_ms = wall_ms(b);
    char label[LABEL_MAX];
    if (b->list.reports_n == 0)
        return;
    metric_family(out, age, METRIC_GAUGE, "The age of the backup, by its writer's last report.");
    for (size_t i = 0; i < b->list.reports_n; i++) {
        const struct pb_backup_report *r = &b->list.reports[i];
        const int64_t age_ms =
            backup_report_since_ms(r, r->confirmed_ms ? r->confirmed_ms : r->started_ms, now_ms);
        metric_sample_real(out, age, label_of(r, label), age_ms > 0 ? (double)age_ms / 1000 : 0);
    }
    metric_family(out, overdue, METRIC_GAUGE,
                  "1 if the backup is stale or its writer is down, otherwise 0.");
    for (size_t i = 0; i < b->list.reports_n; i++) {
        const struct pb_backup_report *r = &b->list.reports[i];
        metric_sample(out, overdue, label_of(r, label),
                      backup_report_writer_is_down(r, now_ms) || backup_report_is_stale(r, now_ms));
    }
}
