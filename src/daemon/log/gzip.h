/* gzip - compresses a file in the gzip format (RFC 1952). */
#ifndef MOAT_DAEMON_LOG_GZIP_H
#define MOAT_DAEMON_LOG_GZIP_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#include <stdatomic.h>

/* Compress the file `from` into the file `to`, which gets the same permissions, replaces any
 * existing file and is synced to disk. This takes about a second for 50 MB, so call it on a worker
 * thread. Returns RC_AGAIN if *stop became true. After a failure, `to` does not exist. */
MUST_USE enum rc gzip_file(const char *from, const char *to, const atomic_bool *stop);

#endif
