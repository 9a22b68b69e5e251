/* POST /raft/snapshot: a MsgSnap after its length, and then the leader's database. A worker writes
 * the file, and the request's receive window limits the bytes that wait for the worker. */
#include "core/base/mem.h"
#include "switch/transport/inner.h"

#include <inttypes.h>
#include <stdlib.h>

#define PARTIAL_PATH "%s/db.tmp.received" /* etcd also removes db.tmp* when it starts */
#define SYNC_BYTES   (8u << 20)           /* one large sync would delay those of the WAL */

enum step { STEP_NONE, STEP_WRITE, STEP_KEEP, STEP_DISCARD };

struct download {
    struct rafthttp *transport;
    struct request *request; /* NULL once it has ended */
    struct decoder decoder;
    struct raftpb_message message; /* has no snapshot until it is complete */
    struct buf waiting;
    bool has_database, complete;
    /* The fields below belong to the worker, unless the step is STEP_NONE. */
    struct job job;
    enum step step;
    struct buf writing;
    struct file *file;
    uint64_t size;
    struct err err;
};

static enum rc write_piece(struct download *d, struct disk *disk, const char *partial)
{
    enum rc rc =
        d->file ? RC_OK : disk_open(disk, partial, DISK_CREATE | DISK_EXCLUSIVE, &d->file, &d->err);
    if (rc == RC_OK)
        rc = file_pwrite(d->file, d->writing.p, d->writing.n, d->size);
    d->size += d->writing.n;
    return rc == RC_OK && d->size % SYNC_BYTES < d->writing.n ? file_sync(d->file) : rc;
}

static enum rc keep(struct download *d, struct disk *disk, const char *partial)
{
    const char *dir = d->transport->opt.snap_dir;
    uint64_t index = d->message.snapshot->index;
    AUTO(mem_free_at) char *path = mem_printf("%s/%016" PRIx64 ".snap.db", dir, index);
    enum rc rc = file_sync(d->file);
    if (rc == RC_OK)
        rc = d->transport->opt.check_snapshot(partial, index, &d->err);
    if (rc == RC_OK)
        rc = disk_rename(disk, partial, path, &d->err);
    return rc == RC_OK ? disk_sync_dir(disk, dir, &d->err) : rc;
}

static void run_step(struct job *job)
{
    struct download *d = CONTAINER_OF(job, struct download, job);
    struct disk *disk = d->transport->env->disk;
    AUTO(mem_free_at) char *partial = mem_printf(PARTIAL_PATH, d->transport->opt.snap_dir);
    enum rc rc = RC_OK;
    if (d->step != STEP_DISCARD)
        rc = d->step == STEP_WRITE ? write_piece(d, disk, partial) : keep(d, disk, partial);
    if (rc != RC_OK)
        err_set(&d->err, rc, "cannot write %s: %s", partial, rc_text(rc));
    if (rc != RC_OK || d->step != STEP_WRITE) {
        file_close(d->file);
        (void)disk_unlink(disk, partial, NULL);
    }
}

/* Raft answers such a message without using its database. */
static bool is_outdated(const struct download *d)
{
    const struct rafthttp *t = d->transport;
    return !uses_etcd_protocol(t) || d->message.snapshot->index <= state_applied(t->state) ||
           d->message.term < consensus_term(member_consensus(t->opt.member));
}

static void next_step(struct download *d)
{
    if (d->step != STEP_NONE || (d->request && d->waiting.n == 0 && !d->complete))
        return;
    if (d->request && d->waiting.n > 0)
        d->step = STEP_WRITE;
    else
        d->step = d->request && !is_outdated(d) ? STEP_KEEP : STEP_DISCARD;
    d->writing = d->waiting;
    d->waiting = (struct buf){0};
    worker_submit(d->transport->env->workers, QUEUE_POOL, &d->job);
}

static void finish(struct download *d)
{
    struct rafthttp *t = d->transport;
    if (d->err.rc != RC_OK)
        log_error(t->env->log, "switch.snapshot_failed", "why", STR(d->err.text));
    else if ((d->request || d->step == STEP_KEEP) && uses_etcd_protocol(t))
        switch_receive(t->opt.engine, &d->message);
    if (d->request)
        request_answer(d->request, d->err.rc == RC_OK ? 204 : 500, "text/plain",
                       slice_str(d->err.text));
    t->download = NULL;
    decoder_fini(&d->decoder);
    buf_fini(&d->waiting);
    free(d);
}

static void on_step_done(struct job *job)
{
    struct download *d = CONTAINER_OF(job, struct download, job);
    if (d->request)
        http_stream_consumed(d->request->stream, d->writing.n);
    buf_fini(&d->writing);
    if (d->step != STEP_WRITE || d->err.rc != RC_OK) {
        finish(d);
        return;
    }
    d->step = STEP_NONE;
    next_step(d);
}

static void on_release(struct request *r)
{
    struct download *d = r->ctx;
    d->request = NULL;
    next_step(d);
}

/* Return the bytes of the piece that follow the message. */
static struct slice read_message(struct download *d, struct slice piece)
{
    struct request *r = d->request;
    const struct raftpb_message *m = &d->message;
    buf_append_slice(&d->decoder.in, piece);
    enum rc rc = decoder_next(&d->decoder, &d->message);
    size_t used = piece.n - (rc == RC_OK ? d->decoder.in.n - d->decoder.at : 0);
    http_stream_consumed(r->stream, used);
    if (rc != RC_AGAIN && (!m->snapshot || m->from != r->from || m->to != d->transport->self))
        request_refuse(r, 400, "the body does not begin with a snapshot message for this member");
    return slice_skip(piece, used);
}

void download_feed(struct request *r, struct slice piece)
{
    struct rafthttp *t = r->transport;
    if (!t->download) {
        r->ctx = t->download = mem_alloc(sizeof(*t->download));
        *t->download =
            (struct download){.transport = t, .request = r, .job = {run_step, on_step_done}};
        r->release = on_release;
        http_stream_expect(r->stream);
    }
    struct download *d = r->ctx;
    if (!d) {
        request_refuse(r, 503, "another snapshot is being received");
        return;
    }
    piece = d->message.snapshot ? piece : read_message(d, piece);
    d->has_database |= piece.n > 0;
    buf_append_slice(&d->waiting, piece);
    next_step(d);
}

void download_end(struct request *r)
{
    struct download *d = r->ctx;
    if (!d || !d->has_database) {
        request_refuse(r, 400, "the snapshot has no database");
        return;
    }
    d->complete = true;
    next_step(d);
}

void download_clean_up(struct rafthttp *t)
{
    AUTO(mem_free_at) char *partial = mem_printf(PARTIAL_PATH, t->opt.snap_dir);
    while (t->download)
        worker_drain(t->env->workers, QUEUE_POOL);
    (void)disk_unlink(t->env->disk, partial, NULL);
}
