/* write - writes the appended records of etcd's WAL, and tracks which of them are durable.
 *
 * etcd repairs a torn write only in the last segment, and only if the missing sectors are zero.
 * Records are therefore written over zeros, and a segment is synced before the next one exists. */
#include "switch/wal/inner.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/env/metrics.h"

/* etcd ignores this name. It reuses its own 0.tmp and 1.tmp without clearing them. */
#define TEMPORARY_NAME "moat.tmp"
#define RETRY_NS       (100 * (uint64_t)NS_PER_MS)
#define CACHE_BYTES    ((size_t)2 << 20) /* of written records that stay in memory */

static enum rc explain(const struct etcd_wal *w, enum rc rc, struct err *err)
{
    if (rc == RC_OK)
        return rc;
    return err_set(err, rc, "cannot write etcd's WAL in %s: %s; %s", w->dir, rc_text(rc),
                   rc == RC_NO_SPACE ? "free some space" : "check the device and the kernel log");
}

/* A failed sync must not be repeated, whatever its cause (core/env/disk.h). */
static enum rc sync_result(enum rc rc)
{
    return rc == RC_NO_SPACE ? RC_IO : rc;
}

static enum rc write_bytes(struct etcd_wal *w, struct file *file)
{
    struct etcd_write *job = &w->write;
    uint64_t begun_ns = env_now_ns(w->env);
    enum rc rc = file_pwrite(file, job->bytes.p, job->bytes.n, w->written - job->segment.start);
    job->write_ns = env_now_ns(w->env) - begun_ns;
    if (rc == RC_OK && job->syncs)
        rc = sync_result(file_sync(file));
    job->sync_ns = env_now_ns(w->env) - begun_ns - job->write_ns;
    return rc;
}

/* The segment appears together with all records of its first write. */
static enum rc create_segment(struct etcd_wal *w)
{
    struct etcd_write *job = &w->write;
    struct disk *disk = w->env->disk;
    AUTO(mem_free_at) char *temporary = mem_printf("%s/" TEMPORARY_NAME, w->dir);
    AUTO(mem_free_at) char *path = etcd_segment_path(w, &job->segment);
    struct file *file = NULL;
    (void)disk_unlink(disk, temporary, NULL);
    enum rc rc = file_truncate(job->file, w->written - job->file_start);
    if (rc == RC_OK)
        rc = sync_result(file_sync(job->file));
    if (rc == RC_OK)
        rc = disk_open(disk, temporary, DISK_CREATE | DISK_EXCLUSIVE, &file, &job->err);
    if (rc == RC_OK)
        rc = file_allocate(file, w->writer.segment_bytes);
    if (rc == RC_OK)
        rc = write_bytes(w, file);
    if (rc == RC_OK)
        rc = disk_rename(disk, temporary, path, &job->err);
    if (rc != RC_OK) {
        file_close(file);
        return rc;
    }
    file_close(job->file);
    job->file = file;
    job->file_start = job->segment.start;
    return sync_result(disk_sync_dir(disk, w->dir, NULL));
}

static void write_run(struct job *job)
{
    struct etcd_wal *w = CONTAINER_OF(job, struct etcd_wal, write.job);
    bool creates = w->write.segment.start == w->written;
    explain(w, creates ? create_segment(w) : write_bytes(w, w->write.file), &w->write.err);
}

static void advance_durable(struct etcd_wal *w)
{
    w->durable = w->written;
    if (w->durable < w->reset_end)
        return;
    w->durable_index = max_u64(w->durable_index, w->base);
    while (w->durable_index < etcd_wal_last_index(w) &&
           etcd_log_slot(w, w->durable_index + 1)->position < w->durable)
        w->durable_index++;
}

static void write_done(struct job *job)
{
    struct etcd_wal *w = CONTAINER_OF(job, struct etcd_wal, write.job);
    const struct err *err = &w->write.err;
    w->writing = false;
    if (err->rc != RC_OK) {
        if (err->rc == RC_NO_SPACE)
            env_after(w->env, &w->retry, RETRY_NS);
        if (w->writer.on_error)
            w->writer.on_error(w->writer.arg, err->rc, err->text);
        return;
    }
    w->written += w->write.bytes.n;
    env_count(w->env, wal_write_bytes, w->write.bytes.n);
    env_observe_ns(w->env, wal_write, w->write.write_ns);
    if (w->write.syncs) {
        env_observe_ns(w->env, wal_fsync, w->write.sync_ns);
        advance_durable(w);
    }
    size_t cached = w->tail.n - (w->end - w->written);
    if (cached > 2 * CACHE_BYTES)
        buf_consume(&w->tail, cached - CACHE_BYTES);
    if (w->writer.on_durable)
        w->writer.on_durable(w->writer.arg);
}

static void retry_fire(struct timer *timer)
{
    struct etcd_wal *w = CONTAINER_OF(timer, struct etcd_wal, retry);
    w->write.err = (struct err){0};
    etcd_wal_submit(w);
}

enum rc etcd_wal_begin_writing(struct etcd_wal *w, const struct etcd_wal_writer *writer,
                               struct err *err)
{
    const struct etcd_segment *last = &w->segments[w->segment_n - 1];
    AUTO(mem_free_at) char *path = etcd_segment_path(w, last);
    w->writer = *writer;
    if (writer->segment_bytes == 0)
        w->writer.segment_bytes = ETCD_WAL_SEGMENT_BYTES;
    if (w->retry.fire)
        return RC_OK;
    w->retry.fire = retry_fire;
    w->write.job = (struct job){.run = write_run, .done = write_done};
    w->write.file_start = last->start;
    enum rc rc = disk_open(w->env->disk, path, 0, &w->write.file, err);
    if (rc == RC_OK)
        rc = file_truncate(w->write.file, w->end - last->start);
    if (rc == RC_OK) {
        /* On a full disk, the member still starts, and its writes wait for space. */
        rc = file_allocate(w->write.file, w->writer.segment_bytes);
        if (rc == RC_OK || rc == RC_NO_SPACE)
            rc = file_sync(w->write.file);
    }
    if (rc == RC_OK)
        rc = disk_sync_dir(w->env->disk, w->dir, err);
    return explain(w, rc, err);
}

void etcd_wal_submit(struct etcd_wal *w)
{
    struct etcd_write *job = &w->write;
    if (w->writing || job->err.rc != RC_OK)
        return;
    if (w->hard_changed)
        etcd_tail_put_state(w);
    if (w->written == w->end)
        return;
    const struct etcd_segment *s = etcd_segment_at(w, w->written);
    uint64_t end = s == &w->segments[w->segment_n - 1] ? w->end : s[1].start;
    job->segment = *s;
    job->syncs = w->sync_end > w->durable;
    buf_clear(&job->bytes);
    buf_append(&job->bytes, w->tail.p + w->tail.n - (w->end - w->written), end - w->written);
    w->writing = true;
    worker_submit(w->env->workers, QUEUE_WAL, &job->job);
}

enum rc etcd_wal_sync(struct etcd_wal *w)
{
    /* The state record gives the sync a write, even if all other records are already written. */
    if (w->hard_changed || w->durable < w->end)
        etcd_tail_put_state(w);
    w->sync_end = w->end;
    if (timer_active(&w->retry)) {
        timer_stop(w->env->timers, &w->retry);
        retry_fire(&w->retry);
    }
    for (etcd_wal_submit(w); w->writing; etcd_wal_submit(w))
        worker_drain(w->env->workers, QUEUE_WAL);
    return w->write.err.rc;
}

uint64_t etcd_wal_durable_index(const struct etcd_wal *w)
{
    return w->durable_index;
}

bool etcd_wal_vote_is_durable(const struct etcd_wal *w)
{
    return w->durable >= w->vote_end;
}

bool etcd_wal_snapshot_is_durable(const struct etcd_wal *w)
{
    return w->durable >= w->snapshot_end;
}

size_t etcd_wal_pending_bytes(const struct etcd_wal *w)
{
    return w->sync_end - min_u64(w->sync_end, w->durable);
}
