/* Decides whether the cluster still has the history that the backup has recorded.
 *
 * A restored cluster can have the same cluster ID, and can have reached the same revision by other
 * writes. So every session first receives the timeline's last revisions again, and their digest
 * must match. If the digest differs or cannot be checked, a new timeline begins. */
#include "backup/writer/inner.h"
#include "core/base/mem.h"
#include "core/os/random.h"

#include <inttypes.h>

/* The distance between anchors. A comparison reads up to WRITER_ANCHORS_MAX times as much. */
#define ANCHOR_REVISIONS 128
#define ANCHOR_BYTES     (512u << 10)

/* A restore raises the term by twice this much (IMPORT_TERM_STEP in db/snapshot/import.h). */
#define TERM_JUMP 500000u

static bool same_digest(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, BACKUP_DIGEST_LEN) == 0;
}

void writer_timeline_resume(struct writer *w, const struct backup_timeline_summary *t,
                            const struct writer_anchors *anchors)
{
    struct writer_timeline *own = &w->timeline;
    own->origin.cause = BACKUP_CAUSE_FIRST;
    if (!t)
        return;
    memcpy(own->id, t->timeline->id, sizeof(own->id));
    own->open = own->had_base = true;
    own->origin = t->origin;
    own->cluster_id = t->newest.cluster_id;
    own->term = t->newest.term;
    own->anchors = *anchors;
    writer_logs_begin(w, &t->newest.at);
}

void writer_timeline_end(struct writer *w, enum backup_cause cause, const char *fmt, ...)
{
    struct writer_timeline *t = &w->timeline;
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *why = mem_vprintf(fmt, args);
    va_end(args);
    writer_logs_cut(w);
    int64_t last = w->logs.builder.at.revision;
    log_warn(w->log, "backup.timeline_ended", "timeline", STR(t->id), "revision", I64(last),
             "cause", STR(backup_cause_word(cause)), "why", STR(why));
    /* A timeline without a base restores nothing, so the next one takes over its origin. */
    if (t->had_base) {
        t->origin = (struct backup_origin){.cause = cause, .revision = last};
        memcpy(t->origin.timeline, t->id, sizeof(t->id));
    }
    t->open = false;
    t->number++;
    w->bases.usable = false;
    w->session.caught = (struct writer_probe){0};
}

bool writer_timeline_check(struct writer *w, const struct pb_response_header *h, int64_t known)
{
    struct writer_timeline *t = &w->timeline;
    if (h->cluster_id != t->cluster_id)
        writer_timeline_end(w, BACKUP_CAUSE_OTHER_CLUSTER,
                            "the cluster ID changed from %" PRIx64 " to %" PRIx64
                            "; the cluster was restored, or --endpoints names another cluster",
                            t->cluster_id, h->cluster_id);
    else if (h->revision < known)
        writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                            "the cluster's revision went back from %" PRId64 " to %" PRId64
                            ", as it does when the cluster is restored or loses its data",
                            known, h->revision);
    else if (known < w->members.skipped_to)
        writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                            "the cluster's revision jumped from %" PRId64 " to %" PRId64
                            ", as it does when the cluster is restored with --bump-revision",
                            known, h->revision);
    else if (h->raft_term != 0 && h->raft_term < t->term)
        writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                            "the cluster's Raft term went back from %" PRIu64 " to %" PRIu64
                            ", as it does when the cluster is restored",
                            t->term, h->raft_term);
    else if (backup_origin_is_loss(&t->origin) && w->members.restored_revisions > 0)
        writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                            "the cluster was restored after it had lost its data");
    else if (t->term != 0 && h->raft_term > t->term + TERM_JUMP)
        writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                            "the cluster's Raft term jumped from %" PRIu64 " to %" PRIu64
                            ", as it does when the cluster is restored",
                            t->term, h->raft_term);
    else if (h->raft_term != 0)
        t->term = h->raft_term;
    return t->open;
}

void writer_timeline_begin(struct writer *w, const struct pb_response_header *h)
{
    struct writer_timeline *t = &w->timeline;
    uint16_t random;
    os_random(&random, sizeof(random));
    writer_clock_restart(w);
    backup_timeline_id(w->now_ms, random, t->id);
    t->open = t->learning = true;
    t->had_base = false;
    t->origin.first_revision = h->revision;
    t->origin.restored_revisions = w->members.restored_revisions;
    t->cluster_id = h->cluster_id;
    t->term = h->raft_term;
    t->anchors = (struct writer_anchors){.v[0].revision = h->revision, .n = 1};
    t->unanchored_bytes = 0;
    w->timelines_begun++;
    w->meta.known = false;
    w->meta.due_ns = 0;
    writer_leases_fini(w);
    writer_logs_begin(w, &t->anchors.v[0]);
    log_info(w->log, "backup.timeline_begun", "timeline", STR(t->id), "revision", I64(h->revision),
             "why", STR(backup_cause_text(t->origin.cause)));
}

int64_t writer_timeline_compare_from(struct writer *w, int64_t compacted)
{
    static const uint8_t unknown[BACKUP_DIGEST_LEN];
    struct writer_timeline *t = &w->timeline;
    const struct backup_position *last = &w->logs.builder.at;
    struct backup_position after = {.revision = last->revision - 1};
    if (last->revision == 1) /* every history begins with this revision, which has no events */
        return compacted <= 2 ? 2 : 0;
    if (last->revision < compacted)
        return 0;
    t->anchored = false;
    for (size_t i = 0; i < t->anchors.n && !t->anchored; i++) {
        const struct backup_position *anchor = &t->anchors.v[i];
        t->anchored = anchor->revision >= compacted && anchor->revision < last->revision;
        if (t->anchored)
            after = *anchor;
    }
    if (!t->anchored && !t->learning && same_digest(last->events, unknown))
        return 0;
    backup_log_builder_fini(&t->check);
    backup_log_builder_init(&t->check, w->config->keys.digest_key, &after);
    return after.revision + 1;
}

static void add_events(struct backup_log_builder *b, const struct writer_events *e, int64_t now_ms)
{
    if (!b->in_revision)
        backup_log_begin_revision(b, now_ms);
    for (size_t i = 0; i < e->n; i++) {
        const struct pb_key_value *kv = e->v[i].kv;
        backup_log_add_event(b, &(struct backup_event){.deleted = e->v[i].type != PB_EVENT_TYPE_PUT,
                                                       .key = kv->key,
                                                       .value = kv->value,
                                                       .create_revision = kv->create_revision,
                                                       .version = kv->version,
                                                       .lease = kv->lease});
    }
    if (e->ends)
        backup_log_end_revision(b);
}

enum rc writer_timeline_compare(struct writer *w, const struct writer_events *e)
{
    struct writer_timeline *t = &w->timeline;
    struct backup_position *last = &w->logs.builder.at;
    const struct backup_position *seen = &t->check.at;
    if (e->revision != seen->revision + 1) {
        writer_timeline_end(w, t->anchored ? BACKUP_CAUSE_DIVERGED : BACKUP_CAUSE_COMPACTED,
                            "the cluster does not have revision %" PRId64
                            " any more; it was compacted or restored",
                            seen->revision + 1);
        return RC_END;
    }
    add_events(&t->check, e, w->now_ms);
    buf_clear(&t->check.records);
    if (seen->revision < last->revision)
        return RC_AGAIN;
    if (t->learning)
        memcpy(last->events, seen->events, BACKUP_DIGEST_LEN);
    if (t->anchored ? same_digest(seen->digest, last->digest)
                    : same_digest(seen->events, last->events))
        return RC_OK;
    writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                        "the cluster's history up to revision %" PRId64
                        " differs from the backup's, as it does when the cluster is restored",
                        last->revision);
    return RC_END;
}

static void add_anchor(struct writer_timeline *t, const struct backup_position *at)
{
    struct writer_anchors *a = &t->anchors;
    if (a->n > 0 && at->revision - a->v[a->n - 1].revision < ANCHOR_REVISIONS &&
        t->unanchored_bytes < ANCHOR_BYTES)
        return;
    if (a->n == WRITER_ANCHORS_MAX)
        memmove(a->v, a->v + 1, --a->n * sizeof(*a->v));
    a->v[a->n++] = *at;
    t->unanchored_bytes = 0;
}

bool writer_timeline_append(struct writer *w, const struct writer_events *e)
{
    struct backup_log_builder *b = &w->logs.builder;
    if (e->revision != b->at.revision + 1) {
        writer_timeline_end(
            w, e->revision > b->at.revision ? BACKUP_CAUSE_COMPACTED : BACKUP_CAUSE_DIVERGED,
            "the cluster sent revision %" PRId64 " after revision %" PRId64
            "; it was compacted or restored",
            e->revision, b->at.revision);
        return false;
    }
    /* A revision that comes in fragments begins an object, so that it can be dropped alone. */
    if (!e->ends && !b->in_revision)
        writer_logs_cut(w);
    uint64_t size = b->size;
    add_events(b, e, w->now_ms);
    w->timeline.unanchored_bytes += b->size - size;
    for (size_t i = 0; i < e->n; i++)
        if (e->v[i].kv->lease != 0)
            writer_leases_note(w, e->v[i].kv->lease);
    if (e->ends)
        add_anchor(&w->timeline, &b->at);
    if (writer_logs_seal(w))
        return true;
    writer_timeline_end(w, BACKUP_CAUSE_OVERSIZED,
                        "revision %" PRId64 " is too large for a log object", e->revision);
    return false;
}
