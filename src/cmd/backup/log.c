#include "cmd/backup/log.h"

#include "backup/restore/changes.h"
#include "cmd/backup/bytes.h"
#include "cmd/backup/reading.h"
#include "core/cli/time_arg.h"
#include "core/text/gotext.h"

#include <inttypes.h>

const char backup_log_about[] =
    "Lists the puts and deletes in the backup, oldest first, each with its revision and the time\n"
    "(UTC) at which it reached the writer. Use it to find the revision of a mistake, and restore\n"
    "the revision before that one. The cluster is not contacted. The exit status is 1 if\n"
    "revisions are missing or an object is damaged.";

const struct flag backup_log_flags[] = {
    {"prefix", FLAG_STRING, NULL, "show only the keys with this prefix"},
    {"scratch-dir", FLAG_STRING, NULL,
     "directory for decrypted data (default $TMPDIR, or else /var/tmp)"},
    {"since", FLAG_STRING, NULL,
     "show only changes since a time (UTC) or for a duration: 14:00, 2026-01-05T09:30, 2h"},
    {"timeline", FLAG_STRING, NULL, "show only this timeline"},
    {"until", FLAG_STRING, NULL, "show only changes until a time (UTC), or until a duration ago"},
    {"values", FLAG_BOOL, NULL, "show the values, and not only their sizes"},
    BACKUP_FLAG_WRITE_OUT,
};

struct listing {
    struct backup_session session;
    struct backup_reading reading;
    struct backup_summary summary;
    struct backup_changes changes;
    bool values;
    bool needs_heading; /* several timelines are listed, and this one has shown nothing yet */
    uint64_t shown;
    struct buf line;
};

static void listing_fini(struct listing *l)
{
    buf_fini(&l->line);
    backup_summary_fini(&l->summary);
    backup_reading_close(&l->reading);
    backup_close(&l->session);
}

static PRINTF(3, 4) void notify(void *arg, const char *kind, const char *fmt, ...)
{
    struct listing *l = arg;
    va_list args;
    fflush(stdout);
    l->changes.stopped = ferror(stdout);
    backup_reading_warn(&l->reading);
    va_start(args, fmt);
    cli_print_escaped(kind, fmt, args);
    va_end(args);
}

/* ---- Lines ---- */

/* With milliseconds, so that `restore --time` can separate the changes of one second. */
static void format_time(int64_t time_ms, char out[BACKUP_TIME_MAX])
{
    size_t zone = strlen(backup_time_text(time_ms, out)) - 1;
    snprintf(out + zone, BACKUP_TIME_MAX - zone, ".%03uZ", (unsigned)((uint64_t)time_ms % 1000));
}

static void append_text(struct listing *l, int64_t revision, const char *time,
                        const struct backup_event *e)
{
    struct buf *out = &l->line;
    if (l->needs_heading)
        buf_printf(out, "Timeline %s:\n", l->changes.timeline);
    l->needs_heading = false;
    buf_printf(out, "%-24s  revision %" PRId64 "  %s ", *time ? time : "-", revision,
               e->deleted ? "delete" : "put");
    backup_print_word(e->key, out);
    if (!e->deleted) {
        buf_append_str(out, "  ");
        if (l->values)
            go_quote(e->value, out);
        else
            go_size(e->value.n, out);
    }
    if (e->lease != 0)
        buf_printf(out, "  lease %" PRIx64, (uint64_t)e->lease);
    buf_append_u8(out, '\n');
}

static void append_json(struct listing *l, int64_t revision, const char *time,
                        const struct backup_event *e)
{
    struct json_writer w = json_begin(&l->line, JSON_GO);
    JSON_PUT(&w, "timeline", STR(l->changes.timeline), "revision", I64(revision));
    if (*time)
        JSON_PUT(&w, "time", STR(time));
    JSON_PUT(&w, "op", STR(e->deleted ? "delete" : "put"));
    backup_json_bytes(&w, "key", e->key);
    if (!e->deleted)
        JSON_PUT(&w, "size", U64(e->value.n), "version", I64(e->version));
    if (!e->deleted && l->values)
        backup_json_bytes(&w, "value", e->value);
    if (e->lease != 0)
        JSON_PUT(&w, "lease", HEX64((uint64_t)e->lease));
    json_finish_line(&w);
}

/* time_ms is 0 if it is unknown. */
static void show_event(void *arg, int64_t revision, int64_t time_ms, const struct backup_event *e)
{
    struct listing *l = arg;
    char time[BACKUP_TIME_MAX] = "";
    if (time_ms != 0)
        format_time(time_ms, time);
    buf_clear(&l->line);
    (l->session.json ? append_json : append_text)(l, revision, time, e);
    progress_clear();
    (void)fwrite(l->line.p, 1, l->line.n, stdout);
    l->changes.stopped = ferror(stdout);
    l->shown++;
}

/* ---- The command ---- */

static enum rc list_timelines(struct listing *l, const char *only)
{
    struct backup_catalog *c = l->reading.reader.catalog;
    struct backup_target unused;
    enum rc rc = RC_OK;
    /* This explains an unknown timeline and an empty backup. */
    if (only || l->summary.timelines_n == 0)
        rc = backup_target_find(c, &(struct backup_request){.timeline = only}, &unused,
                                &l->changes.err);
    for (size_t i = l->summary.timelines_n; i > 0 && rc == RC_OK; i--) {
        const struct backup_timeline_summary *s = &l->summary.timelines[i - 1];
        l->needs_heading = !only && l->summary.timelines_n > 1;
        if (!only || strcmp(only, s->timeline->id) == 0)
            rc = backup_changes_list(&l->changes, s);
    }
    return rc;
}

static void note_gaps(struct listing *l)
{
    for (size_t i = 0; i < l->summary.gaps_n; i++) {
        const struct backup_gap *gap = &l->summary.gaps[i];
        AUTO(buf_fini) struct buf text = {0};
        if (gap->before_ms == 0) /* list_logs has reported the gaps within a timeline */
            continue;
        bool lost = gap->cause == BACKUP_CAUSE_DAMAGED && gap->before_ms >= l->changes.since_ms &&
                    gap->after_ms <= l->changes.until_ms;
        backup_gap_describe(gap, &text);
        notify(l, lost ? "warning: " : "note: ", "%.*s", (int)text.n, (const char *)text.p);
        l->changes.incomplete |= lost;
    }
}

static int read_period(struct listing *l, const struct cli *cli)
{
    const char *since = flag_given(&cli->flags, "since");
    const char *until = flag_given(&cli->flags, "until");
    if (since && time_arg_past_flag("since", since, &l->changes.since_ms, &l->changes.err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --since: %s", l->changes.err.text);
    /* A period that ends in the future hides no change. */
    if (until && time_arg_flag("until", until, TIME_ARG_ECHO_ALWAYS, &l->changes.until_ms,
                               &l->changes.err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --until: %s", l->changes.err.text);
    if (l->changes.since_ms > l->changes.until_ms)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --until: the time is before --since");
    return 0;
}

static void explain_no_match(struct listing *l)
{
    char since[BACKUP_TIME_MAX];
    if (l->changes.since_ms == INT64_MIN)
        notify(l, "", "No change matches.");
    else
        notify(l, "", "No change since %s matches.", backup_time_text(l->changes.since_ms, since));
    if (slice_has_suffix(l->changes.prefix, SLICE_LIT("*")))
        notify(l, "note: ", "* is not a wildcard in --prefix; leave it out");
}

/* A user who looks for a mistake of a moment ago must learn that the list may lack it. */
static void note_end(struct listing *l, const char *only)
{
    char time[BACKUP_TIME_MAX];
    for (size_t i = 0; i < l->summary.timelines_n; i++) {
        const struct backup_timeline_summary *s = &l->summary.timelines[i];
        if (only && strcmp(only, s->timeline->id) != 0)
            continue;
        notify(l, "note: ", "%s%s ends at revision %" PRId64 " (%s)%s",
               only ? "timeline " : "the backup", only ? only : "", s->newest.name.last,
               backup_time_text(s->active_ms, time),
               i == 0 ? "; later changes appear after the writer's next upload" : "");
        return;
    }
}

int moat_backup_log(struct cli *cli)
{
    AUTO(listing_fini)
    struct listing l = {
        .changes = {
            .since_ms = INT64_MIN, .until_ms = INT64_MAX, .change = show_event, .notify = notify}};
    l.changes.reader = &l.reading.reader;
    l.changes.arg = &l;
    l.changes.prefix = slice_str(flag_string(&cli->flags, "prefix"));
    l.values = flag_bool(&cli->flags, "values");
    int status = read_period(&l, cli);
    if (status == 0)
        status = backup_open(&l.session, cli, BACKUP_DECRYPTS);
    if (status != 0)
        return status;
    enum rc rc = backup_reading_open(&l.reading, &l.session, flag_given(&cli->flags, "scratch-dir"),
                                     &l.changes.err);
    if (rc == RC_OK)
        rc = backup_summarize(l.reading.reader.catalog, &l.summary, &l.changes.err);
    if (rc == RC_OK)
        rc = list_timelines(&l, flag_given(&cli->flags, "timeline"));
    fflush(stdout);
    backup_reading_warn(&l.reading);
    if (rc != RC_OK)
        return backup_fail(rc == RC_NOT_FOUND || rc == RC_CORRUPT ? BACKUP_EXIT_FAILED
                                                                  : BACKUP_EXIT_UNKNOWN,
                           "%s", l.changes.err.text);
    if (!flag_changed(&cli->flags, "timeline"))
        note_gaps(&l);
    if (l.shown == 0 && !l.session.json)
        explain_no_match(&l);
    note_end(&l, flag_given(&cli->flags, "timeline"));
    return l.changes.incomplete || l.reading.reader.catalog->problems_n > 0 ? BACKUP_EXIT_FAILED
                                                                            : 0;
}
