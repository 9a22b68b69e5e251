/* volume - checks that there is enough disk space for a new database and WAL.
 *
 * The check runs only at a first start, and before a repair or a takeover. Once the server has
 * data, it can recover from a full disk. */
#ifndef MOAT_SERVER_DATADIR_VOLUME_H
#define MOAT_SERVER_DATADIR_VOLUME_H

#include "core/base/err.h"

#include <stdint.h>

/* Check the free space at the paths db and log, which may be on the same volume or on different
 * ones. Returns RC_NO_SPACE with a message that gives the path, the space needed and the space
 * available. request_bytes is --max-request-bytes, or 0 for the default. */
MUST_USE enum rc volume_check(const char *db, const char *log, uint64_t request_bytes,
                              struct err *err);
/* Likewise for a database with `bytes` of data, in the existing directory dir. */
MUST_USE enum rc volume_check_database(const char *dir, uint64_t bytes, struct err *err);
/* Likewise for a new WAL. The message omits the free space, so it is the same for each attempt. */
MUST_USE enum rc volume_check_log(const char *dir, struct err *err);

#endif
