/* file - appends hash-chained lines to the server's audit log, and follows its rotation.
 *
 * All calls block. They are made on QUEUE_STORE, or while that queue is empty. After a failure,
 * the file can only be closed; the lines after the last sync are then removed, because it is
 * unknown whether they reached the disk, and the next start writes them again. */
#ifndef MOAT_SERVER_AUDIT_FILE_H
#define MOAT_SERVER_AUDIT_FILE_H

#include "server/audit/tail.h"

/* Formatted lines are written when they exceed this many bytes. */
#define AUDIT_WRITE_BYTES (256u << 10)

struct audit_file {
    char *path;
    int fd;
    struct env *env; /* only its clock is used */
    uint64_t cluster;
    uint64_t member;
    struct audit_end end; /* size counts only the written lines; the rest includes `lines` */
    uint64_t synced;      /* size at the last sync, or when the file was resumed */
    bool is_dirty;        /* the file needs a sync */
    struct buf lines;     /* formatted, but not yet written */
    struct digest *digest;
    struct audit_clock clock;
    bool is_stuck;      /* the file was renamed, and no new one could be opened */
    struct err warning; /* for the server's log; the caller clears it */
};

/* Open or create the file, and lock it. Returns RC_LOCKED if another server is writing to it. */
MUST_USE enum rc audit_file_open(struct audit_file *f, struct env *env, const char *path,
                                 struct err *err);
void audit_file_close(struct audit_file *f); /* accepts a zeroed struct */

/* Find the end of the file and repair it (server/audit/tail.h). */
MUST_USE enum rc audit_file_resume(struct audit_file *f, const struct audit_checkpoint *known,
                                   struct audit_tail *out, struct err *err);
/* Write and sync a marker. Its time, cluster and member are filled in. In an empty file, the marker
 * begins a new chain, and names f->end.hash as the line that it follows. */
MUST_USE enum rc audit_file_mark(struct audit_file *f, struct audit_record marker, struct err *err);

/* Begin a new file if the file was renamed, removed or emptied. Call this before audit_file_add,
 * between the lines of two entries. */
MUST_USE enum rc audit_file_follow(struct audit_file *f, struct err *err);
/* Format a line. It is written by audit_file_write at the latest. */
MUST_USE enum rc audit_file_add(struct audit_file *f, const struct audit_record *r,
                                struct err *err);
MUST_USE enum rc audit_file_write(struct audit_file *f, struct err *err);
/* Make the written lines durable. Does nothing if they already are. */
MUST_USE enum rc audit_file_sync(struct audit_file *f, struct err *err);

#endif
