/* fd - complete writes to a file descriptor. */
#ifndef MOAT_CORE_BASE_FD_H
#define MOAT_CORE_BASE_FD_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

/* Write all bytes to a blocking descriptor. After a failure a part may be written, and errno has
 * the reason. */
MUST_USE enum rc fd_write_all(int fd, struct slice s);

#endif
