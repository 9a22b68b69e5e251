/* tar - writes a tar archive (the ustar format of POSIX.1). */
#ifndef MOAT_PKI_ETCDCA_TAR_H
#define MOAT_PKI_ETCDCA_TAR_H

#include "core/base/buf.h"

#define TAR_NAME_MAX 99 /* maximum bytes in a file name */

/* Append a file to the archive. at_s is its modification time in seconds since 1970. If the archive
 * contains a private key, free out with secret_buf_fini. */
void tar_add(struct buf *out, const char *name, unsigned mode, int64_t at_s, struct slice bytes);
void tar_end(struct buf *out);

#endif
