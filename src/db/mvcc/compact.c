/* Compaction of the key space. A compaction takes effect for readers at once. A background task,
 * called the sweep, then deletes the compacted revisions from storage and from the index. It makes
 * one pass in short time slices, in revision order (key order would cost twenty times as much). A
 * second compaction that arrives meanwhile waits until the pass ends.
 *
 * While clients write, the sweep is throttled ("gentle"), because writes compete with it for the
 * event loop and the disk. The time slices are then shorter, the deletes wait for the regular
 * database commits, and rows that are not in memory are read in small parts, one at a time. The
 * sweep returns to full speed if it would otherwise not keep up with the writes. */
#include "core/base/compare.h"
#include "core/base/must.h"
#include "core/env/metrics.h"
#include "db/mvcc/inner.h"
#include "db/mvcc/range.h"
#include "db/mvcc/watch.h"

#define SWEEP_CLOCK_EVERY 64u /* revisions between checks of the clock */
#define GENTLE_SLICE_NS   (KV_SWEEP_SLICE_NS / 10)
#define GENTLE_AFTER_NS   NS_PER_S /* how long after a write the sweep stays throttled */
/* The deletion of compacted rows stays throttled only while it scans at least this many rows for
 * each row that clients write. */
#define GENTLE_LEAD 4u

/* The database stores large values together in one row, so deleting one value may rewrite the
 * others. To keep commits short, every BYTES_PER_DELETE bytes that may be rewritten count as one
 * extra delete towards the limit per commit. */
#define LARGE_ROW_BYTES  1024u
#define MOVED_BYTES_MAX  (32u << 10) /* the most bytes that one delete is assumed to move */
#define BYTES_PER_DELETE 4096u

void kv_sweep_note_writes(struct kv *kv, size_t rows)
{
    if (rows > 0)
        kv->sweep.written_ns = env_now_ns(kv->env);
    if (kv->sweep.target != 0)
        kv->sweep.written += rows;
}

static bool is_gentle(const struct kv *kv)
{
    return kv->loader && kv->sweep.written_ns > 0 &&
           env_now_ns(kv->env) - kv->sweep.written_ns < GENTLE_AFTER_NS &&
           kv->sweep.written <= kv->sweep.scanned / GENTLE_LEAD + KV_SWEEP_DELETES_MAX;
}

bool kv_sweep_needs_flush(const struct kv *kv)
{
    if (kv->sweep.delete_n == 0)
        return kv->sweep.state == SWEEP_SCANNED;
    /* Flush at once if a caller has asked to suspend the deletion of compacted rows (kv_hold). The
     * suspension takes effect only after the pending deletes are stored. */
    return kv->sweep.delete_n >= KV_SWEEP_DELETES_MAX || kv->sweep.state != SWEEP_SCANNING ||
           !list_empty(&kv->holds) || !is_gentle(kv);
}

enum etcd_error kv_compact(struct kv *kv, int64_t rev)
{
    if (rev <= kv->compacted)
        return ETCD_COMPACTED;
    if (rev > kv->revision)
        return ETCD_FUTURE_REV;
    if (kv->sweep.target == 0) {
        kv->sweep.target = rev;
        kv->sweep.begun_ns = env_now_ns(kv->env);
        kv->sweep.hashed = true;
        row_hash_init(&kv->sweep.hash, kv->compacted, rev);
    }
    kv->compacted = rev;
    return ETCD_OK;
}

struct pass {
    struct kv *kv;
    uint64_t until_ns;
    unsigned visited;
    bool more;    /* stopped before the end */
    bool damaged; /* stopped at damaged data */
};

static void note_delete(struct kv *kv, struct slice key)
{
    buf_append_u8(&kv->sweep.deletes, (uint8_t)key.n);
    buf_append_slice(&kv->sweep.deletes, key);
    kv->sweep.delete_n++;
    env_count(kv->env, compacted_keys, 1);
}

/* Return true if the row holds a key's live value, but its sub-revision is corrupted. Such a row is
 * not found in the index and looks obsolete, but deleting it would lose the key and hide the
 * damage. Only rows with row->plain set need this check, because their checksum does not cover the
 * revision. */
static bool is_misplaced(const struct kv *kv, const struct scanned_row *row)
{
    struct index_hit hit;
    return row->plain && index_get(kv->index, row->pair.key, kv->sweep.target, &hit) == RC_OK &&
           hit.mod.main == row->rev.main && hit.version == row->pair.version;
}

static void stop_at_damage(struct kv *kv)
{
    log_debug(kv->env->log, "kv.sweep_stopped_at_damage", "revision", I64(kv->sweep.next.main));
    kv->sweep.state = SWEEP_DAMAGED;
}

static bool sweep_one(void *arg, struct slice key, struct slice stored)
{
    struct pass *p = arg;
    struct kv *kv = p->kv;
    struct row_scan scan = {kv->storage, kv->sweep.next, kv->compacted, kv->revision};
    struct scanned_row row;
    /* Stop deleting at a damaged row. The key that it belongs to is unknown, and a key's revisions
     * must be deleted oldest first. So no later revision can safely be deleted. */
    p->damaged = row_scan_next(&scan, key, stored, &row) != RC_OK;
    if (p->damaged || row.rev.main > kv->sweep.target)
        return false;
    kv->sweep.next = scan.next;
    bool drop = index_sweep(kv->index, row.pair.key, row.rev, kv->sweep.target);
    p->damaged = drop && is_misplaced(kv, &row);
    if (p->damaged) {
        stored_row_report(kv->storage, row.rev, "not in the index");
        return false;
    }
    if (kv->sweep.hashed)
        row_hash_add(&kv->sweep.hash, key, row.encoded, !drop);
    if (drop)
        note_delete(kv, key);
    if (stored.n > LARGE_ROW_BYTES) {
        size_t kept = kv->sweep.kept_bytes;
        kv->sweep.delete_n += drop ? (kept + BYTES_PER_DELETE / 2) / BYTES_PER_DELETE : 0;
        kv->sweep.kept_bytes = drop ? 0 : min_u64(kept + stored.n, MOVED_BYTES_MAX);
    }
    p->visited++;
    p->more = kv->sweep.delete_n >= KV_SWEEP_DELETES_MAX ||
              (p->visited % SWEEP_CLOCK_EVERY == 0 && env_now_ns(kv->env) >= p->until_ns);
    return !p->more;
}

/* Return true if the deletion of compacted rows must wait for a reader. Only readers of a revision
 * below the compaction revision (sweep.target) can need those rows. */
bool kv_sweep_is_pinned(const struct kv *kv)
{
    if (!list_empty(&kv->holds) || watches_need_before(&kv->watches, kv->sweep.target))
        return true;
    list_each (item, &kv->pins)
        if (CONTAINER_OF(item, struct kv_range, pin)->at < kv->sweep.target)
            return true;
    list_each (item, &kv->hashing)
        if (CONTAINER_OF(item, struct kv_hash, link)->rows.compacted < kv->sweep.target)
            return true;
    return false;
}

bool kv_sweep(struct kv *kv)
{
    if (kv->sweep.target == 0 || kv->sweep.state != SWEEP_SCANNING)
        return false;
    if (kv->watches.postponed_n > 0 &&
        env_now_ns(kv->env) - kv->sweep.begun_ns >= (uint64_t)WATCH_SWEEP_HOLD_S * NS_PER_S)
        watches_abandon_before(&kv->watches, kv->sweep.target);
    /* Wait until all revisions up to the compaction revision are in storage, where the scan can see
     * them. Also wait while a delete is being prepared in steps (kv_plan_delete), because no key
     * may be removed from the index then. */
    if (kv->flushed < kv->sweep.target || kv_sweep_is_pinned(kv) || kv_is_planned(kv))
        return false;
    if (kv->sweep.delete_n >= KV_SWEEP_DELETES_MAX)
        return true;
    if (kv_load_is_running(&kv->sweep.load))
        return false;
    bool gentle = is_gentle(kv);
    uint64_t begun_ns = env_now_ns(kv->env);
    struct pass p = {.kv = kv,
                     .until_ns = begun_ns + (gentle ? GENTLE_SLICE_NS : KV_SWEEP_SLICE_NS)};
    kv->sweep.load.small = gentle;
    uint8_t from[REVISION_TOMBSTONE_LEN];
    revision_key_store(from, kv->sweep.next, false);
    enum rc rc =
        kv_scan_cached(kv, &kv->sweep.load, slice_of(from, REVISION_KEY_LEN), sweep_one, &p);
    kv->sweep.scanned += p.visited;
    if (rc == RC_AGAIN) /* the rows are being read from disk; continue when they have arrived */
        return false;
    if (rc != RC_OK) { /* storage has failed; reads will report the error */
        if (rc == RC_CORRUPT)
            stop_at_damage(kv);
        return rc == RC_CORRUPT;
    }
    env_observe_ns(kv->env, sweep_slice, env_now_ns(kv->env) - begun_ns);
    if (p.damaged)
        stop_at_damage(kv);
    else if (!p.more)
        kv->sweep.state = SWEEP_SCANNED;
    /* Also return true (more work to do) after finding damage, so that requests waiting for the
     * compaction are notified. */
    return p.more || p.damaged;
}

/* A compaction to revision 0 is valid, as in etcd. It removes nothing and starts no sweep. */
bool kv_swept(const struct kv *kv, int64_t rev)
{
    return rev <= 0 || kv->swept >= rev;
}

void kv_hold_sweep(struct kv *kv, struct kv_hold *h)
{
    list_add_tail(&kv->holds, &h->link);
}

void kv_hold_release(struct kv_hold *h)
{
    list_remove(&h->link);
}

bool kv_hold_in_force(const struct kv *kv)
{
    return kv->sweep.delete_n == 0 && kv->sweep.out.n == 0;
}

bool kv_sweep_waits(const struct kv *kv)
{
    return kv->sweep.target != 0 && kv->sweep.state == SWEEP_SCANNING && kv_sweep_is_pinned(kv);
}

bool kv_sweep_is_damaged(const struct kv *kv)
{
    return kv->sweep.state == SWEEP_DAMAGED;
}
