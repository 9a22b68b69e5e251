/* plan - selects the revision to restore, and the objects that restore it.
 *
 * A plan's manifest is verified, but its other objects are chosen by name. The caller verifies them
 * as it reads. If one is bad, the caller calls backup_catalog_reject and makes a new plan for the
 * same target, which uses other objects or fails with the last revision that can be restored. */
#ifndef MOAT_BACKUP_CATALOG_PLAN_H
#define MOAT_BACKUP_CATALOG_PLAN_H

#include "backup/catalog/summary.h"

/* With neither a revision nor a time, the target is the current timeline's newest revision. */
struct backup_request {
    const char *timeline; /* NULL selects the most recently active one that has the target */
    int64_t revision;     /* 0 if not given */
    int64_t time_ms;      /* 0 if not given; needs keys that decrypt */
};

struct backup_target {
    struct backup_timeline *timeline;
    int64_t revision;
    int64_t time_ms; /* the requested time, or 0 */
    int64_t rank_ms; /* for the newest revision: the timeline's rank; otherwise 0 */
    /* For a time: the writer is not known to have been following the cluster then, so the cluster
     * may have had later revisions. */
    bool behind;
    int64_t arrival_ms; /* for a time: a time, not after time_ms, by which `revision` had arrived */
    /* For a revision or time without a timeline: how many other timelines have it, and their IDs,
     * separated by ", " and truncated to fit. */
    size_t others_n;
    char others[8 * BACKUP_TIMELINE_MAX];
    /* For a request without a timeline: what backup_earlier_cluster finds, or NULL and zeros. */
    const struct backup_timeline *earlier;
    uint64_t earlier_cluster_id;
    bool concurrent;     /* `earlier` is what backup_concurrent_cluster finds instead */
    uint64_t cluster_id; /* of `timeline` */
    /* Also only without a timeline: these fields of the summary. */
    struct err loss;
    const struct backup_timeline *rolled_back;
};

/* Returns RC_NOT_FOUND if the backup has no such timeline, revision or time; err then says what the
 * backup does have. If the time is in a gap, *out is also set, to the revision before the gap. A
 * target that is found may still be unreachable, which backup_plan_make reports. */
MUST_USE enum rc backup_target_find(struct backup_catalog *c, const struct backup_request *request,
                                    struct backup_target *out, struct err *err);

struct backup_plan {
    struct backup_target target;
    /* The base's revision can be higher than the target; then there are no logs. */
    struct backup_entry *base;
    struct backup_manifest manifest;
    /* In order. They cover every revision after the base's up to the target. A log may begin before
     * the revision that is needed next, and the last one may end after the target. */
    struct backup_entry **logs;
    size_t logs_n;
    /* The newest meta object that is not after the target, if it is a better source of users, roles
     * and leases than the base; otherwise NULL. */
    struct backup_entry *meta;
};

/* Returns RC_NOT_FOUND if the target cannot be restored. err then gives the missing revisions, and
 * the last revision before them that can be restored, whose objects have all been verified. */
MUST_USE enum rc backup_plan_make(struct backup_catalog *c, const struct backup_target *target,
                                  struct backup_plan *out, struct err *err);
void backup_plan_fini(struct backup_plan *p);

/* Look for a meta object that the plan should use, but that has been deleted. It is known from the
 * objects around the target, whose headers name it. out->last is 0 if there is none. */
MUST_USE enum rc backup_plan_missing_meta(struct backup_catalog *c, const struct backup_plan *plan,
                                          struct backup_name *out, struct err *err);

/* Find the revision that backup_plan_make's error names, for a suggested command. Returns
 * RC_NOT_FOUND, without setting err, if there is none. */
MUST_USE enum rc backup_plan_last_good(struct backup_catalog *c, const struct backup_target *target,
                                       struct backup_target *out, struct err *err);

/* Select logs that cover the revisions from first to last, as far as they do so without a gap. *out
 * is an array for the caller to free. Returns the last revision covered, or first - 1. */
int64_t backup_plan_logs(const struct backup_timeline *t, int64_t first, int64_t last,
                         struct backup_entry ***out, size_t *out_n);

#endif
