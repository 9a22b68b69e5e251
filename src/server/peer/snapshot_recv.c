#include "server/peer/snapshot_recv.h"

#include "core/base/compare.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/env/metrics.h"
#include "db/member/level.h"
#include "db/member/repair.h"
#include "server/peer/receiver.h"
#include "server/peer/sparse_part.h"

#include <inttypes.h>
#include <stdlib.h>

#define PORTION_BYTES_MAX (TRANSFER_WINDOW_BYTES / 4)

/* The state of one kind of worker job: writing or syncing the file. */
struct step {
    struct job job;
    struct snapshot_recv *snapshot_recv;
    bool busy;
    uint64_t goal;    /* the file offset that the current job will reach */
    uint64_t reached; /* the file offset that the last finished job reached */
    bool full;        /* the job handles at least portion_bytes bytes */
    uint64_t began_ns;
    struct err err;
};

struct snapshot_recv {
    struct peers *peers;
    uint64_t from;
    uint64_t lacked; /* once this log index is applied, the snapshot is no longer needed */
    struct receiver *receiver; /* the connection that carries the snapshot, or NULL */
    uint64_t number; /* the random ID that the sender gave this snapshot; 0 if not known yet */
    uint64_t size;
    struct transfer_position received;
    struct buf waiting; /* received parts that await writing, each with a length prefix */
    struct timer poll;
    unsigned silent_polls; /* consecutive polls that found no connection */
    bool over;             /* the transfer has ended; only the cleanup remains */
    bool here;             /* the file was handed to on_state, and must not be removed */
    uint64_t polled_at;    /* received.at at the last poll */
    uint64_t progress_ns;  /* when a part was last received, written or synced */
    uint64_t began_ns;
    struct step writing;
    struct step syncing;
    unsigned syncs_timed;
    uint64_t quickest_ns;

    /* The fields below are used by worker threads. */
    char *path;
    struct file *file;
    struct buf parts;
    struct slice unwritten; /* the rest of `parts` that is not written yet */
    size_t portion_bytes;
    uint32_t crc;   /* running checksum of all parts written so far */
    uint64_t index; /* the last applied log index in the snapshot */
};

/* ---- Functions that run in a worker thread ---- */

static struct step *step_of(struct job *job)
{
    return CONTAINER_OF(job, struct step, job);
}

static void note(struct step *s, enum rc rc)
{
    if (rc != RC_OK)
        err_set(&s->err, rc, "cannot write %s: %s", s->snapshot_recv->path,
                rc == RC_NO_SPACE ? "the disk is full" : rc_text(rc));
}

/* Create the file at its full size, filled with zeros. For a block of the snapshot that contains
 * only zeros, the sender sends no data, so that block is never written. */
static enum rc make_file(struct snapshot_recv *f)
{
    enum rc rc = disk_open(f->peers->env->disk, f->path, DISK_CREATE, &f->file, NULL);
    if (rc == RC_OK)
        rc = file_truncate(f->file, 0);
    return rc == RC_OK ? file_truncate(f->file, f->size) : rc;
}

static void write_part(struct step *s, struct slice part)
{
    struct snapshot_recv *f = s->snapshot_recv;
    struct rd r = {.in = slice_skip(part, 1)};
    uint32_t crc = rd_u32(&r);
    f->crc = crc32c(f->crc, r.in);
    uint64_t at = rd_u64(&r);
    s->goal = at + transfer_part_bytes(f->size, at);
    if (crc != f->crc)
        err_set(
            &s->err, RC_CORRUPT,
            "the snapshot was damaged in transit: checksum mismatch in the data from byte %" PRIu64
            " on",
            at);
    else if (r.in.n > 0)
        note(s, file_pwrite(f->file, r.in.p, r.in.n, at));
}

static void write_portion(struct job *job)
{
    struct step *s = step_of(job);
    struct snapshot_recv *f = s->snapshot_recv;
    struct rd r = {.in = f->unwritten};
    if (!f->file)
        note(s, make_file(f));
    for (s->full = false; s->err.rc == RC_OK && r.in.n > 0 && !s->full;) {
        write_part(s, rd_bytes(&r, rd_u32(&r)));
        s->full = f->unwritten.n - r.in.n >= f->portion_bytes;
    }
    f->unwritten = r.in;
}

static void sync_file(struct job *job)
{
    struct step *s = step_of(job);
    note(s, file_sync(s->snapshot_recv->file));
}

static void adopt_file(struct job *job)
{
    struct step *s = step_of(job);
    struct snapshot_recv *f = s->snapshot_recv;
    const struct peers_options *opt = &f->peers->opt;
    file_close(f->file);
    f->file = NULL;
    note(s, opt->adopt(opt->arg, f->path, &f->index, &s->err));
}

static void remove_file(struct job *job)
{
    struct snapshot_recv *f = step_of(job)->snapshot_recv;
    file_close(f->file);
    if (!f->here)
        (void)disk_unlink(f->peers->env->disk, f->path, NULL);
}

/* ---- Functions that run on the event loop ---- */

static void resume_receiving(struct snapshot_recv *f);

static void submit(struct step *s, void (*run)(struct job *job), void (*done)(struct job *job))
{
    s->busy = true;
    s->began_ns = env_now_ns(s->snapshot_recv->peers->env);
    s->job = (struct job){.run = run, .done = done};
    worker_submit(s->snapshot_recv->peers->env->workers, QUEUE_POOL, &s->job);
}

static void give_up(struct snapshot_recv *f, const char *why)
{
    if (!f->over)
        log_warn(f->peers->env->log, "peer.state_not_received", "remote-peer-id", HEX64(f->from),
                 "why", STR(why), "effect", STR("this member requests the snapshot again"));
    snapshot_recv_close(f);
}

static void request_snapshot(struct snapshot_recv *f)
{
    AUTO(buf_fini) struct buf message = {0};
    buf_append_u8(&message, TRANSFER_ASK);
    buf_append_u64(&message, f->number);
    member_send(f->peers->opt.member, f->from, buf_slice(&message));
}

static bool keeps_log(const struct peers *p, uint64_t member)
{
    return member_support(p->opt.member, member).protocol >= TRANSFER_KEEP_PROTOCOL;
}

static bool has_failed_before(const struct peers *p)
{
    return p->backoff_until_ns > 0;
}

/* Ask all other members not to trim their Raft logs. This member will need the entries after the
 * snapshot, and any of them may be the leader by then. Skip this if storing a snapshot has failed
 * before, because repeated failures must not make every member's log grow. */
static void ask_to_keep_logs(const struct snapshot_recv *f)
{
    const struct peers *p = f->peers;
    uint8_t message[1 + sizeof(f->size)] = {TRANSFER_KEEP};
    if (has_failed_before(p))
        return;
    store_u64(message + 1, f->size);
    for (size_t i = 0; i < p->n; i++) {
        uint64_t id = sender_id(p->senders[i]);
        if (id != f->from && keeps_log(p, id))
            member_send(p->opt.member, id, slice_of(message, sizeof(message)));
    }
}

static void send_progress(struct snapshot_recv *f)
{
    AUTO(buf_fini) struct buf message = {0};
    buf_append_u8(&message, TRANSFER_HAVE);
    buf_append_u64(&message, f->received.at);
    buf_append_u32(&message, f->received.crc);
    buf_append_u64(&message, f->syncing.reached);
    if (f->receiver)
        receiver_reply(f->receiver, buf_slice(&message));
}

static void send_enough(struct receiver *receiver)
{
    receiver_reply(receiver, slice_of(&(uint8_t){TRANSFER_ENOUGH}, 1));
}

static void hang_up(struct snapshot_recv *f)
{
    timer_stop(f->peers->env->timers, &f->poll);
    if (f->receiver)
        send_enough(f->receiver);
    f->receiver = NULL;
}

static bool is_whole(const struct snapshot_recv *f)
{
    return f->size > 0 && f->syncing.reached == f->size;
}

static bool awaits(const struct snapshot_recv *f, uint64_t member)
{
    return f && f->from == member && !f->over && !is_whole(f);
}

/* Stop requesting snapshots until this member restarts. This is for errors that only an upgrade can
 * fix, and an upgrade includes a restart. */
static void give_up_for_good(struct snapshot_recv *f, const char *why)
{
    struct peers *p = f->peers;
    p->backoff_until_ns = UINT64_MAX;
    log_error(p->env->log, "peer.state_not_received", "remote-peer-id", HEX64(f->from), "why",
              STR(why), "effect",
              STR("this member cannot catch up and does not request the snapshot again; upgrade "
                  "this member"));
    snapshot_recv_close(f);
}

/* Finish a worker job. Returns false if the job failed. After a failure, the next snapshot request
 * is delayed with exponential backoff, because each attempt makes the leader send the whole
 * snapshot. */
static bool end_step(struct step *s)
{
    struct peers *p = s->snapshot_recv->peers;
    s->busy = false;
    if (s->err.rc == RC_OK) {
        s->reached = s->goal;
        return true;
    }
    if (s->err.rc == RC_VERSION) {
        give_up_for_good(s->snapshot_recv, s->err.text);
        return false;
    }
    uint64_t ms = backoff_next(&p->backoff, SNAPSHOT_RECV_POLL_MS, SNAPSHOT_RECV_BACKOFF_MS);
    p->backoff_until_ns = env_now_ns(p->env) + ms * NS_PER_MS;
    give_up(s->snapshot_recv, s->err.text);
    return false;
}

static void on_written(struct job *job)
{
    if (end_step(step_of(job)))
        resume_receiving(step_of(job)->snapshot_recv);
}

static void time_sync(struct snapshot_recv *f)
{
    uint64_t took_ns = env_now_ns(f->peers->env) - f->syncing.began_ns;
    if (f->syncs_timed++ == 0 || took_ns < f->quickest_ns)
        f->quickest_ns = took_ns;
}

static size_t portion_bytes(const struct snapshot_recv *f)
{
    uint64_t bytes = f->quickest_ns / NS_PER_MS * SNAPSHOT_RECV_PORTION_BYTES;
    if (f->syncs_timed < SNAPSHOT_RECV_SYNCS_TIMED)
        return SNAPSHOT_RECV_PORTION_BYTES;
    return (size_t)min_u64(max_u64(bytes, SNAPSHOT_RECV_SYNC_BYTES_MIN), PORTION_BYTES_MAX);
}

static void on_synced(struct job *job)
{
    struct snapshot_recv *f = step_of(job)->snapshot_recv;
    if (!end_step(step_of(job)))
        return;
    struct env *env = f->peers->env;
    env_observe_ns(env, snap_db_fsync, env_now_ns(env) - f->syncing.began_ns);
    if (f->syncing.full && f->syncs_timed < SNAPSHOT_RECV_SYNCS_TIMED)
        time_sync(f);
    send_progress(f);
    resume_receiving(f);
}

static void on_adopted(struct job *job)
{
    struct snapshot_recv *f = step_of(job)->snapshot_recv;
    struct peers *p = f->peers;
    if (!end_step(step_of(job)))
        return;
    if (f->over) {
        snapshot_recv_close(f);
        return;
    }
    log_info(p->env->log, "peer.state_received", "remote-peer-id", HEX64(f->from), "bytes",
             U64(f->size));
    env_observe_ns(p->env, snap_db_save, env_now_ns(p->env) - f->began_ns);
    f->here = true;
    p->opt.on_state(p->opt.arg, f->path, f->index);
}

static void on_removed(struct job *job)
{
    struct snapshot_recv *f = step_of(job)->snapshot_recv;
    f->peers->snapshot_recv = NULL;
    env_gauge(f->peers->env, snapshot_applying, 0);
    buf_fini(&f->waiting);
    buf_fini(&f->parts);
    free(f->path);
    free(f);
}

/* Return true if enough has been received to start a write. Also check how far the file offset has
 * advanced: blocks of zeros arrive without data and do not fill the buffer, but they do use up the
 * sender's flow control window. */
static bool has_portion(const struct snapshot_recv *f)
{
    return f->waiting.n >= f->portion_bytes || f->received.at == f->size ||
           f->received.at - f->writing.reached >= PORTION_BYTES_MAX;
}

static void write_more(struct snapshot_recv *f)
{
    f->portion_bytes = portion_bytes(f);
    if (f->unwritten.n == 0 && has_portion(f)) {
        struct buf spare = f->parts;
        f->parts = f->waiting;
        f->waiting = spare;
        buf_clear(&f->waiting);
        f->unwritten = buf_slice(&f->parts);
    }
    if (f->unwritten.n > 0)
        submit(&f->writing, write_portion, on_written);
}

/* Start the next sync and the next write. Allow only one write job while a sync is running. A sync
 * flushes everything that has been written, so more writes would make it slow. */
static void store_more(struct snapshot_recv *f)
{
    if (f->writing.busy)
        return;
    if (!f->syncing.busy && f->syncing.goal < f->writing.reached) {
        f->syncing.goal = f->writing.reached;
        f->syncing.full = f->writing.full;
        submit(&f->syncing, sync_file, on_synced);
    }
    if (f->syncing.goal == f->writing.reached)
        write_more(f);
}

static void resume_receiving(struct snapshot_recv *f)
{
    if (!f->over && !is_whole(f)) {
        f->progress_ns = env_now_ns(f->peers->env);
        store_more(f);
        return;
    }
    hang_up(f);
    if (f->writing.busy || f->syncing.busy)
        return;
    if (f->over)
        submit(&f->writing, remove_file, on_removed);
    else
        submit(&f->writing, adopt_file, on_adopted);
}

/* During a repair, return true if the peer that sends its database has failed. Other snapshot
 * transfers do not need this check: if their sender fails, the new leader offers a snapshot. */
static bool has_source_failed(struct snapshot_recv *f)
{
    struct peers *p = f->peers;
    f->silent_polls = f->receiver ? 0 : f->silent_polls + 1;
    bool silent = f->silent_polls > SNAPSHOT_RECV_SILENT_POLLS * (1 + p->silent_sources);
    p->silent_sources += silent;
    return silent || !member_can_repair_from(p->opt.member, f->from);
}

static void on_poll(struct timer *t)
{
    struct snapshot_recv *f = CONTAINER_OF(t, struct snapshot_recv, poll);
    env_after(f->peers->env, t, SNAPSHOT_RECV_POLL_MS * (uint64_t)NS_PER_MS);
    if (f->received.at > f->polled_at)
        ask_to_keep_logs(f);
    f->polled_at = f->received.at;
    if (consensus_applied(member_consensus(f->peers->opt.member)) >= f->lacked)
        snapshot_recv_close(f); /* this member has caught up from another leader's log */
    else if (f->peers->opt.repairs && has_source_failed(f))
        give_up(f, "the peer has stopped sending its database");
    else
        /* Repeat the request even while connected, because the sender may be gone without closing
         * the connection. */
        request_snapshot(f);
}

/* Return true if the sender seems to have failed. A failed sender must be replaced quickly, because
 * the cluster may be unable to commit without this member. */
static bool has_stalled(const struct snapshot_recv *f)
{
    uint64_t idle_ms = (env_now_ns(f->peers->env) - f->progress_ns) / NS_PER_MS;
    if (!f->receiver && !peers_is_connected(f->peers, f->from))
        return true;
    return !f->writing.busy && !f->syncing.busy && idle_ms >= SNAPSHOT_RECV_STALL_MS;
}

/* Return true if a slow transfer that has barely begun should restart from the new leader, whose
 * link may be much faster. This is tried only once, because the leader may change repeatedly. */
static bool is_worth_restarting(const struct snapshot_recv *f)
{
    uint64_t ms = (env_now_ns(f->peers->env) - f->began_ns) / NS_PER_MS;
    return !f->peers->has_left_slow_sender && ms >= SNAPSHOT_RECV_SLOW_MS &&
           f->received.at < f->size / SNAPSHOT_RECV_SLOW_SHARE;
}

/* A new leader offers a snapshot during a transfer from another member. Decide whether to abandon
 * that transfer. */
static void consider_offer(struct snapshot_recv *f, uint64_t leader)
{
    if (f->received.at == 0 || !keeps_log(f->peers, leader) || has_failed_before(f->peers)) {
        give_up(f, "the leader has changed");
    } else if (has_stalled(f)) {
        give_up(f, "the former leader has stopped sending its snapshot");
    } else if (is_worth_restarting(f)) {
        f->peers->has_left_slow_sender = true;
        give_up(f, "the former leader sends its snapshot slowly");
    }
}

void snapshot_recv_begin(struct peers *p, uint64_t from, uint64_t index)
{
    if (p->snapshot_recv && p->snapshot_recv->from != from && !is_whole(p->snapshot_recv))
        consider_offer(p->snapshot_recv, from);
    if (peers_is_fetching(p))
        return;
    struct snapshot_recv *f = mem_alloc(sizeof(*f));
    *f = (struct snapshot_recv){.peers = p, .from = from, .lacked = index, .poll.fire = on_poll};
    f->writing.snapshot_recv = f->syncing.snapshot_recv = f;
    f->path = mem_printf("%s-state", p->opt.spool);
    f->began_ns = env_now_ns(p->env);
    p->snapshot_recv = f;
    joiners_note_attempt(p, p->opt.self);
    env_gauge(p->env, snapshot_applying, 1);
    ask_to_keep_logs(f);
    request_snapshot(f);
    env_after(p->env, &f->poll, SNAPSHOT_RECV_POLL_MS * (uint64_t)NS_PER_MS);
    log_info(p->env->log, "peer.state_asked", "remote-peer-id", HEX64(from), "index", U64(index),
             "why",
             STR(p->opt.repairs ? "the database of this member is damaged or missing"
                                : "the leader has already discarded the log entries that this "
                                  "member needs, or they are too large to replay"));
}

void snapshot_recv_close(struct snapshot_recv *f)
{
    if (!f)
        return;
    f->over = true;
    resume_receiving(f);
}

void snapshot_recv_decline(struct snapshot_recv *f)
{
    f->here = false;
    snapshot_recv_close(f);
}

void snapshot_recv_reconnected(struct snapshot_recv *f, uint64_t member)
{
    if (awaits(f, member) && !f->receiver)
        request_snapshot(f);
}

static enum rc take_image(struct snapshot_recv *f, struct receiver *receiver, struct slice message)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    uint64_t number = rd_u64(&r);
    uint64_t size = rd_u64(&r);
    if (kind != TRANSFER_IMAGE || rd_done(&r) != RC_OK || number == 0 || size == 0 ||
        size > TRANSFER_BYTES_MAX)
        return RC_MALFORMED;
    if (f->number == 0) {
        f->number = number;
        f->size = size;
    }
    f->receiver = receiver;
    if (f->number != number)
        give_up(f, "the sender no longer has the snapshot that it started to send");
    else
        send_progress(f);
    return RC_OK;
}

static enum rc take_part(struct snapshot_recv *f, struct slice message)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    uint32_t crc = rd_u32(&r);
    uint64_t at = rd_u64(&r);
    size_t n = transfer_part_bytes(f->size, f->received.at);
    if (kind != TRANSFER_PART || r.failed || at != f->received.at || n == 0 ||
        (r.in.n != n && r.in.n != 0))
        return RC_MALFORMED;
    if (at >= f->syncing.reached + TRANSFER_WINDOW_BYTES)
        return RC_LIMIT;
    f->received = (struct transfer_position){at + n, crc};
    joiners_note_snapshot(f->peers, f->peers->opt.self, f->received.at, f->size);
    buf_append_u32(&f->waiting, (uint32_t)message.n);
    buf_append_slice(&f->waiting, message);
    resume_receiving(f);
    return RC_OK;
}

static enum rc take_any_part(struct snapshot_recv *f, struct slice message)
{
    AUTO(buf_fini) struct buf part = {0};
    if (message.n == 0 || message.p[0] != TRANSFER_SPARSE)
        return take_part(f, message);
    enum rc rc = sparse_part_unpack(message, &part);
    return rc == RC_OK ? take_part(f, buf_slice(&part)) : rc;
}

enum rc snapshot_recv_message(struct snapshot_recv *f, struct receiver *receiver, uint64_t from,
                              struct slice message)
{
    if (awaits(f, from))
        return f->receiver == receiver ? take_any_part(f, message)
                                       : take_image(f, receiver, message);
    send_enough(receiver);
    return RC_CLOSED;
}

void snapshot_recv_disconnected(struct snapshot_recv *f, const struct receiver *receiver)
{
    if (f && f->receiver == receiver)
        f->receiver = NULL;
}
