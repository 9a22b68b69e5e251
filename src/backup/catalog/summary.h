/* summary - what a backup can restore, its gaps, its age and its last drill.
 *
 * The manifests, the newest objects of each timeline and the last drill are verified, so a forged
 * name cannot make a backup look newer. The other logs count by their names, unless they have been
 * rejected; call backup/catalog/verify.h first to check them too. */
#ifndef MOAT_BACKUP_CATALOG_SUMMARY_H
#define MOAT_BACKUP_CATALOG_SUMMARY_H

#include "backup/catalog/catalog.h"

/* Consecutive revisions that can each be restored. */
struct backup_range {
    int64_t first;
    int64_t last;
    int64_t first_ms; /* the time of the range's oldest base; --time works from here */
    int64_t last_ms;  /* the latest time of an object that shows revision `last` */
};

/* Consecutive revisions that cannot be restored, although they have not been pruned. */
struct backup_gap {
    char timeline[BACKUP_TIMELINE_MAX]; /* the timeline that has the gap, or begins after it */
    int64_t first;
    int64_t last;
    /* BACKUP_CAUSE_DAMAGED within a timeline; otherwise why the timeline began. */
    enum backup_cause cause;
    /* For a gap before a timeline's oldest base, the period in which its revisions were made;
     * otherwise 0. */
    int64_t after_ms;
    int64_t before_ms;
    /* If the gap's base is gone without a prune: the cutoff that would explain that. Otherwise 0.
     */
    int64_t unpruned_ms;
    int64_t ended_ms; /* when the backup resumed after the gap; INT64_MAX if it has not */
};

struct backup_timeline_summary {
    struct backup_timeline *timeline;
    struct backup_origin origin;
    struct backup_range *ranges; /* ascending; none if no base is usable */
    size_t ranges_n;
    /* The verified log, mark or manifest with the highest revision, and among those the latest that
     * has a digest. A writer continues from newest.at. */
    struct backup_header newest;
    bool newest_restorable;
    int64_t active_ms; /* the latest time of a verified log, mark or manifest */
    int64_t rank_ms;   /* active_ms, or more if an earlier timeline has later times */
    /* The latest time at which the cluster had nothing that this timeline cannot restore, or 0. */
    int64_t complete_ms;
    struct backup_header last_base;  /* the newest usable base; name.last is 0 if there is none */
    struct backup_header first_base; /* likewise, the oldest one */
    size_t bases_n;                  /* usable bases */
    bool pinned; /* has lost data, or is the evidence of that loss; prune keeps its last revision */
};

struct backup_summary {
    /* The timelines that have a verified object, by descending rank_ms. The first is the current
     * one: the writer continues it, and restore uses it by default. */
    struct backup_timeline_summary *timelines;
    size_t timelines_n;
    struct backup_gap *gaps; /* the accepted ones and then the others, each oldest first */
    size_t gaps_n;
    size_t accepted_n;
    /* The oldest timeline whose data the cluster has lost, unless the cluster has since been
     * restored or the loss is accepted; or NULL. */
    const struct backup_timeline_summary *lost;
    struct err loss; /* describes that loss */
    int64_t loss_ms; /* when the writer noticed the latest such loss */
    const struct backup_timeline
        *rolled_back; /* the last restore went back from this one; or NULL */
    /* Of the first timeline that has a range, or 0: the oldest and the newest revision that can be
     * restored, the time from which the age is measured, and the time of the newest usable base.
     * The revisions of different timelines do not form one range, because a restore can raise or
     * repeat their numbers. */
    int64_t first_revision;
    int64_t revision;
    int64_t complete_ms;
    int64_t base_ms;
    size_t earlier_timelines;   /* the number of other timelines that have a range */
    int64_t oldest_ms;          /* the time of the oldest usable base of any timeline, or 0 */
    struct backup_header drill; /* the last verified drill; name.time_ms is 0 if there is none */
};

/* The summary points into the catalog. Damage is not a failure. */
MUST_USE enum rc backup_summarize(struct backup_catalog *c, struct backup_summary *out,
                                  struct err *err);
void backup_summary_fini(struct backup_summary *s);

/* Return true if a timeline began because the cluster lost its history without a restore. */
bool backup_origin_is_loss(const struct backup_origin *o);

/* Return the most recently active timeline before t that can be restored and has another cluster ID
 * than t, or NULL. t is one of s->timelines. */
const struct backup_timeline_summary *
backup_earlier_cluster(const struct backup_summary *s, const struct backup_timeline_summary *t);

/* Return the most recently active timeline of another cluster that was written at the same time as
 * t, or NULL. */
const struct backup_timeline_summary *
backup_concurrent_cluster(const struct backup_summary *s, const struct backup_timeline_summary *t);

/* If the last drill tested an earlier timeline, it says nothing about what a restore uses by
 * default. Return the time at which the current timeline began in that case, and otherwise 0. */
int64_t backup_untested_since_ms(const struct backup_summary *s);

/* Set *revision to the highest revision that a verified manifest, log or mark of the timeline shows
 * to have arrived by time_ms, or to 0. */
MUST_USE enum rc backup_revision_by(struct backup_catalog *c, const struct backup_timeline *t,
                                    int64_t time_ms, int64_t *revision, struct err *err);

/* Append "revision 5" or "revisions 5 to 9". */
void backup_revisions_describe(int64_t first, int64_t last, struct buf *out);
/* Append a sentence without a final period, which gives the gap's revisions and its cause. */
void backup_gap_describe(const struct backup_gap *gap, struct buf *out);

#endif
