/* rotate - log rotation: a full log file is renamed, and a new one begun.
 *
 * The old file's new name has the time in it (daemon/log/rotated.h). Renaming is done at once; a
 * worker deletes and compresses old files, which takes long. */
#ifndef MOAT_DAEMON_LOG_ROTATE_H
#define MOAT_DAEMON_LOG_ROTATE_H

#include "core/env/worker.h"
#include "daemon/log/rotated.h"

#include <stddef.h>

struct rotate_job;

struct rotate {
    struct rotated rotated; /* no path: never rotates */
    uint64_t bytes_max;
    uint64_t bytes;          /* size of the file now */
    struct workers *workers; /* NULL: old files are left as they are */
    struct rotate_job *job;  /* in progress */
    bool again;              /* run the job once more when it is done */
};

/* Begin with the size that the file has now. */
void rotate_begin(struct rotate *r, int fd);
/* Would `more` bytes exceed the file's limit? */
bool rotate_is_due(const struct rotate *r, size_t more);
/* Rename the file, and return the descriptor of a new one instead of fd, which is closed. If that
 * fails fd stays in use: a file that is too long is better than a lost line. */
int rotate_now(struct rotate *r, int fd, struct timespec now);

/* Delete and compress old files, in a worker; r must not move meanwhile. Call it also once there
 * are workers: an earlier run may have left files behind. */
void rotate_tidy(struct rotate *r);
/* Stop that: a job in progress ends soon, while the workers are drained. */
void rotate_stop(struct rotate *r);

#endif
