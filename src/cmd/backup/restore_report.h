/* restore_report - what `moat backup restore` prints about a restore. */
#ifndef MOAT_CMD_BACKUP_RESTORE_REPORT_H
#define MOAT_CMD_BACKUP_RESTORE_REPORT_H

#include "backup/output/restore_dirs.h"

struct restore_report {
    const struct backup_target *target;
    const struct backup_image_facts *facts;
    const char *out;                 /* the snapshot file, or NULL */
    const struct restore_dirs *dirs; /* if there is no file */
    uint64_t bump;                   /* added to the revision; for a file, the suggested amount */
};

/* Print to standard error what a user must know about the choice of the revision. */
void restore_report_target(const struct backup_target *target);
void restore_report_text(const struct restore_report *r, struct buf *out);
void restore_report_json(const struct restore_report *r, struct buf *out);

#endif
