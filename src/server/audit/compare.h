/* compare - compares the audit logs of several members, change by change.
 *
 * Whoever can write a log can also recompute its hash chain. But every member logs the same changes
 * at the same positions, so an edit on one member shows as a difference. Times are not compared. A
 * change that a log lacks is a difference if the log claims to cover its position. Otherwise the
 * change is counted as unconfirmed, because lag or a real gap looks the same as a forgery. */
#ifndef MOAT_SERVER_AUDIT_COMPARE_H
#define MOAT_SERVER_AUDIT_COMPARE_H

#include "core/crypto/digest.h"
#include "server/audit/reader.h"

#include <stdio.h>

/* Why a log does not cover a position. */
enum audit_absence {
    AUDIT_BEFORE_START,
    AUDIT_IN_GAP,
    AUDIT_AFTER_END,
    AUDIT_ABSENCES,
};

/* Changes in the required period that could not be compared. */
struct audit_uncovered {
    size_t n;
    uint64_t first; /* index of the first and the last of them */
    uint64_t last;
    char newest[AUDIT_TIME_LEN]; /* the latest of their times */
};

struct audit_side {
    /* The caller sets these two, and leaves the rest zero. The files are read twice. */
    const char *name;
    struct audit_names files;

    FILE *copy; /* the temporary copy of a pipe, or NULL */
    uint64_t cluster;
    uint64_t member;
    /* This log's changes before its indexes began again, as after a restore. They have no common
     * positions, so they are compared as a whole, and are counted only if that comparison fails. */
    struct audit_uncovered earlier;
    /* Changes in other logs that this log does not cover. */
    struct audit_uncovered uncovered[AUDIT_ABSENCES];

    /* During on_difference: whether the log covers the position, and has a line for it. The line
     * is `record`, at reader.path and reader.line. */
    bool covers;
    bool has;
    struct audit_record record;
    struct audit_reader reader;

    uint8_t earlier_hash[DIGEST_SHA256_LEN]; /* of the changes in `earlier`, without times */
    size_t skipped; /* records up to the marker at which the comparison begins */
    size_t records; /* found by the first pass; the file may grow meanwhile */
    struct audit_position start;
    struct audit_position end;
    struct buf gaps; /* pairs of uint64_t: the first and the last index */
    bool is_pending; /* `record` has not been compared yet */
};

struct audit_comparison {
    struct audit_side *sides;
    size_t n;
    void *arg;
    void (*on_flaw)(void *arg, const struct audit_flaw *flaw);
    /* Return true if every log must have this change. NULL requires every change. */
    bool (*is_required)(void *arg, const struct audit_record *r);
    void (*on_difference)(void *arg, const struct audit_comparison *c, struct audit_position at);

    size_t compared; /* changes that at least two logs cover */
    size_t differences;
    size_t unconfirmed; /* required changes that some log does not cover */
    size_t flaws;       /* lines that fail verification */
};

/* Set the files of side i from its name: a path, a pipe, or "-" for standard input. Returns
 * RC_INVALID if an earlier side is the same file. */
MUST_USE enum rc audit_side_open(struct audit_comparison *c, size_t i, struct err *err);
/* Returns RC_FOREIGN if the logs belong to different clusters. */
MUST_USE enum rc audit_compare(struct audit_comparison *c, struct err *err);
void audit_side_fini(struct audit_side *s);

#endif
