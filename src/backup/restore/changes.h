/* changes - lists a timeline's puts and deletes, oldest first, from its oldest base and its logs.
 */
#ifndef MOAT_BACKUP_RESTORE_CHANGES_H
#define MOAT_BACKUP_RESTORE_CHANGES_H

#include "backup/restore/history.h"

struct backup_changes {
    /* Set by the caller, and borrowed. All other fields begin as zero. */
    struct backup_reader *reader;
    struct slice prefix;
    bool lists_compacted; /* also list the keys that the oldest base has from before a compaction */
    int64_t since_ms;     /* INT64_MIN for no limit */
    int64_t until_ms;     /* INT64_MAX for no limit */
    /* time_ms is 0 if it is unknown. The event is valid only during the call. */
    void (*change)(void *arg, int64_t revision, int64_t time_ms, const struct backup_event *e);
    /* Explains changes that are left out or have no times. `kind` is "note: " or "warning: ". */
    PRINTF(3, 4) void (*notify)(void *arg, const char *kind, const char *fmt, ...);
    void *arg;
    bool stopped; /* a callback may set this to end the listing early */

    const char *timeline;               /* being listed */
    int64_t compacted;                  /* of the base being listed */
    const struct backup_entry *untimed; /* the base whose note on --since is still to be sent */
    int64_t logged;  /* the timeline's first revision that is listed from a log */
    bool incomplete; /* revisions are missing or damaged */
    struct err err;  /* why backup_changes_list has failed */
};

MUST_USE enum rc backup_changes_list(struct backup_changes *l,
                                     const struct backup_timeline_summary *s);

#endif
