/* rotate - log rotation: renames a full log file and starts a new one.
 *
 * The renamed file has a timestamp in its name (daemon/log/rotated.h). The rename happens
 * immediately. Deleting and compressing old files is slow, so a separate thread does it. */
#ifndef MOAT_DAEMON_LOG_ROTATE_H
#define MOAT_DAEMON_LOG_ROTATE_H

#include "daemon/log/rotated.h"

#include <pthread.h>
#include <semaphore.h>
#include <stddef.h>

struct rotate {
    struct rotated rotated; /* if its path is NULL, the log is never rotated */
    uint64_t bytes_max;
    uint64_t bytes; /* current size of the log file */
    bool started;   /* the thread for old files runs */
    pthread_t thread;
    sem_t due; /* posted after each rotation */
    atomic_bool stop;
};

/* Open or create a log file for appending. Returns -1 and sets errno on failure. */
int rotate_open_file(const char *path);
/* Start counting bytes from the current size of the open log file fd. */
void rotate_begin(struct rotate *r, int fd);
/* Returns true if writing `more` bytes would make the log file exceed its size limit. */
bool rotate_is_due(const struct rotate *r, size_t more);
/* Rename the log file, close fd, and return the descriptor of a new log file. If that fails, return
 * fd, still open: an oversized log file is better than lost lines. */
int rotate_now(struct rotate *r, int fd, struct timespec now);

/* Start a thread that deletes and compresses old log files, now and after each rotation. r must not
 * move until rotate_stop. Returns 0 or an errno value. */
int rotate_start(struct rotate *r);
/* Cancel that work, and wait for the thread. Does nothing if the thread does not run. */
void rotate_stop(struct rotate *r);

#endif
