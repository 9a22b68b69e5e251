/* transfer - the protocol for sending a snapshot to a member that cannot catch up from the log
 * (docs/internals/formats/peer.md). Private to this folder.
 *
 * The lagging member (snapshot_recv.h) requests the snapshot. The leader (snapshot_send.h) sends an
 * image of its database in parts, on a dedicated connection, so that Raft messages never wait
 * behind it. The leader opens that connection, so it proves its identity in the same way as when it
 * sends entries.
 *
 * A transfer that has begun continues from the same member, whoever leads. The lagging member
 * therefore asks all other members to keep the log entries that follow the snapshot. */
#ifndef MOAT_SERVER_PEER_TRANSFER_H
#define MOAT_SERVER_PEER_TRANSFER_H

#include <stddef.h>
#include <stdint.h>

#define TRANSFER_PART_BYTES (32u << 10)
/* Maximum bytes sent but not yet known to be on the receiver's disk. */
#define TRANSFER_WINDOW_BYTES (8u << 20)
#define TRANSFER_BYTES_MAX    (1ull << 40)
/* The first peer protocol version that has TRANSFER_KEEP and TRANSFER_SPARSE. */
#define TRANSFER_KEEP_PROTOCOL 4u

/* Offset of the checksummed data in a TRANSFER_PART message, after the message type and the
 * checksum. */
#define TRANSFER_CHECKED_AT 5u

enum transfer_kind {
    TRANSFER_ASK = 96,
    TRANSFER_IMAGE,
    TRANSFER_HAVE,
    TRANSFER_PART,
    TRANSFER_ENOUGH,
    TRANSFER_KEEP,
    TRANSFER_SPARSE /* sparse_part.h */
};

/* The progress of a snapshot transfer. */
struct transfer_position {
    uint64_t at;
    uint32_t crc; /* checksum of the snapshot's chunks before offset `at` */
};

static inline size_t transfer_part_bytes(uint64_t size, uint64_t at)
{
    return size - at < TRANSFER_PART_BYTES ? (size_t)(size - at) : TRANSFER_PART_BYTES;
}

#endif
