/* sparse_part - leaves the blocks of zeros out of a snapshot's part (transfer.h). The unused ends
 * of the database's pages are several percent of a snapshot. Private to this folder. */
#ifndef MOAT_SERVER_PEER_SPARSE_PART_H
#define MOAT_SERVER_PEER_SPARSE_PART_H

#include "core/base/buf.h"
#include "core/base/rc.h"

/* `out` ends with a TRANSFER_PART message that begins at offset `at`. Replace that message with a
 * TRANSFER_SPARSE message, if that is shorter. */
void sparse_part_pack(struct buf *out, size_t at);
/* Append the TRANSFER_PART message that a TRANSFER_SPARSE message stands for. */
MUST_USE enum rc sparse_part_unpack(struct slice message, struct buf *out);

#endif
