/* search - finds the newest sealed CA, and all published certificates and CRLs, in a backup.
 *
 * Clients may have deleted, forged or replayed these keys, so the whole history is searched. */
#include "backup/rebuild/inner.h"
#include "backup/restore/changes.h"
#include "core/base/value.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"
#include "wire/mailbox.h"

#include <inttypes.h>

#define SEGMENTS_MAX (CHAIN_LOG_BYTES_MAX / SEALED_SEGMENT_BYTES)

struct search {
    struct rebuild *r;
    struct setup *s;
    struct buf *values; /* the bundle, the sealed keys and the segments, as of `revision` */
    int64_t revision;
    bool changed;         /* since the last call of consider */
    int64_t found;        /* the revision of r->ca.from.copy */
    const char *doubt;    /* why the keys do not hold that copy, or NULL */
    struct err other_key; /* set if the CA seems to have another recovery key */
};

static struct buf *slot_of(const struct search *f, struct slice key)
{
    const struct slice prefix = SLICE_LIT(MAILBOX_RECORD_PREFIX);
    uint64_t n = 0;
    if (slice_is(key, MAILBOX_TRUST) || slice_is(key, MAILBOX_SEALED))
        return &f->values[slice_is(key, MAILBOX_SEALED)];
    if (slice_has_prefix(key, prefix) &&
        value_digits(slice_skip(key, prefix.n), 10, SEGMENTS_MAX - 1, &n) == RC_OK)
        return &f->values[2 + n];
    return NULL;
}

static struct slice value_of(const void *arg, const char *key)
{
    const struct buf *slot = slot_of(arg, slice_str(key));
    return slot ? buf_slice(slot) : (struct slice){0};
}

/* Keep the copy that the keys hold if it is the newest. Otherwise return what is wrong with it. */
static const char *consider(struct search *f)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct restore_ca *ca = &f->r->ca;
    const struct trust_bundle *best = &ca->from.copy.bundle;
    struct sealed_copy c;
    struct err why = {0};
    enum rc rc = sealed_fetch((struct sealed_source){value_of, f}, &arena, &c, NULL);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? "was deleted" : "is damaged or forged";
    if (restore_ca_check_key(ca, &c.bundle, &why) != RC_OK) {
        /* After `moat pki seal --new-key`, the CA has signed a later bundle for another key. */
        if (!best->pem || (c.bundle.number > best->number &&
                           trust_check_next(&(struct trust_bundle){0}, slice_str(best->ca),
                                            &c.bundle, NULL) == RC_OK))
            f->other_key = why;
        return "is forged, or needs another recovery key";
    }
    if (best->pem && strcmp(best->cluster, c.bundle.cluster) != 0)
        return "belongs to another cluster";
    if (!sealed_is_newer(&c, &ca->from.copy))
        return slice_eq(c.sealed, ca->from.copy.sealed) ? NULL : "is outdated";
    arena_fini(&f->r->copy);
    f->r->copy = arena;
    arena = (struct arena){0};
    ca->from.copy = c;
    f->found = f->revision;
    f->other_key = (struct err){0};
    return NULL;
}

static void end_revision(struct search *f)
{
    if (f->changed && !f->r->opt->new_ca)
        f->doubt = consider(f);
    f->changed = false;
}

static void note_change(void *arg, int64_t revision, int64_t time_ms, const struct backup_event *e)
{
    struct search *f = arg;
    struct buf *slot = slot_of(f, e->key);
    (void)time_ms;
    if (revision != f->revision)
        end_revision(f);
    f->revision = revision;
    if (slot) {
        buf_clear(slot);
        buf_append_slice(slot, e->value);
        f->changed = true;
    }
    recovery_input_add(&f->r->ca.from, e->key, e->value);
}

/* The import reports a damaged row. */
static bool note_row(void *arg, struct slice revision, struct slice key_value)
{
    struct revision rev;
    struct pb_key_value kv;
    bool deleted = false;
    if (revision_key_parse(revision, &rev, &deleted) == RC_OK &&
        codec_key_value_parse(key_value, &kv) == RC_OK)
        note_change(arg, rev.main, 0, &(struct backup_event){deleted, kv.key, kv.value});
    return true;
}

PRINTF(3, 4) static void ignore_notice(void *arg, const char *kind, const char *fmt, ...)
{
    (void)arg;
    (void)kind;
    (void)fmt;
}

static enum rc search_timeline(struct search *f, const struct backup_timeline_summary *t)
{
    struct backup_changes l = {.reader = f->r->backup.reader,
                               .prefix = SLICE_LIT(MAILBOX_PREFIX),
                               .since_ms = INT64_MIN,
                               .until_ms = INT64_MAX,
                               .change = note_change,
                               .notify = ignore_notice,
                               .arg = f,
                               .lists_compacted = true};
    struct backup_image *image = NULL;
    enum rc rc = backup_changes_list(&l, t);
    if (rc == RC_OK && l.incomplete)
        setup_say("Warning: timeline %s has missing or damaged revisions. Repeat any revocation "
                  "that `moat pki list` does not show.",
                  t->timeline->id);
    /* A later base has what was written during a gap. */
    if (rc == RC_OK && l.incomplete && t->ranges_n > 0) {
        const struct backup_image_options last = {{t->timeline, t->ranges[t->ranges_n - 1].last},
                                                  .older_meta = true};
        if (backup_image_load(l.reader, &last, &image, NULL, &(struct err){0}) == RC_OK)
            backup_image_keys(image, note_row, f);
    }
    backup_image_free(image);
    end_revision(f);
    return rc == RC_OK ? rc : err_set(&f->s->err, rc, "%s", l.err.text);
}

/* The first copy determines the cluster, so the search begins with the restored timeline. */
static enum rc search_backup(struct search *f)
{
    AUTO(backup_summary_fini) struct backup_summary all = {0};
    const struct rebuild_backup *b = &f->r->backup;
    size_t restored = 0;
    enum rc rc = backup_summarize(b->reader->catalog, &all, &f->s->err);
    if (rc != RC_OK)
        return rc;
    while (restored + 1 < all.timelines_n && all.timelines[restored].timeline != b->timeline)
        restored++;
    for (size_t i = restored + 1; i-- > 0 && rc == RC_OK;)
        rc = search_timeline(f, &all.timelines[i]);
    const char *doubt = f->doubt; /* about the newest revision, not about earlier timelines */
    const int64_t found = f->found;
    for (size_t i = restored + 1; i < all.timelines_n && rc == RC_OK; i++)
        rc = search_timeline(f, &all.timelines[i]);
    f->doubt = doubt || f->found == found ? doubt : "is missing or outdated";
    return rc;
}

enum rc rebuild_search(struct rebuild *r)
{
    struct buf values[2 + SEGMENTS_MAX] = {0};
    struct search f = {.r = r, .s = &r->init.s, .values = values};
    struct bbolt_bucket keys;
    enum rc rc = RC_OK;
    if (r->backup.image && r->opt->new_ca)
        backup_image_keys(r->backup.image, note_row, &f);
    else if (r->backup.image)
        rc = search_backup(&f);
    else if (bbolt_find(&r->file.bbolt, SLICE_LIT("key"), &keys) != RC_OK ||
             bbolt_rows(&r->file.bbolt, &keys, note_row, &f) != RC_OK)
        rc = err_set(&f.s->err, RC_CORRUPT, "%s is damaged, or is not an etcd snapshot",
                     r->opt->source);
    end_revision(&f);
    for (size_t i = 0; i < ARRAY_LEN(values); i++)
        buf_fini(&values[i]);
    if (rc == RC_OK && f.other_key.rc != RC_OK)
        return err_set(&f.s->err, f.other_key.rc,
                       "%s. If that key is lost, add --new-ca, and enrol all clients again",
                       f.other_key.text);
    if (rc == RC_OK && f.doubt && r->ca.from.copy.bundle.pem)
        setup_say("Warning: the sealed CA in the newest revision %s. Using the newest verified "
                  "copy, from revision %" PRId64 ".",
                  f.doubt, f.found);
    return rc;
}
