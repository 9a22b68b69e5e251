/* fd - writes to and closes file descriptors. */
#ifndef MOAT_CORE_BASE_FD_H
#define MOAT_CORE_BASE_FD_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

/* Write all bytes to a blocking descriptor. On failure, errno has the reason, and some bytes may
 * have been written. */
MUST_USE enum rc fd_write_all(int fd, struct slice s);
void fd_close_at(const int *fd); /* for AUTO; ignores a negative *fd, and preserves errno */

#endif
