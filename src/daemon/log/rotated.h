/* rotated - names, deletes and compresses rotated log files.
 *
 * The file names are those of etcd's log library (lumberjack): moat-2026-01-31T23-59-59.123.log,
 * with .gz appended after compression. After a crash, a file may exist both compressed and
 * uncompressed; the two copies count as one file. */
#ifndef MOAT_DAEMON_LOG_ROTATED_H
#define MOAT_DAEMON_LOG_ROTATED_H

#include "core/base/cc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#define ROTATED_NAME_MAX 4096 /* maximum length of a path, in bytes */

struct rotated {
    const char *path;     /* path of the current log file; borrowed */
    uint32_t days_max;    /* delete rotated files older than this many days; 0: no limit */
    uint32_t backups_max; /* keep at most this many rotated files; 0: no limit */
    bool local_time;      /* file names use local time instead of UTC */
    bool compress;
};

/* Write the name that the log file gets if it is rotated at the time `now`. */
void rotated_name(const struct rotated *b, struct timespec now, char out[ROTATED_NAME_MAX]);

/* Delete the rotated files that exceed the age or count limit, and compress the rest if that is
 * enabled. A file that cannot be deleted or compressed is skipped. The call may take seconds, can
 * run on any thread, and returns soon after *stop becomes true. */
void rotated_tidy(const struct rotated *b, struct timespec now, const atomic_bool *stop);

#endif
