/* tar - files in one stream, as tar reads them (POSIX.1, pax: the ustar interchange format). */
#ifndef MOAT_PKI_ETCDCA_TAR_H
#define MOAT_PKI_ETCDCA_TAR_H

#include "core/base/buf.h"

#define TAR_NAME_MAX 99 /* bytes */

/* Append a file that was changed at a time in seconds since 1970. out may have a key in it:
 * secret_buf_fini. */
void tar_add(struct buf *out, const char *name, unsigned mode, int64_t at_s, struct slice bytes);
void tar_end(struct buf *out);

#endif
