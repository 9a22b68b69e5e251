/* gzip - compresses a file into another (RFC 1952). */
#ifndef MOAT_DAEMON_LOG_GZIP_H
#define MOAT_DAEMON_LOG_GZIP_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#include <stdatomic.h>

/* Compress `from` into `to`, with the same mode; replaces an existing file, and syncs it. Slow (a
 * second for about 50 MB): for a worker. RC_AGAIN: *stop became true. On failure `to` does not
 * exist. */
MUST_USE enum rc gzip_file(const char *from, const char *to, const atomic_bool *stop);

#endif
