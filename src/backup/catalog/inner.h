/* inner - declarations that are private to backup/catalog. */
#ifndef MOAT_BACKUP_CATALOG_INNER_H
#define MOAT_BACKUP_CATALOG_INNER_H

#include "backup/catalog/plan.h"

/* ---- catalog.c ---- */

/* Count a read of `bytes` bytes, and report the progress. */
void backup_catalog_count_read(struct backup_catalog *c, size_t bytes);
/* Return the listed part of this base, or NULL. */
struct backup_entry *backup_catalog_part(const struct backup_catalog *c,
                                         const struct backup_entry *manifest, uint32_t part);

/* The result of reading an object from the store. */
struct backup_fetched {
    enum rc rc;
    struct err err;
    struct slice bytes;
};
/* Verify a fetched object, and record its state. The results are those of backup_catalog_read. A
 * manifest is returned in *out; for other kinds only out->header is set. */
MUST_USE enum rc backup_catalog_accept(struct backup_catalog *c, struct backup_entry *e,
                                       const struct backup_fetched *fetched,
                                       struct backup_manifest *out, struct err *err);

/* ---- verify.c ---- */

/* Verify all manifests that have not been read, but not the bytes of their parts. */
MUST_USE enum rc backup_verify_manifests(struct backup_catalog *c, struct err *err);

/* ---- newest.c ---- */

struct backup_bound { /* both limits are inclusive */
    int64_t revision;
    int64_t time_ms;
};
#define BACKUP_UNBOUNDED ((struct backup_bound){INT64_MAX, INT64_MAX})

/* Find the authentic entry within the bound that has the highest revision, and among those the
 * latest. *out is zeroed if there is none. */
MUST_USE enum rc backup_newest_of(struct backup_catalog *c, const struct backup_entries *entries,
                                  struct backup_bound bound, struct backup_header *out,
                                  struct err *err);

/* What a timeline's newest manifest, log and mark within a bound show. */
struct backup_evidence {
    struct backup_header base;
    struct backup_header newest; /* of all three; name.last is 0 if there is none */
    int64_t active_ms;           /* the latest of their times */
    int64_t complete_ms;         /* the latest of their complete_ms */
    int64_t rank_ms;             /* the highest of their rank_ms */
};
MUST_USE enum rc backup_evidence_find(struct backup_catalog *c, const struct backup_timeline *t,
                                      struct backup_bound bound, struct backup_evidence *out,
                                      struct err *err);

/* ---- loss.c ---- */

/* Set the summary's fields about lost data. Its timelines must be sorted. */
void backup_find_loss(struct backup_summary *s, int64_t accept_before_ms);

/* ---- ranges.c ---- */

/* Return the last revision that the logs cover without a gap after `revision`, or `revision`. */
int64_t backup_logs_reach(const struct backup_timeline *t, int64_t revision);
/* Compute the ranges from the manifests that have been read and the logs that are not rejected.
 * last_ms is not set. The caller frees the result. */
struct backup_range *backup_ranges_compute(const struct backup_timeline *t, size_t *n);
bool backup_ranges_contain(const struct backup_range *v, size_t n, int64_t revision);

/* ---- plan.c ---- */

/* Append a clause that says which log is missing or damaged after `revision`. */
void backup_describe_missing(const struct backup_catalog *c, const struct backup_timeline *t,
                             int64_t revision, struct buf *out);
/* Append a semicolon and a clause that names the result of backup_plan_last_good. */
MUST_USE enum rc backup_describe_last_good(struct backup_catalog *c,
                                           const struct backup_target *target, struct buf *out,
                                           struct err *err);

#endif
