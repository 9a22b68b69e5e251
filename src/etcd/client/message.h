/* message - gRPC's length-prefixed messages in a stream of bytes (PROTOCOL-HTTP2). */
#ifndef MOAT_ETCD_CLIENT_MESSAGE_H
#define MOAT_ETCD_CLIENT_MESSAGE_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define MESSAGE_HEAD 5 /* size of the prefix: a compression flag and the length */

void message_frame(struct slice message, struct buf *out);

/* Parse the first message of `in`. Returns RC_OK with *out pointing into `in`, or RC_AGAIN if the
 * message is incomplete. Returns RC_LIMIT, with the length in *announced, if it is longer than max,
 * and RC_UNSUPPORTED if it is compressed. */
MUST_USE enum rc message_first(struct slice in, size_t max, struct slice *out, size_t *announced);

#endif
