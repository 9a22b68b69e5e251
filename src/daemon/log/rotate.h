/* rotate - log rotation: renames a full log file and starts a new one.
 *
 * The renamed file has a timestamp in its name (daemon/log/rotated.h). The rename happens
 * immediately. Deleting and compressing old files is slow, so a worker thread does it. */
#ifndef MOAT_DAEMON_LOG_ROTATE_H
#define MOAT_DAEMON_LOG_ROTATE_H

#include "core/env/worker.h"
#include "daemon/log/rotated.h"

#include <stddef.h>

struct rotate_job;

struct rotate {
    struct rotated rotated; /* if its path is NULL, the log is never rotated */
    uint64_t bytes_max;
    uint64_t bytes;          /* current size of the log file */
    struct workers *workers; /* if NULL, old files are neither deleted nor compressed */
    struct rotate_job *job;  /* the running cleanup job, or NULL */
    bool again;              /* start another cleanup job when the running one finishes */
};

/* Start counting bytes from the current size of the open log file fd. */
void rotate_begin(struct rotate *r, int fd);
/* Returns true if writing `more` bytes would make the log file exceed its size limit. */
bool rotate_is_due(const struct rotate *r, size_t more);
/* Rename the log file, close fd, and return the descriptor of a new log file. If that fails, return
 * fd, still open: an oversized log file is better than lost lines. */
int rotate_now(struct rotate *r, int fd, struct timespec now);

/* Delete and compress old log files on a worker thread; r must not move until the job finishes.
 * Call this at startup too, because an earlier run may have left files behind. */
void rotate_tidy(struct rotate *r);
/* Cancel the cleanup of old log files. A running job ends soon, when the workers are drained. */
void rotate_stop(struct rotate *r);

#endif
