#include "db/snapshot/stream.h"

#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/bbolt/writer.h"
#include "wire/etcd.h"

#include <stdlib.h>

/* The snapshot's contents are first recorded in memory as a sequence of parts. The rows of the
 * bucket "key" are not copied. PART_KEYS is a placeholder for them, and they are read from the
 * database when they are needed. */
enum part { PART_BUCKET, PART_ROW, PART_KEYS, PART_END };

struct part_head {
    enum part part;
    uint32_t key_n; /* length of the row's key, or of the bucket's name */
    uint32_t value_n;
};

struct snapshot_stream {
    struct snapshot_source src; /* src.view is open only during snapshot_stream_step */
    /* Each part is a struct part_head, followed by its key and value. Empty before the first
     * step. */
    struct buf parts;

    int64_t revision;
    uint64_t index;
    bool omit_keys;
    uint8_t digest[DIGEST_SHA256_LEN];

    struct buf *out;

    /* The file is generated twice: first only to compute its size, then to write it. These fields
     * track the progress. */
    struct bbolt_writer *writer;
    size_t at; /* offset in `parts` */
    struct row_scan keys;
    struct bbolt_shape shape;
    bool counted;

    /* The state of the current call of snapshot_stream_step. */
    size_t rows;
    bool full;
    enum rc rc;
};

struct snapshot_stream *snapshot_stream_new(struct storage *storage,
                                            const struct snapshot_source *src, struct buf *out)
{
    struct snapshot_stream *s = mem_zalloc(sizeof(*s));
    s->src = *src;
    s->src.storage = storage;
    s->src.view = NULL;
    s->out = out;
    s->writer = bbolt_counter_new();
    return s;
}

void snapshot_stream_omit_keys(struct snapshot_stream *s)
{
    s->omit_keys = true;
}

void snapshot_stream_free(struct snapshot_stream *s)
{
    if (!s)
        return;
    bbolt_writer_free(s->writer);
    buf_fini(&s->parts);
    free(s);
}

uint64_t snapshot_stream_size(const struct snapshot_stream *s)
{
    return s->counted ? bbolt_shape_bytes(&s->shape) : 0;
}

int64_t snapshot_stream_revision(const struct snapshot_stream *s)
{
    return s->revision;
}

uint64_t snapshot_stream_index(const struct snapshot_stream *s)
{
    return s->index;
}

struct slice snapshot_stream_digest(const struct snapshot_stream *s)
{
    return slice_of(s->digest, sizeof(s->digest));
}

/* ---- The in-memory copy of the small buckets ---- */

struct part_view {
    enum part part;
    struct slice key, value;
    size_t next; /* offset of the following part */
};

static struct part_view part_at(const struct snapshot_stream *s, size_t at)
{
    struct part_head head;
    memcpy(&head, s->parts.p + at, sizeof(head));
    struct slice key = slice_of(s->parts.p + at + sizeof(head), head.key_n);
    return (struct part_view){head.part, key, slice_of(key.p + key.n, head.value_n),
                              at + sizeof(head) + head.key_n + head.value_n};
}

static void digest_field(struct digest *d, struct slice field)
{
    uint8_t length[8];
    store_u64_big(length, field.n);
    digest_add(d, slice_of(length, sizeof(length)));
    digest_add(d, field);
}

/* Remove the remaining TTL from a lease row before it is hashed. The leader's lease checkpoints
 * change that field even if no client has changed the lease. */
static struct slice without_remaining_ttl(struct slice row, struct buf *scratch)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease lease;
    if (wire_decode(&wire_lease, row, &arena, &lease) != RC_OK)
        return row;
    lease.remaining_ttl = 0;
    buf_clear(scratch);
    wire_encode(&wire_lease, &lease, scratch);
    return buf_slice(scratch);
}

static void digest_copy(struct snapshot_stream *s)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct digest *d = digest_begin();
    struct slice bucket = {0};
    for (size_t at = 0; at < s->parts.n;) {
        struct part_view p = part_at(s, at);
        at = p.next;
        if (p.part == PART_BUCKET)
            bucket = p.key;
        if (p.part != PART_ROW || slice_is(bucket, "meta") || slice_is(bucket, "members") ||
            slice_is(bucket, "members_removed"))
            continue;
        digest_field(d, bucket);
        digest_field(d, p.key);
        digest_field(d, slice_is(bucket, "lease") ? without_remaining_ttl(p.value, &scratch)
                                                  : p.value);
    }
    digest_end(d, s->digest);
}

static void add_part(struct snapshot_stream *s, enum part part, struct slice key,
                     struct slice value)
{
    struct part_head head = {part, (uint32_t)key.n, (uint32_t)value.n};
    buf_append(&s->parts, &head, sizeof(head));
    buf_append_slice(&s->parts, key);
    buf_append_slice(&s->parts, value);
}

static void copy_begin(void *arg, struct slice bucket)
{
    struct snapshot_stream *s = arg;
    add_part(s, PART_BUCKET, bucket, (struct slice){0});
    if (!s->omit_keys && slice_eq(bucket, SLICE_LIT(SNAPSHOT_KEYS)))
        add_part(s, PART_KEYS, (struct slice){0}, (struct slice){0});
}

static bool copy_row(void *arg, struct slice key, struct slice value)
{
    add_part(arg, PART_ROW, key, value);
    return true;
}

static void copy_end(void *arg)
{
    add_part(arg, PART_END, (struct slice){0}, (struct slice){0});
}

static enum rc copy(struct snapshot_stream *s)
{
    struct snapshot_sink sink = {s, copy_begin, copy_row, copy_end};
    enum rc rc = snapshot_row_scan(&s->src, &s->keys);
    s->revision = s->keys.imported_max;
    s->index = snapshot_applied_index(&s->src);
    if (rc == RC_OK)
        rc = snapshot_rows_but_keys(&s->src, &sink);
    if (rc == RC_OK && s->omit_keys)
        digest_copy(s);
    return rc;
}

/* ---- The counting pass and the writing pass ---- */

static void put(struct snapshot_stream *s, struct slice key, struct slice value)
{
    bbolt_put(s->writer, key, value);
    s->rows++;
    s->full = s->counted ? s->out->n >= SNAPSHOT_PIECE_BYTES : s->rows >= SNAPSHOT_COUNT_ROWS;
}

/* Process one row of the bucket "key". The row is verified only when the file is written. Computing
 * the file's size beforehand needs only the row's revision and length. */
static bool put_key(void *arg, struct slice key, struct slice stored)
{
    struct snapshot_stream *s = arg;
    struct scanned_row row = {.encoded = {stored.p, stored.n - STORED_CRC_LEN}};
    if (!s->counted && stored.n >= STORED_CRC_LEN &&
        revision_key_parse(key, &row.rev, &row.tombstone) == RC_OK &&
        revision_cmp(row.rev, s->keys.next) >= 0)
        s->keys.next = (struct revision){row.rev.main, row.rev.sub + 1};
    else
        s->rc = row_scan_next(&s->keys, key, stored, &row);
    if (s->rc != RC_OK || row.rev.main > s->revision)
        return false;
    put(s, key, row.encoded);
    return !s->full;
}

/* Continue with the rows of the bucket "key". Returns false if this step's limit is reached before
 * the last row. */
static bool put_keys(struct snapshot_stream *s)
{
    uint8_t from[REVISION_TOMBSTONE_LEN];
    revision_key_store(from, s->keys.next, false);
    enum rc rc = s->src.storage->ops->view_scan(s->src.view, TABLE_KEY,
                                                slice_of(from, REVISION_KEY_LEN), put_key, s);
    if (s->rc == RC_OK)
        s->rc = rc;
    if (s->rc == RC_OK && !s->full)
        s->rc = row_scan_end(&s->keys, s->revision);
    return !s->full;
}

static void put_parts(struct snapshot_stream *s)
{
    while (s->at < s->parts.n && !s->full && s->rc == RC_OK) {
        struct part_view p = part_at(s, s->at);
        if (p.part == PART_BUCKET)
            bbolt_bucket_begin(s->writer, p.key);
        else if (p.part == PART_ROW)
            put(s, p.key, p.value);
        else if (p.part == PART_END)
            bbolt_bucket_end(s->writer);
        else if (!put_keys(s))
            break;
        s->at = p.next;
    }
    if (s->rc == RC_OK)
        s->rc = bbolt_writer_rc(s->writer);
}

/* End a pass over the data. If it was the first pass, which only computes the file's size, start
 * the second, which writes the file. */
static void finish(struct snapshot_stream *s)
{
    s->rc = bbolt_writer_finish(s->writer, &s->shape);
    if (s->rc != RC_OK)
        return;
    if (s->counted) {
        s->rc = RC_END;
        return;
    }
    s->counted = true;
    bbolt_writer_free(s->writer);
    s->writer = bbolt_writer_new(s->out, &s->shape);
    s->at = 0;
    s->keys.next = (struct revision){0};
}

enum rc snapshot_stream_step(struct snapshot_stream *s, struct err *err)
{
    s->src.view = s->src.storage->ops->view_open(s->src.storage);
    if (!s->src.view)
        return err_set(err, RC_LIMIT, "too many database read transactions are open");
    if (!s->counted)
        s->src.storage->ops->view_skip_values(s->src.view);
    s->rows = 0;
    s->full = false;
    s->rc = s->parts.n > 0 ? RC_OK : copy(s);
    if (s->rc == RC_OK)
        put_parts(s);
    if (s->rc == RC_OK && s->at == s->parts.n)
        finish(s);
    s->src.storage->ops->view_close(s->src.view);
    s->src.view = NULL;
    if (storage_damage(s->src.storage))
        return err_set(err, RC_CORRUPT, "the stored data is damaged: %s",
                       storage_damage(s->src.storage));
    if (s->rc == RC_INVALID)
        (void)err_set(err, RC_INVALID,
                      s->counted
                          ? "the stored data changed while the snapshot was being sent"
                          : "the stored data cannot be represented in etcd's snapshot format");
    return s->rc;
}
