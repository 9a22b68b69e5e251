#include "backup/restore/changes.h"

#include "backup/restore/image.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

#include <inttypes.h>

#define PRUNED "are not shown, because they were pruned while this command was running"

/* Call this before the next notice, which would report a pruned object as missing. */
static enum rc check_pruned(struct backup_changes *l, const struct backup_entry *e, bool *pruned)
{
    return backup_catalog_drop_pruned(l->reader->catalog, e, l->reader->warned, pruned, &l->err);
}

/* ---- Revisions that only a base has ---- */

static void note_untimed(struct backup_changes *l)
{
    char time[BACKUP_TIME_MAX];
    if (l->untimed)
        l->notify(l->arg, "note: ",
                  "the changes up to revision %" PRId64 " have no times, and may be older than "
                  "--since; they were made before the base of %s",
                  l->untimed->last, backup_time_text(l->untimed->time_ms, time));
    l->untimed = NULL;
}

static bool show_row(void *arg, struct slice revision, struct slice key_value)
{
    struct backup_changes *l = arg;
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
        l->change(l->arg, rev.main, 0, &e);
    }
    return !l->stopped;
}

/* Leaves *image NULL after a notice that says why the base cannot be listed. */
static enum rc load_base(struct backup_changes *l, struct backup_timeline *t,
                         const struct backup_entry *base, struct backup_image **image)
{
    const struct backup_image_options opt = {.target = {t, base->last}, .older_meta = true};
    struct err why = {0};
    bool pruned = false;
    enum rc rc = backup_image_load(l->reader, &opt, image, NULL, &why);
    if (rc != RC_OK && rc != RC_NOT_FOUND && rc != RC_CORRUPT)
        return err_set(&l->err, rc, "%s", why.text);
    bool suspect = rc != RC_OK || l->reader->catalog->problems_n > l->reader->warned;
    if (suspect && check_pruned(l, base, &pruned) != RC_OK)
        return l->err.rc;
    if (rc == RC_OK)
        return rc;
    if (pruned) {
        l->notify(l->arg, "note: ", "the changes up to revision %" PRId64 " of timeline %s " PRUNED,
                  base->last, l->timeline);
        return RC_OK;
    }
    if (rc != RC_NOT_FOUND)
        return err_set(&l->err, rc, "%s", why.text);
    l->notify(l->arg, "warning: ", "%s", why.text);
    l->incomplete = true;
    return RC_OK;
}

/* The changes in a base have no times. The time of the base is used to select them. */
static enum rc list_base(struct backup_changes *l, struct backup_timeline *t,
                         const struct backup_entry *base)
{
    struct backup_image *image = NULL;
    char time[BACKUP_TIME_MAX];
    if (base->last < 2 || base->time_ms < l->since_ms)
        return RC_OK;
    if (base->time_ms > l->until_ms) {
        l->notify(l->arg, "note: ",
                  "the changes up to revision %" PRId64
                  " have no times, and are not shown; they were "
                  "made before the base of %s",
                  base->last, backup_time_text(base->time_ms, time));
        return RC_OK;
    }
    l->untimed = l->since_ms != INT64_MIN ? base : NULL;
    if (load_base(l, t, base, &image) == RC_OK && image) {
        l->compacted = l->lists_compacted ? 0 : backup_image_facts(image)->compact_revision;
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
    struct backup_changes *l = arg;
    struct backup_event e;
    (void)err;
    if (revision->arrival_ms > l->until_ms || l->stopped)
        return RC_END;
    while (revision->arrival_ms >= l->since_ms && backup_revision_next_event(revision, &e))
        if (slice_has_prefix(e.key, l->prefix))
            l->change(l->arg, revision->at.revision, revision->arrival_ms, &e);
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
static enum rc skip_old_logs(struct backup_changes *l, struct backup_timeline *t, int64_t *revision)
{
    struct backup_entries *logs = &t->objects[BACKUP_LOG];
    AUTO(buf_fini) struct buf bytes = {0};
    struct backup_header header;
    for (size_t i = logs->n; i > 0 && logs->v[i - 1].last > *revision; i--) {
        struct backup_entry *e = &logs->v[i - 1];
        struct err why = {0};
        if (e->time_ms >= l->since_ms || e->state == BACKUP_REJECTED)
            continue;
        enum rc rc = backup_catalog_read(l->reader->catalog, e, &bytes, &header, NULL, &why);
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
static enum rc skip_unreadable(struct backup_changes *l, struct backup_history *h)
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
    l->notify(l->arg, pruned ? "note: " : "warning: ",
              "revisions %" PRId64 " to %" PRId64 " of timeline %s %s", first, last, l->timeline,
              pruned ? PRUNED : "are not shown, because no intact log has them");
    l->incomplete |= !pruned;
    h->at = (struct backup_position){.revision = last};
    h->chained = false;
    return RC_OK;
}

static enum rc list_logs(struct backup_changes *l, struct backup_history *h)
{
    enum rc rc = skip_old_logs(l, h->timeline, &h->at.revision);
    while (rc == RC_OK && h->at.revision < h->last) {
        struct err why = {0};
        rc = backup_history_read(l->reader, h, &why);
        if (rc != RC_NOT_FOUND)
            return rc == RC_OK ? rc : err_set(&l->err, rc, "%s", why.text);
        rc = skip_unreadable(l, h);
    }
    return rc;
}

enum rc backup_changes_list(struct backup_changes *l, const struct backup_timeline_summary *s)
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
