#include "cmd/backup/status.h"

#include "backup/catalog/verify.h"
#include "cmd/backup/inventory.h"
#include "cmd/backup/status_report.h"
#include "core/env/env.h"
#include "core/os/clock.h"

#include <unistd.h>

/* Without --verify, status stays cheap enough for a monitoring system to run it often. */
#define STATUS_OBJECTS_MAX 1000u
#define STATUS_BYTES_MAX   (64u << 20)
#define WAIT_POLL_US       500000
#define LISTINGS_MAX       5
#define STATUS_GRACE_MS    300000 /* the default --max-age exceeds --every by this much */

const char backup_status_about[] =
    "Shows which revisions the backup can restore, its age, its gaps and its last drill. It reads\n"
    "only the bucket or directory, and needs no restore key. The exit status is 1 if the backup\n"
    "is empty or too old, has a gap or a damaged object, or failed its last drill, and 2 if the\n"
    "backup cannot be read.";

const struct flag backup_status_flags[] = {
    {"max-age", FLAG_DURATION, NULL,
     "fail if the backup is older; 0 for no limit (default: the writer's --every plus 5m)"},
    {"verify", FLAG_BOOL, NULL, "read and verify all objects, and not only the newest"},
    {"wait", FLAG_DURATION, NULL, "wait this long for the first snapshot"},
    BACKUP_FLAG_WRITE_OUT,
};

static enum rc inspect_once(struct backup_inventory *i, bool all, struct backup_summary *summary,
                            uint64_t *unread, struct err *err)
{
    struct backup_budget budget = {all ? UINT64_MAX : STATUS_OBJECTS_MAX,
                                   all ? UINT64_MAX : STATUS_BYTES_MAX};
    backup_summary_fini(summary);
    enum rc rc = backup_inventory_list(i, err);
    if (rc != RC_OK)
        return rc;
    i->progress.total = all ? i->catalog->bytes : 0;
    rc = backup_verify_newest(i->catalog, budget, unread, err);
    if (rc == RC_OK)
        rc = backup_summarize(i->catalog, summary, err);
    if (rc == RC_OK)
        rc = backup_verify_named_metas(i->catalog, err);
    progress_clear();
    return rc;
}

/* A prune that runs meanwhile can make a listing look as if the backup had a gap or no base. */
static enum rc inspect(struct backup_inventory *i, bool all, struct backup_summary *summary,
                       uint64_t *unread, struct err *err)
{
    for (unsigned attempt = 1;; attempt++) {
        enum rc rc = inspect_once(i, all, summary, unread, err);
        if (rc != RC_OK || attempt == LISTINGS_MAX || i->catalog->vanished == 0 ||
            (summary->gaps_n == 0 && summary->revision > 0 && i->catalog->problems_n == 0))
            return rc;
    }
}

static void append_writer_command(const struct backup_session *s, struct buf *out)
{
    const struct backup_keys *k = &s->config.keys;
    if (!*s->config.path) {
        buf_append_str(out, "write the settings for a new writer, adding the cluster's connection "
                            "options and --keep: ");
        backup_append_init_command(s, out);
        return;
    }
    buf_printf(out, "start a writer: moat backup run%s", s->flags);
    /* The signing key may have come from --key, and not from the file. */
    if (!k->can_sign || k->can_sign_drill)
        backup_append_own_key(s, out);
}

static int print_report(const struct backup_session *s, struct backup_status_report r)
{
    AUTO(buf_fini) struct buf out = {0};
    AUTO(buf_fini) struct buf writer = {0};
    AUTO(buf_fini) struct buf drill = {0};
    append_writer_command(s, &writer);
    buf_printf(&drill, "moat backup drill%s", s->flags);
    backup_append_own_key(s, &drill);
    r.start_writer = buf_slice(&writer);
    r.drill_command = buf_slice(&drill);
    size_t findings = s->json ? backup_status_json(&r, &out) : backup_status_text(&r, &out);
    cli_print(&out, stdout);
    return findings > 0 ? BACKUP_EXIT_FAILED : 0;
}

int moat_backup_status(struct cli *cli)
{
    AUTO(backup_inventory_close) struct backup_inventory i = {0};
    AUTO(backup_summary_fini) struct backup_summary summary = {0};
    struct backup_status_report report = {.summary = &summary};
    struct err err = {0};
    bool limited = flag_changed(&cli->flags, "max-age");
    int64_t max_age_ns = limited ? flag_duration(&cli->flags, "max-age") : 0;
    if (max_age_ns < 0)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --max-age: the duration is negative");
    int status = backup_open(&i.session, cli, BACKUP_VERIFIES);
    if (status != 0)
        return status;
    int64_t until_ms = os_clock_wall_ms() + flag_duration(&cli->flags, "wait") / (int64_t)NS_PER_MS;
    for (;; usleep(WAIT_POLL_US)) {
        /* The age is measured to the start of the listing, because --verify can take hours. */
        report.now_ms = os_clock_wall_ms();
        if (inspect(&i, flag_bool(&cli->flags, "verify"), &summary, &report.unread, &err) != RC_OK)
            return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
        if (summary.revision > 0 || report.now_ms >= until_ms)
            break;
    }
    report.catalog = i.catalog;
    report.max_age_ms = i.session.config.every_ms + STATUS_GRACE_MS;
    if (limited)
        report.max_age_ms = max_age_ns / (int64_t)NS_PER_MS + (max_age_ns % (int64_t)NS_PER_MS > 0);
    return print_report(&i.session, report);
}
