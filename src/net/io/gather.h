/* gather - what one emit gives: bytes appended to a buffer, and between them those of blobs, which
 * are sent from where they are. */
#ifndef MOAT_NET_IO_GATHER_H
#define MOAT_NET_IO_GATHER_H

#include "core/base/blob.h"
#include "core/base/buf.h"

#include <sys/types.h>

#define GATHER_MAX 32u /* pieces of blobs; further ones are copied */

struct gather {
    struct buf own;
    struct gather_piece {
        size_t at; /* behind so many of own's bytes */
        struct blob *blob;
        struct slice bytes;
    } pieces[GATHER_MAX];
    size_t piece_n;
    size_t piece_bytes;
};

/* These bytes of the blob come next; takes over one owner's share of it. */
void gather_share(struct gather *g, struct blob *blob, struct slice bytes);
size_t gather_len(const struct gather *g);
ssize_t gather_send(const struct gather *g, int fd); /* as send(2) */
/* Append all but the first n bytes to rest. */
void gather_rest(const struct gather *g, size_t n, struct buf *rest);
void gather_clear(struct gather *g); /* own keeps its memory */

#endif
