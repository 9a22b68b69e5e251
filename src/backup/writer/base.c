/* Takes a snapshot from the member that the session follows, and uploads it as a base.
 *
 * The snapshot has its own connection, so that it does not delay the watch. It says neither which
 * revision it has nor how far it is compacted. Therefore:
 *
 * - The base is named after a revision that had arrived before a linearizable read on the
 *   snapshot's connection, so the snapshot certainly contains that revision.
 * - The compaction revision is searched for after the snapshot has begun, so it is an upper bound.
 * - The same session must then reach a later probe, and the logs up to that probe must be stored
 *   before the manifest is. So everything in the snapshot belongs to this timeline. */
#include "backup/writer/base_parts.h"
#include "backup/writer/inner.h"
#include "core/base/mem.h"
#include "core/crypto/digest.h"

#include <stdlib.h>

#define CHUNK_BYTES (1u << 20) /* handed to the lane at a time */
/* A member counts its keys before it sends the first byte, which can take minutes. */
#define SILENCE_NS  (600ull * NS_PER_S)
#define PROGRESS_MS 5000
#define NEEDS_SNAPSHOT                                                                             \
    "the backup's user needs the role moat:snapshot, or the role root on a stock etcd"

enum base_state {
    BASE_LOGIN,
    BASE_READING,
    BASE_STREAMING,
    BASE_WAITING, /* all parts are stored */
    BASE_COMMITTING,
    BASE_DISCARDING
};

struct base_upload {
    enum base_state state;
    unsigned timeline;
    unsigned session;
    uint64_t begun_ns;
    struct writer_link link;
    struct client_call *stream;
    struct buf message;
    struct buf received; /* not yet handed to the lane */
    uint64_t bytes;
    uint64_t remaining;
    uint64_t heard_ns;
    uint64_t progress_ns;
    /* The search for the compaction revision. */
    int64_t asked;
    int64_t compacted; /* the highest revision that could not be read, or 0 */
    int64_t readable;  /* the lowest revision that could be read, or 0 */
    uint64_t searched_ns;
    int64_t covering; /* the revision of the session's first probe after the search, or 0 */
    struct backup_header header;
    struct base_parts parts; /* belongs to the lane while it is busy */
    bool member_failed;      /* the snapshot has failed, and the bucket is not the cause */
    bool discarded;
};

bool writer_base_due(const struct writer *w)
{
    return !w->bases.usable || w->now_ms - w->bases.last.time_ms >= w->config->base_every_ms;
}

static void disconnect(struct base_upload *b)
{
    client_call_free(b->stream);
    b->stream = NULL;
    writer_link_close(&b->link);
}

static void free_upload(struct writer *w)
{
    struct base_upload *b = w->bases.upload;
    disconnect(b);
    buf_fini(&b->message);
    buf_fini(&b->received);
    base_parts_fini(&b->parts);
    free(b);
    w->bases.upload = NULL;
}

static enum rc begin(struct writer *w, struct err *err)
{
    struct base_upload *b = w->bases.upload = mem_alloc(sizeof(*b));
    *b = (struct base_upload){.timeline = w->timeline.number,
                              .session = w->session.number,
                              .begun_ns = w->now_ns,
                              .progress_ns = writer_after(w, PROGRESS_MS),
                              .header = writer_logs_header(w, BACKUP_MANIFEST)};
    b->header.base.origin = w->timeline.origin;
    b->header.base.previous = w->bases.last;
    base_parts_init(&b->parts, &b->header, &w->config->keys);
    log_info(w->log, "backup.base_begun", "revision", I64(b->header.name.last), "endpoint",
             STR(w->session.link.endpoint));
    return writer_link_open(&b->link, w->opt, slice_str(w->session.link.endpoint), err);
}

/* ---- The snapshot ---- */

static enum rc open_stream(struct writer *w, struct base_upload *b, struct err *err)
{
    struct pb_response_header h;
    enum rc rc = writer_link_read_next(&b->link, &h, err);
    if (rc != RC_OK)
        return rc;
    /* A client that is ready at once still has the connection that served the read. */
    if (h.cluster_id != b->header.cluster_id || h.revision < b->header.name.last ||
        client_ready(b->link.client, METHOD_SNAPSHOT) != RC_OK)
        return err_set(err, RC_CLOSED, "cannot take a snapshot from %s: the server has changed",
                       b->link.endpoint);
    b->stream =
        client_open(b->link.client, METHOD_SNAPSHOT, BLOCKING_FOREVER, false, &b->link.status);
    if (!b->stream)
        return writer_link_failed(&b->link, "take a snapshot from", NEEDS_SNAPSHOT, err);
    client_send(b->stream, METHOD_SNAPSHOT, &(struct pb_snapshot_request){0});
    client_call_finish(b->stream);
    b->heard_ns = w->now_ns;
    b->state = BASE_STREAMING;
    return RC_OK;
}

/* Returns RC_END when the whole snapshot has been received. */
static enum rc receive(struct writer *w, struct base_upload *b, struct err *err)
{
    enum rc rc = RC_OK;
    while (b->received.n < CHUNK_BYTES &&
           (rc = client_call_next(b->stream, &b->message)) == RC_OK) {
        AUTO(arena_fini) struct arena arena = {0};
        struct pb_snapshot_response r;
        if (wire_decode(&wire_snapshot_response, buf_slice(&b->message), &arena, &r) != RC_OK)
            return err_set(err, RC_PROTOCOL,
                           "cannot take a snapshot from %s: the server sent a malformed response",
                           b->link.endpoint);
        buf_append_slice(&b->received, r.blob);
        b->bytes += r.blob.n;
        b->remaining = r.remaining_bytes;
        b->heard_ns = w->now_ns;
    }
    if (rc == RC_OK) /* the writer is the one that waits */
        b->heard_ns = w->now_ns;
    if (rc == RC_AGAIN && w->now_ns - b->heard_ns >= SILENCE_NS)
        return err_set(err, RC_TIMEOUT, "cannot take a snapshot from %s: no data for %llu s",
                       b->link.endpoint, SILENCE_NS / NS_PER_S);
    if (rc != RC_END || client_call_status(b->stream)->code == GRPC_OK)
        return rc;
    client_status_copy(&b->link.status, client_call_status(b->stream));
    return writer_link_failed(&b->link, "take a snapshot from", NEEDS_SNAPSHOT, err);
}

/* Any bytes at the end may turn out to be the trailer, so they stay until more have arrived. */
static void hand_over(struct writer *w, struct base_upload *b, bool last)
{
    size_t n = b->received.n - (last ? 0 : DIGEST_SHA256_LEN);
    buf_append_slice(&b->parts.input, slice_of(b->received.p, n));
    buf_consume(&b->received, n);
    b->parts.last = last;
    lane_start(&w->bases.lane, base_parts_add, &b->parts);
    w->again = true;
}

static enum rc stream(struct writer *w, struct base_upload *b, struct err *err)
{
    enum rc rc = lane_poll(&w->bases.lane, err);
    if (rc == RC_OK && b->parts.last) {
        b->state = BASE_WAITING;
        return RC_OK;
    }
    b->member_failed = rc == RC_CORRUPT;
    if (rc != RC_OK && rc != RC_AGAIN)
        return rc;
    if (w->now_ns >= b->progress_ns) {
        b->progress_ns = writer_after(w, PROGRESS_MS);
        log_info(w->log, "backup.base_progress", "received_mib", U64(b->bytes >> 20), "total_mib",
                 U64((b->bytes + b->remaining) >> 20));
    }
    rc = receive(w, b, err);
    b->member_failed = rc == RC_CLOSED || rc == RC_TIMEOUT || rc == RC_PROTOCOL;
    if (rc != RC_OK && rc != RC_END)
        return rc;
    if (!w->bases.lane.busy)
        hand_over(w, b, rc == RC_END);
    return RC_AGAIN;
}

/* ---- What the snapshot contains ---- */

/* A binary search. Revision 1 is tried first, and then the current revision, which is 0. */
static enum rc search_compaction(struct writer *w, struct base_upload *b, struct err *err)
{
    while (b->readable != b->compacted + 1) {
        struct pb_response_header h;
        if (!b->link.call) {
            int64_t middle = b->compacted + (b->readable - b->compacted) / 2;
            b->asked = b->compacted == 0 ? 1 : b->readable == 0 ? 0 : middle;
            writer_link_read(&b->link, b->asked, w->opt->timeout_ms);
        }
        enum rc rc = writer_link_read_next(&b->link, &h, err);
        if (rc == RC_NOT_FOUND && b->asked != 0)
            b->compacted = b->asked;
        else if (rc == RC_OK && (b->asked != 0 || h.revision > b->compacted))
            b->readable = b->asked != 0 ? b->asked : h.revision;
        else if (rc == RC_AGAIN)
            return rc;
        else
            return err_set(err, RC_PROTOCOL, "cannot find the compaction revision of %s",
                           b->link.endpoint);
    }
    b->searched_ns = w->now_ns;
    w->session.probe_ns = 0;
    w->again = true;
    return RC_OK;
}

static enum rc find_covering_revision(struct writer *w, struct base_upload *b, struct err *err)
{
    const struct writer_probe *caught = &w->session.caught;
    if (b->session != w->session.number)
        return RC_CANCELED;
    if (b->searched_ns == 0)
        return b->bytes > 0 ? search_compaction(w, b, err) : RC_AGAIN;
    if (caught->time_ns <= b->searched_ns)
        return RC_AGAIN;
    b->covering = caught->revision;
    writer_logs_hurry(w);
    return RC_OK;
}

/* ---- The manifest ---- */

static void note_stored(struct writer *w, const struct base_upload *b)
{
    const struct backup_header *h = &b->parts.manifest.header;
    char name[BACKUP_NAME_MAX];
    writer_succeed(w, WRITER_BASE);
    w->uploaded_bytes += (uint64_t)h->base.size;
    log_info(w->log, "backup.base_stored", "manifest", STR(backup_name_text(&h->name, name)),
             "revision", I64(h->name.last), "snapshot_bytes", I64(h->base.snapshot_size), "bytes",
             I64(h->base.size), "took", NS((w->now_ns - b->begun_ns) / NS_PER_MS * NS_PER_MS));
    for (size_t i = 0; i < w->opt->endpoints_n; i++)
        w->members.v[i].bad_snapshots = 0;
    w->bases.stored++;
    w->bases.last = h->name;
    if (b->timeline == w->timeline.number)
        w->bases.usable = w->timeline.had_base = true;
    w->again = true;
}

/* The manifest may exist after a failure, so the parts must stay, and the upload is repeated. */
static void commit(struct writer *w, struct base_upload *b)
{
    struct err err = {0};
    enum rc rc = lane_poll(&w->bases.lane, &err);
    if (rc == RC_OK) {
        note_stored(w, b);
        free_upload(w);
    } else if (rc != RC_AGAIN) {
        w->bases.retry_ns = writer_fail(w, WRITER_BASE, &err);
    } else if (!w->bases.lane.busy && w->now_ns >= w->bases.retry_ns) {
        lane_start(&w->bases.lane, base_parts_commit, &b->parts);
    }
}

/* Failed attempts must not fill the bucket. Prune removes the parts that this cannot delete. */
static void discard(struct writer *w, struct base_upload *b)
{
    if (w->bases.lane.busy && lane_poll(&w->bases.lane, NULL) == RC_AGAIN)
        return;
    if (b->discarded) {
        free_upload(w);
        return;
    }
    b->discarded = true;
    lane_start(&w->bases.lane, base_parts_discard, &b->parts);
}

/* Returns RC_CANCELED if the snapshot may not belong to the current timeline. */
static enum rc advance(struct writer *w, struct base_upload *b, struct err *err)
{
    enum rc rc = b->timeline == w->timeline.number ? RC_OK : RC_CANCELED;
    if (rc == RC_OK && b->covering == 0)
        rc = find_covering_revision(w, b, err);
    if (rc != RC_OK && rc != RC_AGAIN)
        return rc;
    if (b->state == BASE_LOGIN && (rc = writer_link_login(&b->link, err)) == RC_OK) {
        writer_link_read(&b->link, 0, w->opt->timeout_ms);
        b->state = BASE_READING;
    }
    if (b->state == BASE_READING)
        rc = open_stream(w, b, err);
    if (b->state == BASE_STREAMING)
        rc = stream(w, b, err);
    if (b->state == BASE_WAITING && b->covering != 0 && w->logs.stored >= b->covering) {
        disconnect(b);
        b->parts.manifest.header.base.compact_revision = b->compacted == 0 ? 0 : b->readable;
        b->state = BASE_COMMITTING;
    }
    return rc;
}

static bool may_begin(const struct writer *w)
{
    /* A writer that is stopping takes only a base without which nothing could be restored. */
    bool wanted = w->phase == WRITER_RUNNING || (w->opt->once && w->bases.stored == 0)
                      ? writer_base_due(w)
                      : !w->bases.usable;
    return wanted && w->session.following_ms != 0 && w->now_ns >= w->bases.retry_ns &&
           w->problems[WRITER_LOG].err.rc == RC_OK;
}

void writer_base_step(struct writer *w)
{
    struct err err = {0};
    enum rc rc = !w->bases.upload && may_begin(w) ? begin(w, &err) : RC_OK;
    struct base_upload *b = w->bases.upload;
    if (!b)
        return;
    if (rc == RC_OK && b->state < BASE_COMMITTING)
        rc = advance(w, b, &err);
    if (rc == RC_CANCELED)
        log_warn(w->log, "backup.base_abandoned", "revision", I64(b->header.name.last), "why",
                 STR("the watch ended before it confirmed the snapshot's history"));
    else if (rc != RC_OK && rc != RC_AGAIN)
        w->bases.retry_ns = writer_fail(w, WRITER_BASE, &err);
    if (rc != RC_OK && rc != RC_AGAIN) {
        disconnect(b);
        b->state = BASE_DISCARDING;
        if (b->member_failed && b->session == w->session.number)
            writer_members_leave(w);
    }
    if (b->state == BASE_COMMITTING)
        commit(w, b);
    else if (b->state == BASE_DISCARDING)
        discard(w, b);
}

void writer_base_fini(struct writer *w)
{
    lane_close(&w->bases.lane);
    if (w->bases.upload)
        free_upload(w);
}
