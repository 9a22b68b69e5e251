/* loss - recognizes a cluster that has lost its data, as after a start with an empty directory.
 *
 * The writer backs up such a cluster in a new timeline, which must not replace the earlier one. */
#include "backup/catalog/inner.h"

#include <inttypes.h>

/* Clients can take an emptied cluster past its old revision before the writer reconnects. */
bool backup_origin_is_loss(const struct backup_origin *o)
{
    return o->first_revision > 0 && o->revision > 1 && o->restored_revisions == 0 &&
           (o->first_revision < o->revision || o->cause == BACKUP_CAUSE_DIVERGED);
}

/* Add what the writer has not recorded. `older` is the next timeline in the summary, or NULL. */
static void complete_origin(struct backup_timeline_summary *t,
                            const struct backup_timeline_summary *older)
{
    struct backup_origin *o = &t->origin;
    /* The writer ignores a timeline whose bases it cannot read. */
    if (o->cause == BACKUP_CAUSE_FIRST && older && older->active_ms < t->first_base.name.time_ms) {
        memcpy(o->timeline, older->timeline->id, sizeof(o->timeline));
        o->revision = older->newest.name.last;
    }
    /* In the manifests of earlier releases, only a raised revision shows a restore. */
    if (o->first_revision == 0) {
        bool replaced = o->cause == BACKUP_CAUSE_DIVERGED || o->cause == BACKUP_CAUSE_OTHER_CLUSTER;
        o->first_revision = t->first_base.name.last;
        o->restored_revisions = replaced && o->first_revision >= o->revision;
    }
}

/* An ID has only whole seconds, but prune deletes the first base. */
static int64_t began_ms(const struct backup_timeline_summary *t)
{
    bool pruned = strcmp(t->first_base.base.previous.timeline, t->timeline->id) == 0;
    return pruned ? backup_timeline_began_ms(t->timeline->id) : t->first_base.name.time_ms;
}

void backup_find_loss(struct backup_summary *s, int64_t accept_before_ms)
{
    const struct backup_timeline_summary *end = s->timelines + s->timelines_n;
    for (struct backup_timeline_summary *t = s->timelines; t < end; t++) {
        struct backup_timeline_summary *before = t + 1;
        const struct backup_origin *o = &t->origin;
        complete_origin(t, before < end ? before : NULL);
        while (before < end && strcmp(before->timeline->id, o->timeline) != 0)
            before++;
        if (o->restored_revisions > 0) { /* a restore settles all earlier losses */
            if (before < end && o->first_revision < o->revision)
                s->rolled_back = before->timeline;
            return;
        }
        if (before == end || !backup_origin_is_loss(o) || began_ms(t) < accept_before_ms ||
            backup_concurrent_cluster(s, t) == before)
            continue;
        t->pinned = before->pinned = true;
        s->lost = before;
        s->loss_ms = began_ms(t) > s->loss_ms ? began_ms(t) : s->loss_ms;
        s->loss = (struct err){0};
        err_set(&s->loss, RC_INVALID,
                "the cluster seems to have lost its data: timeline %s ends at revision %" PRId64
                ", but timeline %s began at revision %" PRId64 " with no sign of a restore",
                o->timeline, before->newest.name.last, t->timeline->id, o->first_revision);
    }
}
