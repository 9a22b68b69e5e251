/* scratch - a private temporary file for decrypted data, which is written once and then mapped.
 *
 * The file has no name, so nothing remains of it even if the process is killed. */
#ifndef MOAT_BACKUP_RESTORE_SCRATCH_H
#define MOAT_BACKUP_RESTORE_SCRATCH_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define BACKUP_SCRATCH_BUFFER_BYTES (1u << 20)

struct backup_scratch { /* {0} is valid for backup_scratch_close */
    const char *dir;    /* NULL unless the file is open */
    int fd;
    struct buf pending; /* the caller appends here, and then calls backup_scratch_drain */
    uint64_t written;
    struct slice map;
};

/* Describe a system call that has failed with this errno, and return the result code. */
enum rc backup_scratch_failed(const char *dir, const char *action, int error, struct err *err);

/* dir is borrowed. NULL selects $TMPDIR or /var/tmp. */
MUST_USE enum rc backup_scratch_open(struct backup_scratch *s, const char *dir, struct err *err);
void backup_scratch_close(struct backup_scratch *s);

/* Write s->pending to the file if it holds at least BACKUP_SCRATCH_BUFFER_BYTES. */
MUST_USE enum rc backup_scratch_drain(struct backup_scratch *s, struct err *err);
/* Write the rest of s->pending, and set s->map to the whole file. */
MUST_USE enum rc backup_scratch_map(struct backup_scratch *s, struct err *err);

#endif
