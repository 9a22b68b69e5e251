/* restore_file - the file of `moat backup restore --out`, which gets its name only when it is
 * complete. */
#ifndef MOAT_BACKUP_OUTPUT_RESTORE_FILE_H
#define MOAT_BACKUP_OUTPUT_RESTORE_FILE_H

#include "backup/restore/image.h"

/* Check that path, or standard output if path is "-", can take a snapshot. A file that has contents
 * is never replaced. */
MUST_USE enum rc restore_file_check(const char *path, struct err *err);
/* Return true if path is standard output, a pipe or a device, which is written to directly. */
bool restore_file_is_stream(const char *path);
/* Return true if the snapshot goes to standard output, so that nothing else may. */
bool restore_file_is_stdout(const char *path);
/* Write and sync the snapshot. A new file has mode 0600. */
MUST_USE enum rc restore_file_write(const char *path, const struct backup_image *image,
                                    struct err *err);

#endif
