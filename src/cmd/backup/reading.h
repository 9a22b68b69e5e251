/* reading - opens a backup for a command that decrypts it, with progress and warnings. */
#ifndef MOAT_CMD_BACKUP_READING_H
#define MOAT_CMD_BACKUP_READING_H

#include "backup/restore/reader.h"
#include "cmd/backup/common.h"
#include "core/cli/progress.h"

struct backup_reading { /* {0} is valid for backup_reading_close; must not be moved */
    struct backup_reader reader;
    struct progress progress;
};

/* List the backup. scratch_dir is borrowed, and may be NULL. Nothing but progress is printed. */
MUST_USE enum rc backup_reading_open(struct backup_reading *r, struct backup_session *s,
                                     const char *scratch_dir, struct err *err);
/* Erase the progress line, and print a warning for each object that was found damaged since the
 * last call. */
void backup_reading_warn(struct backup_reading *r);
/* Like backup_reading_warn, but then print err, and omit the warning that err repeats. Returns the
 * exit status. */
int backup_reading_fail(struct backup_reading *r, const struct err *err);
void backup_reading_close(struct backup_reading *r);

#endif
