/* record - the framing of the records in etcd's WAL.
 *
 * A record is an 8-byte length, a protobuf message with a type, a checksum and data, and padding to
 * a multiple of 8 bytes. The checksum is a CRC32C over the data of all records so far. */
#ifndef MOAT_SWITCH_WAL_RECORD_H
#define MOAT_SWITCH_WAL_RECORD_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define ETCD_RECORD_LENGTH_BYTES 8u
#define ETCD_RECORD_SECTOR_BYTES 512u

enum etcd_record_type {
    ETCD_RECORD_METADATA = 1,
    ETCD_RECORD_ENTRY,
    ETCD_RECORD_STATE,
    ETCD_RECORD_CRC, /* begins a segment, with the checksum at the end of the previous one */
    ETCD_RECORD_SNAPSHOT
};

struct etcd_record {
    uint8_t type;
    uint32_t crc;
    struct slice data;
};

/* Append a record that follows one with the checksum *crc, and update *crc. */
void etcd_record_encode(enum etcd_record_type type, struct slice data, uint32_t *crc,
                        struct buf *out);
/* Append the protobuf fields 1 and 2, with which metadata and snapshot records begin. */
void etcd_record_encode_pair(uint64_t first, uint64_t second, struct buf *out);
MUST_USE enum rc etcd_record_decode_pair(struct slice data, uint64_t *first, uint64_t *second);

/* Return the size of a whole record, given its first 8 bytes. */
uint64_t etcd_record_size(uint64_t length);
/* Decode and verify a record that follows one with the checksum crc. A CRC record is not verified.
 * Returns RC_CORRUPT if the record is incomplete or damaged. */
MUST_USE enum rc etcd_record_decode(struct slice in, uint32_t crc, struct etcd_record *out);
/* Return true if an interrupted write explains why the record at this file offset is invalid.
 * `in` holds at least the record's length. */
bool etcd_record_is_torn(struct slice in, uint64_t offset);

#endif
