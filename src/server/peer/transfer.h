/* transfer - what both ends know of a whole state on its way to a member for which the log is too
 * short: docs/internals/formats/peer.md.
 *
 * That member (fetch.h) asks for it. The leader (source.h) sends an image of its database, part
 * after part, on a connection for this alone, so that consensus never waits behind it. It is the
 * leader that connects: so it proves who it is as it does for entries. Private to this folder. */
#ifndef MOAT_SERVER_PEER_TRANSFER_H
#define MOAT_SERVER_PEER_TRANSFER_H

#include <stddef.h>
#include <stdint.h>

#define TRANSFER_PART_BYTES   (32u << 10)
#define TRANSFER_WINDOW_BYTES (8u << 20) /* sent, and not known to be on the other's disk */
#define TRANSFER_BYTES_MAX    (1ull << 40)

#define TRANSFER_CHECKED_AT 5u /* in a part: what follows its kind and its checksum */

enum transfer_kind {
    TRANSFER_ASK = 96,
    TRANSFER_IMAGE,
    TRANSFER_HAVE,
    TRANSFER_PART,
    TRANSFER_ENOUGH
};

/* How far it has come. */
struct transfer_position {
    uint64_t at;
    uint32_t crc; /* of all parts before */
};

static inline size_t transfer_part_bytes(uint64_t size, uint64_t at)
{
    return size - at < TRANSFER_PART_BYTES ? (size_t)(size - at) : TRANSFER_PART_BYTES;
}

#endif
