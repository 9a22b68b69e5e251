#include "switch/wal/record.h"

#include "core/base/compare.h"
#include "core/base/crc32c.h"
#include "core/base/rd.h"
#include "wire/field.h"

#define HEAD_BYTES  24u /* a record's data begins within these bytes */
#define LENGTH_MASK (UINT64_MAX >> 8)

/* The highest byte announces the padding. */
static uint64_t length_field(uint64_t message_bytes)
{
    uint64_t padding = -message_bytes % 8;
    return padding ? message_bytes | (0x80 | padding) << 56 : message_bytes;
}

void etcd_record_encode(enum etcd_record_type type, struct slice data, uint32_t *crc,
                        struct buf *out)
{
    size_t start = out->n;
    *crc = crc32c(*crc, data);
    buf_append_u64(out, 0);
    etcd_record_encode_pair(type, *crc, out);
    field_bytes_store(buf_extend(out, field_bytes_len(data)), TAG_BYTES(3), data);
    store_u64(out->p + start, length_field(out->n - start - ETCD_RECORD_LENGTH_BYTES));
    while ((out->n - start) % 8)
        buf_append_u8(out, 0);
}

void etcd_record_encode_pair(uint64_t first, uint64_t second, struct buf *out)
{
    buf_append_u8(out, TAG_VARINT(1));
    buf_append_varint(out, first);
    buf_append_u8(out, TAG_VARINT(2));
    buf_append_varint(out, second);
}

enum rc etcd_record_decode_pair(struct slice data, uint64_t *first, uint64_t *second)
{
    struct scan_field f = {0};
    enum rc rc;
    *first = *second = 0;
    while ((rc = scan_next(&data, &f)) == RC_OK) {
        if (f.tag == TAG_VARINT(1))
            *first = f.value;
        else if (f.tag == TAG_VARINT(2))
            *second = f.value;
    }
    return rc == RC_END ? RC_OK : rc;
}

uint64_t etcd_record_size(uint64_t length)
{
    return ETCD_RECORD_LENGTH_BYTES + ((length & LENGTH_MASK) + 7) / 8 * 8;
}

/* Return true if the fields before the data agree with the length. The data may extend past `in`.
 */
static bool decode_head(struct slice in, struct etcd_record *out)
{
    struct rd r = {.in = in};
    uint64_t length = rd_u64(&r);
    bool valid = rd_u8(&r) == TAG_VARINT(1);
    out->type = rd_u8(&r);
    valid &= rd_u8(&r) == TAG_VARINT(2);
    out->crc = (uint32_t)rd_varint(&r);
    uint64_t data_n = 0;
    if (in.n - r.in.n < ETCD_RECORD_LENGTH_BYTES + (length & LENGTH_MASK)) {
        valid &= rd_u8(&r) == TAG_BYTES(3);
        data_n = rd_varint(&r);
    }
    out->data = slice_of(r.in.p, data_n);
    return valid && !r.failed && data_n <= INT32_MAX &&
           length == length_field(in.n - r.in.n - ETCD_RECORD_LENGTH_BYTES + data_n);
}

enum rc etcd_record_decode(struct slice in, uint32_t crc, struct etcd_record *out)
{
    if (!decode_head(in, out) || in.n < etcd_record_size(load_u64(in.p)))
        return RC_CORRUPT;
    return out->type == ETCD_RECORD_CRC || out->crc == crc32c(crc, out->data) ? RC_OK : RC_CORRUPT;
}

/* etcd's rule: the file ends within the record, or the record's part of some sector is all zero. */
bool etcd_record_is_torn(struct slice in, uint64_t offset)
{
    static const uint8_t zeros[ETCD_RECORD_SECTOR_BYTES];
    struct etcd_record record;
    uint64_t end = etcd_record_size(load_u64(in.p));
    /* A damaged length can reach into the unused space, and must not hide the records before it. */
    if (!decode_head(in, &record))
        end = min_u64(end, HEAD_BYTES);
    if (in.n < end)
        return true;
    for (size_t at = ETCD_RECORD_LENGTH_BYTES; at < end;) {
        size_t n = min_u64(sizeof(zeros) - (offset + at) % sizeof(zeros), in.n - at);
        if (memcmp(in.p + at, zeros, n) == 0)
            return true;
        at += n;
    }
    return false;
}
