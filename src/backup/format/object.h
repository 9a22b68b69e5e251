/* object - signed objects: a line of JSON, a line with its signature, and a body.
 *
 * Every object except the parts of a base has this form (docs/internals/formats/backup.md). The
 * header is not encrypted, so it must not contain any of the cluster's keys or values.
 *
 *   kind      body
 *   log       records (backup/format/log.h), sealed with backup/seal
 *   meta      a snapshot without key rows, sealed with backup/seal
 *   manifest  the list of parts (backup/format/manifest.h)
 *   marker    the recipients (backup/format/marker.h)
 *   mark      empty
 *   drill     empty
 *
 * All functions are safe to call from any thread. */
#ifndef MOAT_BACKUP_FORMAT_OBJECT_H
#define MOAT_BACKUP_FORMAT_OBJECT_H

#include "backup/format/name.h"
#include "backup/seal/keys.h"
#include "core/base/buf.h"
#include "core/base/err.h"

#define BACKUP_FORMAT     1
#define BACKUP_DIGEST_LEN 32           /* bytes of a digest */
#define BACKUP_HEADER_MAX 8192u        /* bytes of the two lines before the body */
#define BACKUP_OBJECT_MAX (256u << 20) /* bytes of any object */

/* A point in a timeline's history. A writer that starts again watches from `revision`, computes
 * that revision's events digest with a backup_log_builder, and compares it with `events`. */
struct backup_position {
    int64_t revision;
    /* The running digest after this revision. It is zero before a timeline's first logged revision,
     * and in a manifest if the writer did not know it. */
    uint8_t digest[BACKUP_DIGEST_LEN];
    /* The keyed digest of this revision's events alone; zero if the writer has not seen them. */
    uint8_t events[BACKUP_DIGEST_LEN];
};

/* Why a timeline began. */
enum backup_cause {
    BACKUP_CAUSE_UNKNOWN,       /* a cause that a later release has added */
    BACKUP_CAUSE_FIRST,         /* the backup had no usable timeline */
    BACKUP_CAUSE_COMPACTED,     /* the cluster had compacted revisions that the writer needed */
    BACKUP_CAUSE_DIVERGED,      /* the cluster's history differs, as after a restore */
    BACKUP_CAUSE_OTHER_CLUSTER, /* the cluster ID differs */
    BACKUP_CAUSE_DAMAGED,       /* objects of the previous timeline are missing or damaged */
    BACKUP_CAUSE_OVERSIZED,     /* a revision was too large for a log object */
    BACKUP_CAUSE_CLOCK,         /* the writer's clock was set back */
};

/* Every manifest of a timeline repeats the origin, because prune deletes the first one. */
struct backup_origin {
    enum backup_cause cause;
    char timeline[BACKUP_TIMELINE_MAX]; /* the previous timeline, or "" */
    int64_t revision;                   /* its last revision, or 0 */
    int64_t first_revision; /* the cluster's when this timeline began; 0 if not recorded */
    /* The cluster had at least this many revisions from a snapshot. 0 if it may have started empty.
     */
    int64_t restored_revisions;
};

/* Only the fields of the object's kind are stored. The others are zero after reading. */
struct backup_header {
    struct backup_name name;

    /* Manifest, log, mark and meta. */
    uint64_t cluster_id;
    uint64_t term; /* the highest Raft term that the writer had seen */

    /* Log, mark and meta: the last meta object that this run of the writer had stored, so that a
     * restore notices its deletion. meta.last is 0 if there is none. */
    struct backup_name meta;

    /* Manifest, log and mark. */
    struct backup_position at; /* at.revision must equal name.last */
    /* The latest time at which the cluster is known to have had no revision after name.last, or 0.
     * The backup's age is measured from here. */
    int64_t complete_ms;
    /* Higher than the rank of every other timeline that the writer knew, or 0. It orders the
     * timelines if a clock was set back. */
    int64_t rank_ms;

    struct {
        uint8_t before[BACKUP_DIGEST_LEN]; /* the running digest after revision name.first - 1 */
        int64_t first_ms;                  /* when revision name.first arrived */
        /* Since when the writer had been caught up and following without interruption, or 0 if it
         * was still catching up. Arrival times before this time can be much too late. */
        int64_t following_ms;
    } log;

    struct {
        int64_t compact_revision; /* upper bound; 0 if the cluster was never compacted */
        int64_t snapshot_size;    /* bytes of the snapshot before sealing, with its trailer */
        int64_t size;             /* bytes of all parts */
        int64_t part_size;        /* bytes of each part but the last */
        struct backup_origin origin;
        struct backup_name previous; /* the base before it, in any timeline; last is 0 if none */
    } base;

    struct {
        bool passed;
        char timeline[BACKUP_TIMELINE_MAX]; /* what was restored; "" and 0 if nothing */
        int64_t revision;
        int64_t duration_ms;
        /* What was compared, or why the drill failed. It must not quote keys or values. After
         * reading, control characters are escaped. */
        char message[ERR_TEXT_MAX];
    } drill;

    struct {
        bool plaintext;
        int64_t created_ms;
        struct verify_key writer_verify;
        struct verify_key drill_verify;
    } marker;

    /* Set by reading; backup_object_sign computes them itself. */
    int64_t body_size;
    uint8_t body_sha256[BACKUP_DIGEST_LEN];
};

/* Append the complete object to out. Store it under backup_name_text(&h->name). A drill is signed
 * with the drill key, and every other kind with the writer's key. */
void backup_object_sign(const struct backup_header *h, struct slice body,
                        const struct backup_keys *keys, struct buf *out);

/* Verify the signature, the name and the body of an object that was read under `name`. *body points
 * into bytes, and body may be NULL. Returns RC_CORRUPT if the object is truncated, altered, forged
 * or renamed, and RC_VERSION if it is authentic but has a newer format. err names the object and
 * the cause. */
MUST_USE enum rc backup_object_open(const char *name, struct slice bytes,
                                    const struct backup_keys *keys, struct backup_header *out,
                                    struct slice *body, struct err *err);

/* Like backup_object_open, but verify only the header and the size. `start` is at least the first
 * BACKUP_HEADER_MAX bytes of an object of `size` bytes, or all of it. */
MUST_USE enum rc backup_object_open_header(const char *name, struct slice start, uint64_t size,
                                           const struct backup_keys *keys,
                                           struct backup_header *out, struct err *err);

const char *backup_cause_word(enum backup_cause cause); /* as stored, such as "compacted" */
const char *backup_cause_text(enum backup_cause cause); /* a clause that can follow "because" */

#endif
