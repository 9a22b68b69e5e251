#include "backup/restore/source.h"

#include "backup/seal/stream.h"
#include "backup/store/prefetch.h"
#include "core/base/must.h"
#include "core/crypto/digest.h"
#include "db/mvcc/write_buffer.h"
#include "db/snapshot/rows.h"
#include "db/state/meta.h"
#include "wire/kv_codec.h"

#include <inttypes.h>

/* ---- Unsealing into the scratch file ---- */

struct filling {
    struct backup_scratch *scratch;
    uint64_t size_max;
    struct digest *hash; /* of a base, or NULL */
    uint64_t unhashed;   /* bytes that remain before the base's trailer */
    struct err trouble;  /* of the scratch file; the object is not at fault */
    struct err why;      /* of the object */
    struct unsealer *unsealer;
};

static enum rc fill_scratch(void *arg, struct slice bytes, struct err *err)
{
    struct filling *f = arg;
    if (f->scratch->written + f->scratch->pending.n + bytes.n > f->size_max)
        return err_set(err, RC_CORRUPT, "the snapshot is larger than %" PRIu64 " bytes",
                       f->size_max);
    size_t n = bytes.n < f->unhashed ? bytes.n : (size_t)f->unhashed;
    if (n > 0)
        digest_add(f->hash, slice_of(bytes.p, n));
    f->unhashed -= n;
    buf_append_slice(&f->scratch->pending, bytes);
    return backup_scratch_drain(f->scratch, &f->trouble);
}

static enum rc filling_begin(struct filling *f, const struct backup_reader *r, struct err *err)
{
    f->unsealer = unsealer_new(r->keys, (struct seal_sink){fill_scratch, f});
    return backup_scratch_open(f->scratch, r->scratch_dir, err);
}

static enum rc filling_result(const struct filling *f, const char *name, enum rc rc,
                              struct err *err)
{
    if (f->trouble.rc != RC_OK)
        return err_set(err, f->trouble.rc, "%s", f->trouble.text);
    return rc == RC_OK ? rc : backup_reader_explain(name, rc, &f->why, err);
}

static enum rc filling_end(struct filling *f, const char *name, enum rc rc, struct err *err)
{
    if (rc == RC_OK)
        rc = filling_result(f, name, unsealer_finish(f->unsealer, &f->why), err);
    unsealer_free(f->unsealer);
    return rc == RC_OK ? backup_scratch_map(f->scratch, err) : rc;
}

/* ---- Checking the snapshot ---- */

struct survey {
    struct backup_source *s;
    bool damaged;
    unsigned needed; /* how many of the buckets `key`, `lease` and `meta` were seen */
};

static bool survey_key(void *arg, struct slice key, struct slice value)
{
    struct survey *v = arg;
    struct revision rev = {0};
    struct pb_key_value pair;
    bool tombstone;
    v->damaged = revision_key_parse(key, &rev, &tombstone) != RC_OK || rev.main < v->s->revision ||
                 codec_key_value_parse(value, &pair) != RC_OK;
    v->s->revision = rev.main;
    return !v->damaged;
}

static bool survey_meta(void *arg, struct slice key, struct slice value)
{
    struct survey *v = arg;
    struct revision rev = {0};
    bool tombstone;
    if (!slice_is(key, META_COMPACTED) && !slice_is(key, META_SWEPT))
        return true;
    v->damaged = revision_key_parse(value, &rev, &tombstone) != RC_OK;
    if (slice_is(key, META_SWEPT))
        v->s->swept = rev.main;
    if (rev.main > v->s->compacted)
        v->s->compacted = rev.main;
    return !v->damaged;
}

static bool survey_other(void *arg, struct slice key, struct slice value)
{
    (void)arg;
    (void)key;
    (void)value;
    return true;
}

static bool survey_bucket(void *arg, const struct bbolt_bucket *bucket)
{
    struct survey *v = arg;
    bool keys = slice_is(bucket->name, SNAPSHOT_KEYS);
    bool meta = slice_is(bucket->name, "meta");
    if (keys)
        v->s->keys = *bucket;
    v->needed += keys || meta || slice_is(bucket->name, "lease");
    bool (*row)(void *, struct slice, struct slice) = meta ? survey_meta : survey_other;
    if (bbolt_rows(&v->s->file, bucket, keys ? survey_key : row, v) != RC_OK)
        v->damaged = true;
    return !v->damaged;
}

static enum rc survey(struct backup_source *s, const char *name, struct err *err)
{
    struct survey v = {.s = s};
    if (bbolt_open(s->scratch.map, &s->file) != RC_OK ||
        bbolt_buckets(&s->file, survey_bucket, &v) != RC_OK || v.damaged || v.needed != 3)
        return err_set(err, RC_CORRUPT, "%s is damaged: it does not hold a valid etcd snapshot",
                       name);
    if (s->revision < s->compacted)
        s->revision = s->compacted;
    if (s->revision < 1)
        s->revision = 1;
    return RC_OK;
}

/* ---- A base ---- */

static enum rc check_part(const void *manifest, size_t number, struct slice bytes, struct err *err)
{
    return backup_manifest_check_part(manifest, (uint32_t)number, bytes, err);
}

static enum rc read_parts(struct filling *f, struct backup_reader *r,
                          const struct backup_manifest *m, struct err *err)
{
    AUTO(buf_fini) struct buf part = {0};
    char name[BACKUP_NAME_MAX];
    struct backup_prefetch *prefetch = NULL;
    uint32_t parts = backup_manifest_parts(m);
    enum rc rc = backup_prefetch_new(r->store, &prefetch, err);
    if (rc == RC_OK)
        backup_prefetch_set_check(prefetch, check_part, m);
    for (uint32_t i = 0; i < parts && rc == RC_OK; i++)
        backup_prefetch_add(prefetch, backup_manifest_part_name(m, i, name),
                            backup_manifest_part_size(m, i), BACKUP_OBJECT_MAX);
    for (uint32_t i = 0; i < parts && rc == RC_OK; i++) {
        backup_reader_report(r, "Reading the base", NULL, f->scratch->written, f->size_max);
        rc = backup_prefetch_next(prefetch, &part, err);
        if (rc == RC_NOT_FOUND || rc == RC_LIMIT)
            rc = RC_CORRUPT;
        if (rc == RC_OK)
            rc = filling_result(f, backup_manifest_part_name(m, i, name),
                                unsealer_add(f->unsealer, buf_slice(&part), &f->why), err);
    }
    backup_prefetch_free(prefetch);
    return rc;
}

enum rc backup_source_open_base(struct backup_source *s, struct backup_reader *r,
                                const struct backup_manifest *m, struct err *err)
{
    uint8_t sum[DIGEST_SHA256_LEN];
    uint64_t size = (uint64_t)m->header.base.snapshot_size;
    struct filling f = {.scratch = &s->scratch,
                        .size_max = size,
                        .hash = digest_begin(),
                        .unhashed = size > sizeof(sum) ? size - sizeof(sum) : 0};
    char name[BACKUP_NAME_MAX];
    backup_name_text(&m->header.name, name);
    enum rc rc = filling_begin(&f, r, err);
    if (rc == RC_OK)
        rc = read_parts(&f, r, m, err);
    rc = filling_end(&f, name, rc, err);
    digest_end(f.hash, sum);
    if (rc == RC_OK && !slice_has_suffix(s->scratch.map, slice_of(sum, sizeof(sum))))
        rc = err_set(err, RC_CORRUPT, "%s is damaged: the snapshot does not match its SHA-256",
                     name);
    if (rc == RC_OK)
        rc = survey(s, name, err);
    if (rc == RC_OK && s->revision < m->header.name.last)
        rc = err_set(err, RC_CORRUPT, "%s is damaged: the snapshot ends at revision %" PRId64, name,
                     s->revision);
    return rc;
}

/* ---- A meta object ---- */

enum rc backup_source_open_meta(struct backup_source *s, struct backup_reader *r,
                                struct backup_entry *meta, struct err *err)
{
    AUTO(buf_fini) struct buf object = {0};
    struct filling f = {.scratch = &s->scratch, .size_max = BACKUP_META_SNAPSHOT_MAX};
    struct backup_header header;
    struct slice body;
    char name[BACKUP_NAME_MAX];
    backup_catalog_name_text(r->catalog, meta, name);
    enum rc rc = backup_catalog_read(r->catalog, meta, &object, &header, &body, err);
    if (rc != RC_OK)
        return rc;
    rc = filling_begin(&f, r, err);
    if (rc == RC_OK)
        rc = filling_result(&f, name, unsealer_add(f.unsealer, body, &f.why), err);
    rc = filling_end(&f, name, rc, err);
    return rc == RC_OK ? survey(s, name, err) : rc;
}

void backup_source_close(struct backup_source *s)
{
    backup_scratch_close(&s->scratch);
    *s = (struct backup_source){0};
}

void backup_source_rows(const struct backup_source *s, struct slice bucket,
                        bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    struct bbolt_bucket found;
    if (bbolt_find(&s->file, bucket, &found) != RC_OK)
        return;
    enum rc rc = bbolt_rows(&s->file, &found, fn, arg);
    must(rc == RC_OK); /* survey has read the same rows */
}
