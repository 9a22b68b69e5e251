/* rotated - the rotated log files: which are kept, and whether compressed.
 *
 * Names are those of etcd's logger (lumberjack): moat-2026-01-31T23-59-59.123.log, with .gz when
 * compressed. The number and the age of the files are limited. After a crash a file may exist
 * together with its compressed form: the two count as one. */
#ifndef MOAT_DAEMON_LOG_ROTATED_H
#define MOAT_DAEMON_LOG_ROTATED_H

#include "core/base/cc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#define ROTATED_NAME_MAX 4096 /* bytes of a path */

struct rotated {
    const char *path;     /* of the log; borrowed */
    uint32_t days_max;    /* older files are deleted; 0: none is */
    uint32_t backups_max; /* more files are deleted; 0: none is */
    bool local_time;
    bool compress;
};

/* The name for a file that is rotated at that time. */
void rotated_name(const struct rotated *b, struct timespec now, char out[ROTATED_NAME_MAX]);

/* Delete excess and old files, and compress the others if wanted. May take seconds; runs on any
 * thread, and ends soon after *stop is true. Files for which this fails are left as they are. */
void rotated_tidy(const struct rotated *b, struct timespec now, const atomic_bool *stop);

#endif
