/* gzip - in-memory compression and decompression (RFC 1952), for compressed gRPC requests and
 * compressed HTTP responses. */
#ifndef MOAT_ETCD_RPC_GZIP_H
#define MOAT_ETCD_RPC_GZIP_H

#include "core/base/buf.h"
#include "core/base/rc.h"

/* Decompress in and append the result to out. Returns RC_LIMIT, before decompressing anything, if
 * the size in the gzip trailer exceeds max. Returns RC_MALFORMED for invalid input, including a
 * wrong size in the trailer. */
MUST_USE enum rc gzip_unpack(struct slice in, size_t max, struct buf *out);
void gzip_pack(struct slice in, struct buf *out);
/* Return true if an Accept-Encoding value (RFC 9110 12.5.3) lists gzip with a weight other than
 * 0. */
bool gzip_is_accepted(struct slice accept_encoding);

#endif
