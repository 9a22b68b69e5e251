#include "doctor/backup/bucket.h"

#include "backup/catalog/summary.h"
#include "backup/catalog/verify.h"
#include "backup/config/neighbors.h"
#include "backup/config/target.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/os/clock.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_MS 5 /* how often a waiting caller looks whether the thread has ended */

struct bucket {
    char *file;
    char *key;
    char *load_credentials;
    struct backup_config config;
    struct backup_store *store; /* NULL if the settings cannot be used */
    struct bucket_reading last;
    bool reading; /* the thread exists, and owns config, store and next */
    atomic_bool ended;
    pthread_t thread;
    struct bucket_reading next;
};

/* ---- On the thread ---- */

static void take_summary(const struct backup_catalog *c, const struct backup_summary *s,
                         struct bucket_reading *out)
{
    struct pb_backup_report *r = &out->report;
    out->cluster_id = s->timelines_n > 0 ? s->timelines[0].newest.cluster_id : 0;
    r->started_ms = s->oldest_ms;
    r->earlier_timelines = s->earlier_timelines;
    r->oldest_revision = s->first_revision;
    r->newest_revision = s->revision;
    r->confirmed_ms = s->complete_ms;
    r->base_ms = s->base_ms;
    r->drill_ms = s->drill.name.time_ms;
    r->drill_passed = s->drill.drill.passed;
    r->untested_ms = backup_untested_since_ms(s);
    if (!r->drill_passed)
        snprintf(out->drill_error, sizeof(out->drill_error), "%s", s->drill.drill.message);
    r->lost_revision = s->lost ? s->lost->newest.name.last : 0;
    r->gaps_total = s->gaps_n - s->accepted_n;
    r->gaps_n = r->gaps_total < BACKUP_REPORT_GAPS_MAX ? r->gaps_total : BACKUP_REPORT_GAPS_MAX;
    for (size_t i = 0; i < r->gaps_n; i++) {
        const struct backup_gap *gap = &s->gaps[s->gaps_n - r->gaps_n + i];
        out->gaps[i] = (struct pb_backup_gap){gap->first, gap->last};
    }
    out->damaged_n = c->problems_n;
    snprintf(out->damage, sizeof(out->damage), "%s", c->problems_n > 0 ? c->problems[0] : "");
}

static void *read_bucket(void *arg)
{
    struct bucket *b = arg;
    struct bucket_reading *out = &b->next;
    const struct backup_catalog_options opt = {.store = b->store,
                                               .keys = &b->config.keys,
                                               .accept_before_ms = b->config.accept_gaps_before_ms,
                                               .accept_compacted =
                                                   b->config.accept_compaction_gaps};
    struct backup_catalog *catalog = NULL;
    struct backup_summary summary = {0};
    out->report.sent_ms = out->report.received_ms = os_clock_wall_ms();
    enum rc rc = backup_target_check(&b->config, b->store, &out->failure);
    if (rc == RC_OK)
        rc = backup_catalog_load(&opt, &catalog, &out->failure);
    if (rc == RC_OK)
        rc = backup_summarize(catalog, &summary, &out->failure);
    if (rc == RC_OK)
        rc = backup_verify_named_metas(catalog, &out->failure);
    if (rc == RC_OK) {
        out->failure = (struct err){0};
        out->report.marker_id = b->config.marker_id;
        take_summary(catalog, &summary, out);
    }
    backup_summary_fini(&summary);
    const char *invalid = backup_report_check(&out->report);
    if (invalid)
        (void)err_set(&out->failure, RC_CORRUPT, "%s", invalid);
    backup_catalog_free(catalog);
    atomic_store(&b->ended, true);
    return NULL;
}

/* ---- Settings ---- */

/* The file can name a command that fetches credentials, which would run as this user. */
static enum rc check_owner(const char *file, struct err *err)
{
    struct stat st;
    if (stat(file, &st) == 0 &&
        ((st.st_uid != 0 && st.st_uid != geteuid()) || (st.st_mode & (S_IWGRP | S_IWOTH))))
        return err_set(err, RC_PERMISSION,
                       "another user can change %s, and it names a command to run", file);
    return RC_OK;
}

struct bucket *bucket_new(const char *file, bool implied)
{
    struct bucket *b = mem_zalloc(sizeof(*b));
    struct err *err = &b->last.failure;
    b->file = mem_printf("%s", file);
    b->key = backup_neighbor_key(file);
    b->last = (struct bucket_reading){.file = b->file, .key = b->key, .implied = implied};
    backup_config_init(&b->config);
    if (backup_config_read(&b->config, file, err) != RC_OK ||
        (implied && *b->config.s3_credential_command && check_owner(file, err) != RC_OK) ||
        backup_target_open(&b->config, &b->store, err) != RC_OK)
        return b;
    b->last.report = (struct pb_backup_report){.target = slice_str(backup_store_url(b->store)),
                                               .every_ms = b->config.every_ms,
                                               .base_every_ms = b->config.base_every_ms};
    b->last.pending = true;
    (void)err_set(err, RC_TIMEOUT,
                  "the bucket is too slow or too large for this check; run moat backup status");
    return b;
}

struct bucket *bucket_new_default(void)
{
    const char *named = environment_get(BACKUP_CONFIG_VARIABLE);
    if (named && *named)
        return bucket_new(named, false);
    return access(BACKUP_CONFIG_SYSTEM, F_OK) == 0 ? bucket_new(BACKUP_CONFIG_SYSTEM, true) : NULL;
}

void bucket_free(struct bucket *b)
{
    if (!b)
        return;
    if (b->reading) {
        backup_store_cancel(b->store);
        pthread_join(b->thread, NULL);
    }
    backup_store_close(b->store);
    backup_config_fini(&b->config);
    free(b->file);
    free(b->key);
    free(b->load_credentials);
    free(b);
}

const char *bucket_settings_error(const struct bucket *b)
{
    return b->store ? NULL : b->last.failure.text;
}

/* ---- Readings ---- */

void bucket_begin(struct bucket *b)
{
    sigset_t all;
    sigset_t before;
    if (b->reading || !b->store)
        return;
    const struct pb_backup_report *r = &b->last.report;
    b->next = (struct bucket_reading){.file = b->file,
                                      .key = b->key,
                                      .implied = b->last.implied,
                                      .report = {.target = r->target,
                                                 .every_ms = r->every_ms,
                                                 .base_every_ms = r->base_every_ms}};
    atomic_store(&b->ended, false);
    sigfillset(&all); /* signals are for the caller's thread */
    pthread_sigmask(SIG_BLOCK, &all, &before);
    int error = pthread_create(&b->thread, NULL, read_bucket, b);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    b->reading = error == 0;
    if (error != 0) {
        b->last = b->next;
        (void)err_set(&b->last.failure, rc_of_errno(error), "cannot start a thread: %s",
                      rc_text(rc_of_errno(error)));
    }
}

const struct bucket_reading *bucket_await(struct bucket *b, struct blocking_loop *loop,
                                          uint64_t deadline_ns)
{
    while (b->reading && !atomic_load(&b->ended) && blocking_now_ns() < deadline_ns) {
        if (!loop)
            (void)poll(NULL, 0, POLL_MS);
        else if (blocking_loop_wait(loop, blocking_deadline(POLL_MS), loop->stop_fd))
            break;
    }
    if (b->reading && atomic_load(&b->ended)) {
        pthread_join(b->thread, NULL);
        b->reading = false;
        b->last = b->next;
        free(b->load_credentials);
        b->load_credentials = backup_neighbor_credentials(&b->config, b->file, b->last.failure.rc);
        b->last.load_credentials = b->load_credentials;
        b->last.report.gaps = b->last.gaps;
        b->last.report.drill_error = slice_str(b->last.drill_error);
    }
    return &b->last;
}

bool bucket_is_reading(const struct bucket *b)
{
    return b->reading;
}
