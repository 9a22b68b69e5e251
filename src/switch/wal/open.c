/* open - verifies all records of etcd's WAL, and reconstructs the log from them. */
#include "switch/wal/inner.h"

#include "core/base/mem.h"
#include "core/base/wr.h"

#include <inttypes.h>
#include <stdlib.h>

#define DAMAGE_FIX "remove this member and add it again, or restore a snapshot"

/* A leader's snapshot replaces the log, but only once its index is committed: after a crash between
 * the two records, etcd continues with the old log. */
static void apply_snapshot(struct etcd_wal *w)
{
    if (w->snapshot_n == 0)
        return;
    const struct etcd_snapshot_record *s = &w->snapshots[w->snapshot_n - 1];
    if (s->index > w->hard.commit || s->index < w->base || etcd_wal_term(w, s->index) == s->term)
        return;
    /* etcd can write the entries that follow a snapshot before it writes the state record. */
    bool continued =
        s->index < etcd_wal_last_index(w) && etcd_log_slot(w, s->index + 1)->position > s->position;
    if (continued || s->index == w->base)
        etcd_log_trim(w, s->index, s->term);
    else
        etcd_log_reset(w, s->index, s->term);
}

static enum rc load_entry(struct etcd_wal *w, struct slice data, size_t size)
{
    struct raftpb_entry e;
    if (raftpb_entry_decode(data, &e) != RC_OK || e.index == 0 || e.index > INT64_MAX)
        return RC_CORRUPT;
    if (e.index <= w->base || e.index - 1 > etcd_wal_last_index(w))
        etcd_log_reset(w, e.index - 1, 0);
    etcd_log_put(w, &e, (struct etcd_slot){w->end, (uint32_t)size, w->crc});
    return RC_OK;
}

static enum rc load_record(struct etcd_wal *w, const struct etcd_record *r, size_t size)
{
    uint64_t index;
    uint64_t term;
    switch (r->type) {
    case ETCD_RECORD_ENTRY:
        return load_entry(w, r->data, size);
    case ETCD_RECORD_CRC:
        return w->end == 0 || r->crc == w->crc ? RC_OK : RC_CORRUPT;
    case ETCD_RECORD_METADATA:
        if (w->metadata.n > 0)
            return slice_eq(buf_slice(&w->metadata), r->data) ? RC_OK : RC_CORRUPT;
        buf_append_slice(&w->metadata, r->data);
        return etcd_record_decode_pair(r->data, &w->owner.member, &w->owner.cluster);
    case ETCD_RECORD_STATE:
        if (raftpb_hard_state_decode(r->data, &w->hard) != RC_OK)
            return RC_CORRUPT;
        apply_snapshot(w);
        return RC_OK;
    case ETCD_RECORD_SNAPSHOT:
        if (etcd_record_decode_pair(r->data, &index, &term) != RC_OK || index > INT64_MAX)
            return RC_CORRUPT;
        etcd_log_note_snapshot(w, index, term);
        apply_snapshot(w);
        return RC_OK;
    default:
        return RC_CORRUPT;
    }
}

/* Returns RC_END after the segment's last record. */
static enum rc load_next(struct etcd_wal *w, const struct etcd_segment *s, struct err *err)
{
    uint64_t offset = w->end - s->start;
    struct slice in;
    struct etcd_record record;
    enum rc rc = etcd_segment_read(w, s, offset, ETCD_RECORD_LENGTH_BYTES + 1, &in, err);
    if (rc != RC_OK)
        return rc;
    if (in.n <= ETCD_RECORD_LENGTH_BYTES)
        return RC_END;
    if (load_u64(in.p) == 0) {
        /* Unused space is zero at least to the end of its sector. */
        bool sector_ends = (offset + ETCD_RECORD_LENGTH_BYTES) % ETCD_RECORD_SECTOR_BYTES == 0;
        return sector_ends || in.p[ETCD_RECORD_LENGTH_BYTES] == 0 ? RC_END : RC_CORRUPT;
    }
    rc = etcd_segment_read(w, s, offset, etcd_record_size(load_u64(in.p)), &in, err);
    if (rc != RC_OK)
        return rc;
    if (etcd_record_decode(in, w->crc, &record) != RC_OK) {
        bool last = s == &w->segments[w->segment_n - 1];
        return last && etcd_record_is_torn(in, offset) ? RC_END : RC_CORRUPT;
    }
    if (load_record(w, &record, in.n) != RC_OK)
        return RC_CORRUPT;
    w->crc = record.crc;
    w->end += in.n;
    return RC_OK;
}

static enum rc load_segment(struct etcd_wal *w, struct etcd_segment *s, struct err *err)
{
    AUTO(mem_free_at) char *path = etcd_segment_path(w, s);
    if (s > w->segments && s->seq != s[-1].seq + 1)
        return err_set(err, RC_CORRUPT,
                       "etcd's WAL is damaged: the segment before %s is missing; " DAMAGE_FIX,
                       path);
    enum rc rc = RC_OK;
    size_t records = 0;
    s->start = w->end;
    while ((rc = load_next(w, s, err)) == RC_OK)
        records++;
    /* A segment gets its name only after its CRC and metadata records are durable. */
    if (rc == RC_CORRUPT || (rc == RC_END && (records < 2 || w->metadata.n == 0)))
        return err_set(err, RC_CORRUPT,
                       "etcd's WAL is damaged: %s has an invalid record at offset %" PRIu64
                       "; " DAMAGE_FIX,
                       path, w->end - s->start);
    return rc == RC_END ? RC_OK : rc;
}

static enum rc load(struct etcd_wal *w, struct err *err)
{
    struct err why = {0};
    enum rc rc = etcd_segments_list(w, &w->segments, &w->segment_n, &why);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return err_set(err, rc, "%s", why.text);
    if (w->segment_n == 0)
        return err_set(err, RC_NOT_FOUND,
                       "etcd's WAL is missing: %s has no *.wal file; check --wal-dir, or if this "
                       "member has never joined its cluster, empty its data directory",
                       w->dir);
    for (size_t i = 0; rc == RC_OK && i < w->segment_n; i++)
        rc = load_segment(w, &w->segments[i], err);
    if (rc != RC_OK)
        return rc;
    if (w->hard.commit > etcd_wal_last_index(w))
        return err_set(err, RC_CORRUPT,
                       "etcd's WAL is damaged: %s ends at entry %" PRIu64 ", but entry %" PRIu64
                       " is committed; " DAMAGE_FIX,
                       w->dir, etcd_wal_last_index(w), w->hard.commit);
    /* After older segments were deleted, the oldest entry only supplies the term before the log. */
    if (w->base > 0 && w->base_term == 0 && w->slots.n > 0)
        etcd_log_trim(w, w->base + 1, etcd_wal_term(w, w->base + 1));
    w->durable = w->written = w->end;
    w->durable_index = etcd_wal_last_index(w);
    buf_fini(&w->window);
    return RC_OK;
}

enum rc etcd_wal_open(struct env *env, const char *dir, struct etcd_wal **out, struct err *err)
{
    struct etcd_wal *w = mem_alloc(sizeof(*w));
    *w = (struct etcd_wal){.env = env, .dir = mem_strdup(dir), .written = UINT64_MAX};
    etcd_log_reset(w, 0, 0);
    enum rc rc = load(w, err);
    if (rc == RC_OK)
        *out = w;
    else
        etcd_wal_close(w);
    return rc;
}

void etcd_wal_end_callbacks(struct etcd_wal *w)
{
    w->writer.on_durable = NULL;
    w->writer.on_error = NULL;
}

void etcd_wal_close(struct etcd_wal *w)
{
    if (!w)
        return;
    etcd_wal_end_callbacks(w);
    if (w->writing)
        worker_drain(w->env->workers, QUEUE_WAL);
    timer_stop(w->env->timers, &w->retry);
    file_close(w->write.file);
    file_close(w->read_file);
    buf_fini(&w->write.bytes);
    buf_fini(&w->scratch);
    buf_fini(&w->window);
    buf_fini(&w->tail);
    buf_fini(&w->slots);
    buf_fini(&w->conf_changes);
    buf_fini(&w->metadata);
    terms_fini(&w->terms);
    free(w->snapshots);
    free(w->segments);
    free(w->dir);
    free(w);
}
