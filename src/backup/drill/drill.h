/* drill - restores the newest revision, compares it with the cluster, and verifies the rest. */
#ifndef MOAT_BACKUP_DRILL_DRILL_H
#define MOAT_BACKUP_DRILL_DRILL_H

#include "backup/drill/check.h"
#include "backup/restore/image.h"

enum { DRILL_FAILED = 1, DRILL_UNKNOWN = 2 }; /* the exit statuses of `moat backup drill` */

struct drill {
    /* Set by the caller, and borrowed. All other fields begin as zero. */
    struct backup_reader *reader;
    struct calls *cluster; /* NULL if no cluster is compared */
    struct err no_cluster; /* why the cluster cannot be compared, although it should be */
    const char *scratch_dir;
    int64_t every_ms; /* between the writer's uploads */
    bool verify_all;
    enum rc (*list)(void *arg, struct err *err); /* opens the reader, or opens it again */
    PRINTF(2, 3) void (*say)(void *arg, const char *fmt, ...); /* reports a step that is done */
    void *arg;

    struct backup_target target;
    struct drill_reference reference;
    struct backup_image *image;
    struct bbolt snapshot;
    struct drill_check check;
    uint64_t unread;             /* objects that were not verified */
    struct backup_header result; /* its message is stored unencrypted, and must not name keys */
    int status;                  /* 0 if the drill has passed */
};

void drill_run(struct drill *d); /* blocks; does not store the result */
void drill_fini(struct drill *d);

#endif
