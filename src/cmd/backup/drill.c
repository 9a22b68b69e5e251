#include "cmd/backup/drill.h"

#include "backup/drill/drill.h"
#include "cmd/backup/bytes.h"
#include "cmd/backup/cluster.h"
#include "cmd/backup/reading.h"
#include "core/os/clock.h"

#include <stdlib.h>

const char backup_drill_about[] =
    "Restores the newest revision into a scratch directory, loads it as a server would, and\n"
    "compares it with the cluster. Then it verifies the other objects, and stores the result in\n"
    "the backup, where `moat backup status` finds it. The cluster is only read.\n\n"
    "Exit status: 0 passed, 1 failed, 2 bad settings, or the cluster or bucket did not answer.";

const struct flag backup_drill_flags[] = {
    {"no-compare", FLAG_BOOL, NULL, "do not contact the cluster; only restore, load and verify"},
    {"scratch-dir", FLAG_STRING, NULL,
     "directory for decrypted data (default $TMPDIR, or else /var/tmp)"},
    {"verify-all", FLAG_BOOL, NULL, "verify all objects, and not only the newest 20000 or 2 GiB"},
    BACKUP_FLAG_WRITE_OUT,
};

static const char *const method_words[] = {
    [DRILL_NOT_COMPARED] = "none",
    [DRILL_BY_HASH] = "hash",
    [DRILL_BY_KEYS] = "keys",
    [DRILL_BY_UNCHANGED_KEYS] = "unchanged-keys",
};

struct drilling {
    struct backup_session session;
    struct backup_reading reading;
    struct connection cluster;
    struct drill run;
};

static void drilling_fini(struct drilling *d)
{
    drill_fini(&d->run);
    connect_close(&d->cluster);
    backup_reading_close(&d->reading);
    backup_close(&d->session);
}

/* Print a line about a step that is done. */
static PRINTF(2, 3) void say(void *arg, const char *fmt, ...)
{
    struct drilling *d = arg;
    va_list args;
    backup_reading_warn(&d->reading);
    if (d->session.json)
        return;
    va_start(args, fmt);
    vprintf(fmt, args);
    va_end(args);
    putchar('\n');
    fflush(stdout);
}

static enum rc list_backup(void *arg, struct err *err)
{
    struct drilling *d = arg;
    backup_reading_close(&d->reading);
    return backup_reading_open(&d->reading, &d->session, d->run.scratch_dir, err);
}

static int connect_cluster(struct drilling *d)
{
    if (flag_bool(&d->session.cli->flags, "no-compare"))
        return 0;
    int status = backup_cluster_open(&d->cluster, &d->session);
    if (status != 0)
        return status;
    if (backup_cluster_login(&d->cluster, &d->run.no_cluster) == RC_OK)
        d->run.cluster = &d->cluster.calls;
    d->cluster.calls.retry = CALLS_RETRY_RATE_LIMIT;
    /* After a disaster there is only the key and the URL, and no cluster that could be meant. */
    if (connect_is_guess(&d->cluster.choice) && !*d->session.config.path &&
        d->run.no_cluster.rc == RC_CLOSED)
        d->run.no_cluster = (struct err){0};
    return 0;
}

/* ---- The result ---- */

/* Only the drill with the latest time is shown, so this one must not get an earlier time. */
static int64_t result_time_ms(struct drilling *d)
{
    struct backup_catalog *c = d->reading.reader.catalog;
    AUTO(backup_summary_fini) struct backup_summary summary = {0};
    char time[BACKUP_TIME_MAX];
    int64_t now_ms = os_clock_wall_ms();
    if (!c || c->drills.n == 0 || c->drills.v[c->drills.n - 1].time_ms < now_ms ||
        backup_summarize(c, &summary, &(struct err){0}) != RC_OK ||
        summary.drill.name.time_ms < now_ms)
        return now_ms;
    fprintf(stderr,
            "warning: the previous drill's time, %s, is in the future, so this result is stored "
            "with that time; check this machine's clock with timedatectl, and then run "
            "`moat backup status`\n",
            backup_time_text(summary.drill.name.time_ms, time));
    return summary.drill.name.time_ms + 1;
}

static enum rc store_result(struct drilling *d, struct err *err)
{
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    d->run.result.name = (struct backup_name){.kind = BACKUP_DRILL, .time_ms = result_time_ms(d)};
    backup_object_sign(&d->run.result, (struct slice){0}, &d->session.config.keys, &object);
    return backup_store_put(d->session.store, backup_name_text(&d->run.result.name, name),
                            buf_slice(&object), err);
}

static void print_json(const struct drilling *d, bool stored)
{
    struct buf text = {0};
    struct json_writer w = json_begin(&text, JSON_GO);
    JSON_PUT(&w, "passed", BOOL(d->run.result.drill.passed), "message",
             STR(d->run.result.drill.message), "timeline", STR(d->run.result.drill.timeline),
             "revision", I64(d->run.result.drill.revision), "compared",
             STR(method_words[d->run.check.method]));
    JSON_PUT(&w, "differing_keys", U64(d->run.check.differing), "unverified_objects",
             U64(d->run.unread), "duration_ms", I64(d->run.result.drill.duration_ms), "stored",
             BOOL(stored));
    if (d->run.check.differing > 0)
        backup_json_bytes(&w, "first_differing_key", buf_slice(&d->run.check.first_key));
    json_finish_line(&w);
    cli_print(&text, stdout);
}

static int finish(struct drilling *d, uint64_t began_ns)
{
    struct err err = {0};
    d->run.result.drill.passed = d->run.status == 0;
    d->run.result.drill.duration_ms = (int64_t)((blocking_now_ns() - began_ns) / NS_PER_MS);
    backup_reading_warn(&d->reading);
    bool stored = store_result(d, &err) == RC_OK;
    if (d->session.json)
        print_json(d, stored);
    if (d->run.status == 0)
        say(d, "Drill passed: %s.", d->run.result.drill.message);
    else
        backup_fail(d->run.status, "drill failed: %s", d->run.result.drill.message);
    if (stored)
        return d->run.status;
    return backup_fail(d->run.status != 0 ? d->run.status : BACKUP_EXIT_FAILED,
                       "the result was not stored, so `moat backup status` will not show it: %s",
                       err.text);
}

int moat_backup_drill(struct cli *cli)
{
    AUTO(drilling_fini) struct drilling d = {0};
    d.run = (struct drill){.reader = &d.reading.reader,
                           .scratch_dir = flag_string(&cli->flags, "scratch-dir"),
                           .verify_all = flag_bool(&cli->flags, "verify-all"),
                           .list = list_backup,
                           .say = say,
                           .arg = &d};
    uint64_t began_ns = blocking_now_ns();
    const char *temporary = secure_getenv("TMPDIR");
    if (!*d.run.scratch_dir)
        d.run.scratch_dir = temporary && *temporary ? temporary : "/var/tmp";
    int status = backup_open(&d.session, cli, BACKUP_DECRYPTS | BACKUP_SIGNS_DRILLS);
    if (status == 0)
        status = connect_cluster(&d);
    if (status != 0)
        return status;
    d.run.every_ms = d.session.config.every_ms;
    drill_run(&d.run);
    return finish(&d, began_ns);
}
