/* The rules about backups. A cluster without a backup gets a hint and no finding, because its
 * operator may use another tool. */
#include "core/base/mem.h"
#include "core/text/time_span.h"
#include "doctor/cluster/backups.h"
#include "doctor/cluster/inner.h"

#include <inttypes.h>
#include <unistd.h>

#define HOWTO "docs/howto/backup-and-restore.md"

struct backup_subject {
    const struct exam *e;
    const struct known_backup *k;
    const struct bucket_reading *bucket; /* NULL unless the facts come from it */
};

/* ---- Words ---- */

static const char *say_span(const struct exam *e, int64_t ms)
{
    AUTO(buf_fini) struct buf out = {0};
    time_span_append(ms, &out);
    return arena_string(e->texts, buf_slice(&out));
}

static bool is_elsewhere(const struct known_backup *k)
{
    char host[256] = "";
    (void)gethostname(host, sizeof(host) - 1);
    return k->host.n > 0 && !slice_is(k->host, host);
}

static const char *say_at_writer(const struct backup_subject *s, const char *command)
{
    if (!is_elsewhere(s->k))
        return command;
    const char *login = say(s->e, "root@%s", say_text(s->e, s->k->host));
    return say(s->e, "ssh %s %s", say_quoted(s->e, slice_str(login)), command);
}

static const char *say_config(const struct exam *e, const struct bucket_reading *bucket)
{
    return bucket ? say(e, " --config %s", say_quoted(e, slice_str(bucket->file))) : "";
}

static const char *say_status(const struct backup_subject *s)
{
    return s->bucket ? say(s->e, "moat backup status%s", say_config(s->e, s->bucket))
                     : say_at_writer(s, "moat backup status");
}

/* A report does not say where the key is, so the path of the packaged drill is assumed. */
static const char *say_drill(const struct backup_subject *s)
{
    if (!s->bucket)
        return "moat backup drill --key /etc/moat/restore.key";
    return say(s->e, "moat backup drill%s --key %s", say_config(s->e, s->bucket),
               s->bucket->key ? s->bucket->key : "restore.key");
}

static const char *say_forget(const struct backup_subject *s)
{
    const struct slice target = s->k->shares_target ? slice_str(s->k->id) : s->k->facts.target;
    return say(s->e, "%s %s%s", say_client(s->e, "moat backup forget"),
               target.p[0] == '-' ? "-- " : "", say_quoted(s->e, target));
}

static const char *say_age(const struct backup_subject *s)
{
    if (s->k->age_ms < 0)
        return "no revision has been confirmed in the backup";
    return say(s->e, "the backup is %s old (revision %" PRId64 ")", say_span(s->e, s->k->age_ms),
               s->k->facts.newest_revision);
}

static void describe_error(const struct backup_subject *s, struct rule_values *w)
{
    if (s->k->error.n > 0)
        WORD(w->want, "; the writer's last error: %s", say_text(s->e, s->k->error));
}

/* ---- New revisions ---- */

/* A fresh bucket shows that a writer works, although its reports do not arrive. */
static bool has_dead_writer(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    const struct known_backup *k = s->k;
    if (!k->writer_down ||
        (k->from_bucket && k->age_ms >= 0 && k->age_ms + BACKUP_REPORT_SILENCE_MS < k->silence_ms))
        return false;
    WORD(w->who, "%s", say_text(s->e, k->host));
    WORD(w->got, "%s %s%s; %s", k->stopped ? "stopped" : "has not reported for",
         say_span(s->e, k->silence_ms), k->stopped ? " ago" : "", say_age(s));
    describe_error(s, w);
    w->fix = mem_printf("%s  # if the backup is no longer needed: %s",
                        say_at_writer(s, "systemctl restart moat-backup"), say_forget(s));
    return true;
}

static bool is_stale(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    if (!s->k->stale)
        return false;
    WORD(w->got, "%s", say_age(s));
    describe_error(s, w);
    if (!s->k->reported)
        w->fix = mem_printf(
            "moat backup run%s  # or check the service moat-backup on the writer's machine",
            say_config(s->e, s->bucket));
    else if (s->k->facts.every_ms == 0)
        w->fix = mem_printf("%s  # if the backup is no longer needed: %s",
                            say_at_writer(s, "moat backup run --once"), say_forget(s));
    else
        w->fix = mem_printf("%s", say_at_writer(s, "journalctl -u moat-backup -n 20"));
    return true;
}

static bool is_failing(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    if (s->k->error.n == 0)
        return false;
    WORD(w->got, "%s", say_text(s->e, s->k->error));
    w->fix = mem_printf("%s", say_at_writer(s, "journalctl -u moat-backup -n 20"));
    return true;
}

static bool has_old_base(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    if (!s->k->base_overdue)
        return false;
    WORD(w->got, "%s", say_span(s->e, s->k->base_age_ms));
    WORD(w->want, "%s", say_span(s->e, s->k->facts.base_every_ms));
    w->fix = mem_printf("%s", say_at_writer(s, "journalctl -u moat-backup -n 20"));
    return true;
}

static const struct diag_rule writer_rules[] = {
    {"backup-writer-down", has_dead_writer, "the writer on {who} {got}{want}",
     "`moat backup run` must keep running, or new writes are not backed up", "{fix}", THOROUGH,
     .last = true},
    {"backup-stale", is_stale, "{got}{want}",
     "new revisions must reach the backup at the interval --every", "{fix}", THOROUGH,
     .last = true},
    {"backup-failing", is_failing, "the writer reports an error: {got}",
     "the writer must be able to read the cluster and to write the backup", "{fix}", THOROUGH,
     .warning = true, .last = true},
    {"backup-base-old", has_old_base,
     "the newest full snapshot is {got} old, although --base-every is {want}",
     "without new snapshots, restores get slower and nothing can be pruned", "{fix}", THOROUGH,
     .warning = true},
};

/* ---- Restoring ---- */

static bool is_of_other_cluster(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    const uint64_t ours = s->e->r->cluster_id;
    if (!s->bucket || s->bucket->implied || s->bucket->cluster_id == 0 || ours == 0 ||
        s->bucket->cluster_id == ours)
        return false;
    WORD(w->got, "%" PRIx64, s->bucket->cluster_id);
    WORD(w->want, "%" PRIx64, ours);
    w->fix = mem_printf("%s  # then check the endpoints in that file, or pass another file",
                        say_status(s));
    return true;
}

static bool is_damaged(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    if (!s->bucket || s->bucket->damaged_n == 0)
        return false;
    WORD(w->who, "%" PRIu64 " object%s", s->bucket->damaged_n,
         s->bucket->damaged_n == 1 ? "" : "s");
    WORD(w->got, "%s", s->bucket->damage);
    w->fix = mem_printf("%s  # shows which revisions can still be restored", say_status(s));
    return true;
}

static bool has_lost_data(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    if (s->k->facts.lost_revision <= 0)
        return false;
    WORD(w->got, "%" PRId64, s->k->facts.lost_revision);
    w->fix = mem_printf("%s  # shows how to restore the data or accept the loss", say_status(s));
    return true;
}

static bool has_gap(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    AUTO(buf_fini) struct buf gaps = {0};
    if (s->k->facts.gaps_n == 0 && s->k->facts.gaps_total == 0)
        return false;
    backups_append_gaps(&s->k->facts, &gaps);
    WORD(w->got, "%s", say_text(s->e, buf_slice(&gaps)));
    w->fix = mem_printf("%s  # shows the cause, and how to accept the gap", say_status(s));
    return true;
}

static bool has_failed_drill(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    const struct slice why = s->k->facts.drill_error;
    if (s->k->drill_age_ms < 0 || s->k->facts.drill_passed)
        return false;
    WORD(w->who, "%s", say_span(s->e, s->k->drill_age_ms));
    WORD(w->got, "%s%s", why.n > 0 ? ": " : "", say_text(s->e, why));
    w->fix = mem_printf("%s  # on the machine that has restore.key", say_drill(s));
    return true;
}

static bool lacks_drill(const void *subject, struct rule_values *w)
{
    const struct backup_subject *s = subject;
    if (!s->k->drill_overdue)
        return false;
    if (s->k->drill_age_ms < 0)
        WORD(w->got, "no drill has ever tested this backup");
    else if (s->k->untested_age_ms >= 0)
        WORD(
            w->got,
            "the last drill, %s ago, tested an earlier timeline; the current timeline began %s ago",
            say_span(s->e, s->k->drill_age_ms), say_span(s->e, s->k->untested_age_ms));
    else
        WORD(w->got, "the last drill was %s ago", say_span(s->e, s->k->drill_age_ms));
    w->fix = mem_printf("%s  # the timer moat-backup-drill.timer runs it daily", say_drill(s));
    return true;
}

static const struct diag_rule restore_rules[] = {
    {"backup-other-cluster", is_of_other_cluster,
     "the backup holds cluster {got}, not the examined cluster {want}",
     "a backup protects only the cluster that its writer follows", "{fix}", THOROUGH,
     .warning = true},
    {"backup-damaged", is_damaged, "{who} failed verification: {got}",
     "only the writer may change the objects of a backup", "{fix}", THOROUGH},
    {"backup-data-lost", has_lost_data,
     "the cluster seems to have lost its data, which the backup has up to revision {got}",
     "only a restore may replace a cluster's history", "{fix}", THOROUGH},
    {"backup-gap", has_gap, "the backup has {got}",
     "every revision within --keep should be restorable", "{fix}", THOROUGH, .warning = true},
    {"backup-drill-failed", has_failed_drill, "the last drill failed {who} ago{got}",
     "a drill must be able to restore the backup", "{fix}", THOROUGH, .last = true},
    {"backup-drill-overdue", lacks_drill, "{got}",
     "a daily drill proves that the backup can be restored", "{fix}", THOROUGH, .warning = true},
};

/* ---- The sources ---- */

/* The credentials for the machine's own file are usually in the service's environment only. */
static void examine_failed_reading(const struct exam *e, const struct bucket_reading *bucket)
{
    static const struct diag_rule rule = {"backup-unreadable",
                                          .rule = "a backup must be readable to be restored"};
    const enum rc rc = bucket->failure.rc;
    const bool opened = bucket->report.target.n > 0;
    const bool broken = opened && (rc == RC_NOT_FOUND || rc == RC_FOREIGN || rc == RC_CORRUPT);
    const char *where = opened ? say(e, "backup %s", say_text(e, bucket->report.target))
                               : say(e, "the backup in %s", bucket->file);
    const char *status = say(e, "moat backup status%s", say_config(e, bucket));
    const char *load = bucket->load_credentials;
    if (!broken && (bucket->implied || bucket->pending))
        rule_report_skipped(e->report, where, "%s%s%s", bucket->failure.text,
                            load ? ". To load the bucket's credentials into this shell, run: " : "",
                            load ? load : "");
    else
        rule_report_add(e->report, &rule, where, bucket->failure.text,
                        load ? say(e, "%s; %s", load, status) : status);
}

static void record_members(const struct exam *e, const struct backups *b)
{
    static const char *const reasons[] = {
        [BACKUPS_UNANSWERED] = "no member has listed the reports of backup writers; pass --backup "
                               "backup.yaml to read the bucket",
        [BACKUPS_UNSUPPORTED] = "etcd and moat 0.2 keep no reports of backup writers; pass "
                                "--backup backup.yaml to read the bucket",
        [BACKUPS_DENIED] = "this needs the role root or moat:inspect; or pass --backup backup.yaml "
                           "to read the bucket",
        [BACKUPS_LISTED] =
            "no backup writer has reported to this cluster; `moat backup init` sets one up (" HOWTO
            ")",
    };
    if (b->n == 0 && !b->bucket && e->r->reference)
        rule_report_skipped(e->report, "backups", "%s", reasons[b->members]);
}

void backups_examine(const struct backups *b, const struct survey_result *r,
                     const struct cluster_context *context, struct rule_report *report)
{
    static const struct survey_result no_cluster;
    AUTO(arena_fini) struct arena texts = {0};
    const struct exam e = {
        .r = r ? r : &no_cluster, .context = context, .report = report, .texts = &texts};
    if (b->bucket && b->bucket->failure.rc != RC_OK)
        examine_failed_reading(&e, b->bucket);
    for (size_t i = 0; i < b->n; i++) {
        const struct backup_subject s = {&e, &b->v[i], b->v[i].from_bucket ? b->bucket : NULL};
        const char *where = say(&e, "backup %s%s", say_text(&e, s.k->facts.target),
                                s.k->shares_target ? say(&e, " (ID %s)", s.k->id) : "");
        (void)rule_apply(writer_rules, ARRAY_LEN(writer_rules), THOROUGH, &s, where, report);
        (void)rule_apply(restore_rules, ARRAY_LEN(restore_rules), THOROUGH, &s, where, report);
        rule_report_checked(report, "%s: age, gaps, last drill (%s)", where,
                            s.bucket ? "read from the backup itself"
                                     : "as its writer reports them");
    }
    record_members(&e, b);
}
