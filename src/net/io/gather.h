/* gather - collects a connection's output for one vectored send. The output is a buffer interleaved
 * with pieces of shared buffers (blobs), which are sent without copying. */
#ifndef MOAT_NET_IO_GATHER_H
#define MOAT_NET_IO_GATHER_H

#include "core/base/blob.h"
#include "core/base/buf.h"

#include <sys/types.h>

#define GATHER_MAX 32u /* maximum uncopied blob pieces per send; further pieces are copied */

struct gather {
    struct buf own;
    struct gather_piece {
        size_t at; /* the offset in `own` at which this piece is inserted */
        struct blob *blob;
        struct slice bytes;
    } pieces[GATHER_MAX];
    size_t piece_n;
    size_t piece_bytes;
};

/* Append bytes that are in a blob. Takes ownership of one reference to the blob. */
void gather_share(struct gather *g, struct blob *blob, struct slice bytes);
size_t gather_len(const struct gather *g);
ssize_t gather_send(const struct gather *g, int fd); /* returns what send(2) returns */
/* Append all but the first n bytes to rest. */
void gather_rest(const struct gather *g, size_t n, struct buf *rest);
void gather_clear(struct gather *g); /* keeps the buffer's memory for reuse */

#endif
