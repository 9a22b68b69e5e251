/* history - reads a timeline's revisions in order from its logs.
 *
 * The logs are fetched in parallel. Each is verified completely before any of its revisions is
 * passed on, and must continue the running digest of the one before it. */
#ifndef MOAT_BACKUP_RESTORE_HISTORY_H
#define MOAT_BACKUP_RESTORE_HISTORY_H

#include "backup/format/log.h"
#include "backup/restore/reader.h"

struct backup_history {
    struct backup_timeline *timeline;
    /* The last revision that has been passed on. Set at.revision to the first revision wanted,
     * minus 1. backup_history_read advances it. */
    struct backup_position at;
    bool chained; /* at.digest is known, and the next revision must continue it */
    int64_t last; /* the last revision wanted */

    /* Receives each revision once; its slices are valid only during the call. RC_END ends the
     * reading successfully. Any other result but RC_OK ends it with that result. */
    enum rc (*revision)(void *arg, struct backup_revision *revision, struct err *err);
    /* Optional. Receives the leases of each log, before its revisions. */
    void (*lease)(void *arg, int64_t id, int64_t ttl_s);
    void *arg;
};

/* Read the revisions after h->at.revision up to h->last. A damaged log is bypassed if other logs
 * have its revisions. Returns RC_NOT_FOUND if no intact log has revision h->at.revision + 1; the
 * caller may then set h->at and h->chained to continue after the gap. Returns RC_FOREIGN if the
 * keys do not decrypt the backup, or the store's error. */
MUST_USE enum rc backup_history_read(struct backup_reader *r, struct backup_history *h,
                                     struct err *err);

#endif
