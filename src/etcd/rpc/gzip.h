/* gzip - compresses and unpacks in memory (RFC 1952), as gRPC's clients may send messages and
 * HTTP's may take answers.
 */
#ifndef MOAT_ETCD_RPC_GZIP_H
#define MOAT_ETCD_RPC_GZIP_H

#include "core/base/buf.h"
#include "core/base/rc.h"

/* Append the unpacked content. gzip stores its size at the end, so RC_LIMIT is given before
 * anything is unpacked if that is more than max. RC_MALFORMED, also when the stored size is
 * wrong. */
MUST_USE enum rc gzip_unpack(struct slice in, size_t max, struct buf *out);
void gzip_pack(struct slice in, struct buf *out);
/* Does an Accept-Encoding (RFC 9110 12.5.3) name gzip, and not to refuse it? */
bool gzip_is_accepted(struct slice accept_encoding);

#endif
