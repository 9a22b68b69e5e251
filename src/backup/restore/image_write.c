/* Writes an image as an etcd snapshot. The bbolt writer needs the rows twice: backup_image_measure
 * counts them, and backup_image_write writes them. */
#include "backup/restore/inner.h"
#include "core/base/fd.h"
#include "core/base/must.h"
#include "core/crypto/digest.h"
#include "db/mvcc/write_buffer.h"
#include "db/snapshot/rows.h"
#include "db/state/meta.h"

#include <errno.h>
#include <fcntl.h>

#define PIECE_BYTES     (256u << 10) /* small enough to stay in the CPU's cache while it is hashed */
#define WRITEBACK_BYTES (8u << 20)

struct writing {
    const struct backup_image *image;
    bool without_keys;
    bool durable; /* the caller will sync the file */
    struct bbolt_writer *bbolt;
    struct buf pages; /* stays empty while counting */
    struct digest *hash;
    int fd;
    int error; /* errno of a failed write */
    uint64_t written;
    uint64_t written_back;
    unsigned marks; /* rows of `compaction_marks` that have been passed */
};

static bool flush(struct writing *w)
{
    if (w->error == 0 && fd_write_all(w->fd, buf_slice(&w->pages)) != RC_OK)
        w->error = errno;
    w->written += w->pages.n;
    buf_clear(&w->pages);
    /* The disk works while the rest is computed. This fails harmlessly for a pipe. */
    if (w->durable && w->written - w->written_back >= WRITEBACK_BYTES) {
        (void)sync_file_range(w->fd, (off_t)w->written_back, (off_t)(w->written - w->written_back),
                              SYNC_FILE_RANGE_WRITE);
        w->written_back = w->written;
    }
    if (!w->without_keys)
        backup_reader_report(w->image->reader, "Writing the snapshot", NULL, w->written,
                             w->image->facts.size);
    return w->error == 0;
}

static bool put_row(void *arg, struct slice key, struct slice value)
{
    struct writing *w = arg;
    bbolt_put(w->bbolt, key, value);
    if (w->pages.n < PIECE_BYTES)
        return true;
    digest_add(w->hash, buf_slice(&w->pages));
    return flush(w);
}

/* ---- The bucket `meta`, with the image's own compaction ---- */

static const char *const compaction_marks[] = {META_SWEPT, META_COMPACTED}; /* sorted */

/* Put the marks that sort before `key`, or all that remain if key is empty. */
static void put_marks(struct writing *w, struct slice key)
{
    const int64_t revisions[] = {w->image->swept, w->image->facts.compact_revision};
    for (; w->marks < ARRAY_LEN(compaction_marks); w->marks++) {
        struct slice name = slice_str(compaction_marks[w->marks]);
        uint8_t value[REVISION_TOMBSTONE_LEN];
        if (key.n > 0 && slice_cmp(name, key) > 0)
            return;
        revision_key_store(value, (struct revision){.main = revisions[w->marks]}, false);
        if (revisions[w->marks] > 0)
            bbolt_put(w->bbolt, name, slice_of(value, REVISION_KEY_LEN));
    }
}

static bool put_meta_row(void *arg, struct slice key, struct slice value)
{
    put_marks(arg, key);
    return slice_is(key, META_SWEPT) || slice_is(key, META_COMPACTED) || put_row(arg, key, value);
}

/* ---- All buckets ---- */

static bool put_bucket(void *arg, const struct bbolt_bucket *bucket)
{
    struct writing *w = arg;
    const struct backup_image *image = w->image;
    bbolt_bucket_begin(w->bbolt, bucket->name);
    if (slice_is(bucket->name, SNAPSHOT_KEYS)) {
        if (!w->without_keys)
            backup_key_rows_each(&image->keys, put_row, w);
    } else if (slice_is(bucket->name, "lease")) {
        backup_lease_set_rows(&image->leases, put_row, w);
    } else if (slice_is(bucket->name, "meta")) {
        backup_source_rows(image->rest, bucket->name, put_meta_row, w);
        put_marks(w, (struct slice){0});
    } else if (!slice_is(bucket->name, "alarm")) { /* an alarm would block writes */
        backup_source_rows(image->rest, bucket->name, put_row, w);
    }
    bbolt_bucket_end(w->bbolt);
    return w->error == 0;
}

static enum rc put_all(struct writing *w, struct bbolt_shape *shape)
{
    enum rc rc = bbolt_buckets(&w->image->rest->file, put_bucket, w);
    if (rc == RC_OK)
        rc = bbolt_writer_finish(w->bbolt, shape);
    bbolt_writer_free(w->bbolt);
    return rc;
}

static enum rc measure(const struct backup_image *image, bool without_keys, struct bbolt_shape *out,
                       struct err *err)
{
    struct writing w = {.image = image, .without_keys = without_keys, .bbolt = bbolt_counter_new()};
    enum rc rc = put_all(&w, out);
    if (rc != RC_OK)
        return err_set(err, RC_INVALID, "cannot store the backup's rows in a snapshot: %s",
                       rc_text(rc));
    return RC_OK;
}

enum rc backup_image_measure(struct backup_image *image, struct err *err)
{
    enum rc rc = measure(image, false, &image->shape, err);
    if (rc == RC_OK)
        image->facts.size = bbolt_shape_bytes(&image->shape) + DIGEST_SHA256_LEN;
    return rc;
}

/* Returns 0, or the errno of a failed write. */
static int write_snapshot(struct writing *w, const struct bbolt_shape *measured)
{
    struct bbolt_shape shape;
    w->hash = digest_begin();
    w->bbolt = bbolt_writer_new(&w->pages, measured);
    enum rc rc = put_all(w, &shape);
    must(rc == RC_OK || w->error != 0); /* the same rows have been measured */
    digest_add(w->hash, buf_slice(&w->pages));
    digest_end(w->hash, buf_extend(&w->pages, DIGEST_SHA256_LEN));
    flush(w);
    buf_fini(&w->pages);
    return w->error;
}

enum rc backup_image_write(const struct backup_image *image, int fd, const char *name,
                           struct err *err)
{
    struct writing w = {.image = image, .durable = true, .fd = fd};
    int error = write_snapshot(&w, &image->shape);
    char why[128];
    enum rc rc = rc_of_errno(error);
    if (error != 0 && rc == RC_NO_SPACE)
        return err_set(err, rc,
                       "cannot write %s: no space left for the snapshot's %llu bytes; free some "
                       "space, or use another disk",
                       name, (unsigned long long)image->facts.size);
    return error == 0
               ? RC_OK
               : err_set(err, rc, "cannot write %s: %s", name, strerror_r(error, why, sizeof(why)));
}

static enum rc map(struct backup_image *image, bool without_keys, const struct bbolt_shape *shape,
                   struct bbolt *out, struct err *err)
{
    struct backup_scratch *s = &image->snapshot;
    backup_scratch_close(s);
    enum rc rc = backup_scratch_open(s, image->reader->scratch_dir, err);
    if (rc != RC_OK)
        return rc;
    struct writing w = {.image = image, .without_keys = without_keys, .fd = s->fd};
    int error = write_snapshot(&w, shape);
    if (error != 0)
        return backup_scratch_failed(s->dir, "write", error, err);
    s->written = w.written;
    rc = backup_scratch_map(s, err);
    return rc == RC_OK ? bbolt_open(s->map, out) : rc;
}

enum rc backup_image_map(struct backup_image *image, struct bbolt *out, struct err *err)
{
    return map(image, false, &image->shape, out, err);
}

enum rc backup_image_map_without_keys(struct backup_image *image, struct bbolt *out,
                                      struct err *err)
{
    struct bbolt_shape shape;
    enum rc rc = measure(image, true, &shape, err);
    return rc == RC_OK ? map(image, true, &shape, out, err) : rc;
}
