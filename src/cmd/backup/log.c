#include "cmd/backup/log.h"

#include "backup/restore/history.h"
#include "backup/restore/image.h"
#include "cmd/backup/bytes.h"
#include "cmd/backup/reading.h"
#include "core/base/text.h"
#include "core/cli/time_arg.h"
#include "core/text/gotext.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

#include <inttypes.h>
#include <unistd.h>

#define PRUNED "are not shown, because they were pruned while this command was running"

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
    struct slice prefix;
    int64_t since_ms; /* INT64_MIN if not given */
    int64_t until_ms; /* INT64_MAX if not given */
    bool values;

    const char *timeline; /* being listed */
    bool needs_heading;   /* several timelines are listed, and this one has shown nothing yet */
    int64_t compacted;    /* of the base being listed */
    const struct backup_entry *untimed; /* the base whose note on --since is still to be printed */
    int64_t logged; /* the timeline's first revision that is listed from a log */
    uint64_t shown;
    bool incomplete;
    struct buf line;
    struct err err;
};

static void listing_fini(struct listing *l)
{
    buf_fini(&l->line);
    backup_summary_fini(&l->summary);
    backup_reading_close(&l->reading);
    backup_close(&l->session);
}

static PRINTF(3, 4) void notify(struct listing *l, const char *kind, const char *fmt, ...)
{
    va_list args;
    fflush(stdout);
    backup_reading_warn(&l->reading);
    va_start(args, fmt);
    cli_print_escaped(kind, fmt, args);
    va_end(args);
}

/* Call this before the next notice, which would report a pruned object as missing. */
static enum rc check_pruned(struct listing *l, const struct backup_entry *e, bool *pruned)
{
    return backup_catalog_drop_pruned(l->reading.reader.catalog, e, l->reading.warned, pruned,
                                      &l->err);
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
        buf_printf(out, "Timeline %s:\n", l->timeline);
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
    JSON_PUT(&w, "timeline", STR(l->timeline), "revision", I64(revision));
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
static void show_event(struct listing *l, int64_t revision, int64_t time_ms,
                       const struct backup_event *e)
{
    char time[BACKUP_TIME_MAX] = "";
    if (!slice_has_prefix(e->key, l->prefix))
        return;
    if (time_ms != 0)
        format_time(time_ms, time);
    buf_clear(&l->line);
    (l->session.json ? append_json : append_text)(l, revision, time, e);
    backup_progress_end(&l->reading.progress);
    (void)fwrite(l->line.p, 1, l->line.n, stdout);
    l->shown++;
}

/* ---- Revisions that only a base has ---- */

static void note_untimed(struct listing *l)
{
    char time[BACKUP_TIME_MAX];
    if (l->untimed)
        notify(l, "note: ",
               "the changes up to revision %" PRId64 " have no times, and may be older than "
               "--since; they were made before the base of %s",
               l->untimed->last, backup_time_text(l->untimed->time_ms, time));
    l->untimed = NULL;
}

static bool show_row(void *arg, struct slice revision, struct slice key_value)
{
    struct listing *l = arg;
    struct revision rev = {0};
    struct pb_key_value kv;
    bool deleted = false;
    if (revision_key_parse(revision, &rev, &deleted) != RC_OK ||
        codec_key_value_parse(key_value, &kv) != RC_OK) {
        err_set(&l->err, RC_CORRUPT, "a base of timeline %s has a damaged row", l->timeline);
        return false;
    }
    const struct backup_event e = {deleted,    kv.key,  kv.value, kv.create_revision,
                                   kv.version, kv.lease};
    if (rev.main > l->compacted && rev.main < l->logged && kv.key.n > 0 &&
        slice_has_prefix(kv.key, l->prefix)) {
        note_untimed(l);
        show_event(l, rev.main, 0, &e);
    }
    return !ferror(stdout);
}

/* Leaves *image NULL after a notice that says why the base cannot be listed. */
static enum rc load_base(struct listing *l, struct backup_timeline *t,
                         const struct backup_entry *base, struct backup_image **image)
{
    const struct backup_image_options opt = {.target = {t, base->last}, .older_meta = true};
    struct err why = {0};
    bool pruned = false;
    enum rc rc = backup_image_load(&l->reading.reader, &opt, image, NULL, &why);
    if (rc != RC_OK && rc != RC_NOT_FOUND && rc != RC_CORRUPT)
        return err_set(&l->err, rc, "%s", why.text);
    bool suspect = rc != RC_OK || l->reading.reader.catalog->problems_n > l->reading.warned;
    if (suspect && check_pruned(l, base, &pruned) != RC_OK)
        return l->err.rc;
    if (rc == RC_OK)
        return rc;
    if (pruned) {
        notify(l, "note: ", "the changes up to revision %" PRId64 " of timeline %s " PRUNED,
               base->last, l->timeline);
        return RC_OK;
    }
    if (rc != RC_NOT_FOUND)
        return err_set(&l->err, rc, "%s", why.text);
    notify(l, "warning: ", "%s", why.text);
    l->incomplete = true;
    return RC_OK;
}

/* The changes in a base have no times. The time of the base is used to select them. */
static enum rc list_base(struct listing *l, struct backup_timeline *t,
                         const struct backup_entry *base)
{
    struct backup_image *image = NULL;
    char time[BACKUP_TIME_MAX];
    if (base->last < 2 || base->time_ms < l->since_ms)
        return RC_OK;
    if (base->time_ms > l->until_ms) {
        notify(l, "note: ",
               "the changes up to revision %" PRId64 " have no times, and are not shown; they were "
               "made before the base of %s",
               base->last, backup_time_text(base->time_ms, time));
        return RC_OK;
    }
    l->untimed = l->since_ms != INT64_MIN ? base : NULL;
    if (load_base(l, t, base, &image) == RC_OK && image) {
        l->compacted = backup_image_facts(image)->compact_revision;
        backup_image_keys(image, show_row, l);
    }
    backup_image_free(image);
    return l->err.rc;
}

static const struct backup_entry *oldest_base(const struct backup_timeline *t)
{
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    for (size_t i = 0; i < bases->n; i++)
        if (bases->v[i].state != BACKUP_REJECTED)
            return &bases->v[i];
    return NULL;
}

/* ---- Revisions in logs ---- */

static enum rc show_revision(void *arg, struct backup_revision *revision, struct err *err)
{
    struct listing *l = arg;
    struct backup_event e;
    (void)err;
    if (revision->arrival_ms > l->until_ms || ferror(stdout))
        return RC_END;
    while (revision->arrival_ms >= l->since_ms && backup_revision_next_event(revision, &e))
        show_event(l, revision->at.revision, revision->arrival_ms, &e);
    return RC_OK;
}

/* Return the usable log that begins first after a revision, or NULL. */
static const struct backup_entry *log_after(const struct backup_timeline *t, int64_t revision)
{
    const struct backup_entries *logs = &t->objects[BACKUP_LOG];
    for (size_t i = 0; i < logs->n; i++)
        if (logs->v[i].first > revision && logs->v[i].state != BACKUP_REJECTED)
            return &logs->v[i];
    return NULL;
}

/* Advance *revision past the logs that end before --since. The last of them is verified, so that a
 * forged name cannot hide revisions. */
static enum rc skip_old_logs(struct listing *l, struct backup_timeline *t, int64_t *revision)
{
    struct backup_entries *logs = &t->objects[BACKUP_LOG];
    AUTO(buf_fini) struct buf bytes = {0};
    struct backup_header header;
    for (size_t i = logs->n; i > 0 && logs->v[i - 1].last > *revision; i--) {
        struct backup_entry *e = &logs->v[i - 1];
        struct err why = {0};
        if (e->time_ms >= l->since_ms || e->state == BACKUP_REJECTED)
            continue;
        enum rc rc = backup_catalog_read(l->reading.reader.catalog, e, &bytes, &header, NULL, &why);
        if (rc == RC_OK)
            *revision = e->last;
        else if (rc != RC_CORRUPT)
            return err_set(&l->err, rc, "%s", why.text);
    }
    return RC_OK;
}

/* Return a listed log that has this revision, or NULL. */
static const struct backup_entry *log_with(const struct backup_timeline *t, int64_t revision)
{
    const struct backup_entries *logs = &t->objects[BACKUP_LOG];
    for (size_t i = 0; i < logs->n && logs->v[i].first <= revision; i++)
        if (logs->v[i].last >= revision)
            return &logs->v[i];
    return NULL;
}

/* Say why the revisions after h->at cannot be read, and continue after them. */
static enum rc skip_unreadable(struct listing *l, struct backup_history *h)
{
    const struct backup_timeline *t = h->timeline;
    int64_t first = h->at.revision + 1;
    const struct backup_entry *lost = log_with(t, first);
    bool pruned = first < t->kept_from;
    if (!pruned && lost && check_pruned(l, lost, &pruned) != RC_OK)
        return l->err.rc;
    const struct backup_entry *next = log_after(t, first);
    int64_t last = next && next->first <= h->last ? next->first - 1 : h->last;
    if (pruned && last >= t->kept_from)
        last = t->kept_from - 1;
    notify(l, pruned ? "note: " : "warning: ",
           "revisions %" PRId64 " to %" PRId64 " of timeline %s %s", first, last, l->timeline,
           pruned ? PRUNED : "are not shown, because no intact log has them");
    l->incomplete |= !pruned;
    h->at = (struct backup_position){.revision = last};
    h->chained = false;
    return RC_OK;
}

static enum rc list_logs(struct listing *l, struct backup_history *h)
{
    enum rc rc = skip_old_logs(l, h->timeline, &h->at.revision);
    while (rc == RC_OK && h->at.revision < h->last) {
        struct err why = {0};
        rc = backup_history_read(&l->reading.reader, h, &why);
        if (rc != RC_NOT_FOUND)
            return rc == RC_OK ? rc : err_set(&l->err, rc, "%s", why.text);
        rc = skip_unreadable(l, h);
    }
    return rc;
}

static enum rc list_timeline(struct listing *l, const struct backup_timeline_summary *s)
{
    struct backup_timeline *t = s->timeline;
    const struct backup_entry *base = oldest_base(t);
    const struct backup_entry *log = log_after(t, 0);
    struct backup_history h = {
        .timeline = t, .last = s->newest.name.last, .revision = show_revision, .arg = l};
    l->timeline = t->id;
    if (s->active_ms < l->since_ms || (!base && !log))
        return RC_OK;
    h.at.revision = log && (!base || log->first <= base->last) ? log->first - 1 : base->last;
    l->logged = h.at.revision + 1;
    enum rc rc = base ? list_base(l, t, base) : RC_OK;
    return rc == RC_OK ? list_logs(l, &h) : rc;
}

/* ---- The command ---- */

static enum rc list_timelines(struct listing *l, const char *only)
{
    struct backup_catalog *c = l->reading.reader.catalog;
    struct backup_target unused;
    enum rc rc = RC_OK;
    /* This explains an unknown timeline and an empty backup. */
    if (only || l->summary.timelines_n == 0)
        rc = backup_target_find(c, &(struct backup_request){.timeline = only}, &unused, &l->err);
    for (size_t i = l->summary.timelines_n; i > 0 && rc == RC_OK; i--) {
        const struct backup_timeline_summary *s = &l->summary.timelines[i - 1];
        l->needs_heading = !only && l->summary.timelines_n > 1;
        if (!only || strcmp(only, s->timeline->id) == 0)
            rc = list_timeline(l, s);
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
        bool lost = gap->cause == BACKUP_CAUSE_DAMAGED && gap->before_ms >= l->since_ms &&
                    gap->after_ms <= l->until_ms;
        backup_gap_describe(gap, &text);
        notify(l, lost ? "warning: " : "note: ", "%.*s", (int)text.n, (const char *)text.p);
        l->incomplete |= lost;
    }
}

static int read_period(struct listing *l, const struct cli *cli)
{
    const char *since = flag_given(&cli->flags, "since");
    const char *until = flag_given(&cli->flags, "until");
    if (since && time_arg_past_flag("since", since, &l->since_ms, &l->err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --since: %s", l->err.text);
    /* A period that ends in the future hides no change. */
    if (until &&
        time_arg_flag("until", until, TIME_ARG_ECHO_ALWAYS, &l->until_ms, &l->err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --until: %s", l->err.text);
    if (l->since_ms > l->until_ms)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid --until: the time is before --since");
    return 0;
}

static void explain_no_match(struct listing *l)
{
    char since[BACKUP_TIME_MAX];
    if (l->since_ms == INT64_MIN)
        notify(l, "", "No change matches.");
    else
        notify(l, "", "No change since %s matches.", backup_time_text(l->since_ms, since));
    if (slice_has_suffix(l->prefix, SLICE_LIT("*")))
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
    AUTO(listing_fini) struct listing l = {.since_ms = INT64_MIN, .until_ms = INT64_MAX};
    l.prefix = slice_str(flag_string(&cli->flags, "prefix"));
    l.values = flag_bool(&cli->flags, "values");
    int status = read_period(&l, cli);
    if (status == 0)
        status = backup_open(&l.session, cli, BACKUP_DECRYPTS);
    if (status != 0)
        return status;
    enum rc rc =
        backup_reading_open(&l.reading, &l.session, flag_given(&cli->flags, "scratch-dir"), &l.err);
    if (rc == RC_OK)
        rc = backup_summarize(l.reading.reader.catalog, &l.summary, &l.err);
    if (rc == RC_OK)
        rc = list_timelines(&l, flag_given(&cli->flags, "timeline"));
    fflush(stdout);
    backup_reading_warn(&l.reading);
    if (rc != RC_OK)
        return backup_fail(rc == RC_NOT_FOUND || rc == RC_CORRUPT ? BACKUP_EXIT_FAILED
                                                                  : BACKUP_EXIT_UNKNOWN,
                           "%s", l.err.text);
    if (!flag_changed(&cli->flags, "timeline"))
        note_gaps(&l);
    if (l.shown == 0 && !l.session.json)
        explain_no_match(&l);
    note_end(&l, flag_given(&cli->flags, "timeline"));
    return l.incomplete || l.reading.reader.catalog->problems_n > 0 ? BACKUP_EXIT_FAILED : 0;
}
