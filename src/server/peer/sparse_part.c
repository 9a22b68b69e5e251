#include "server/peer/sparse_part.h"

#include "core/base/rd.h"
#include "core/base/wr.h"
#include "server/peer/transfer.h"

#define HEADER_BYTES (TRANSFER_CHECKED_AT + sizeof(uint64_t))
#define BLOCKS       128u
#define BLOCK_BYTES  (TRANSFER_PART_BYTES / BLOCKS)
#define MASK_BYTES   (BLOCKS / 8)

static const uint8_t zeros[BLOCK_BYTES];

void sparse_part_pack(struct buf *out, size_t at)
{
    uint8_t mask[MASK_BYTES] = {0};
    size_t kept = 0;
    if (out->n - at != HEADER_BYTES + TRANSFER_PART_BYTES)
        return;
    uint8_t *data = out->p + at + HEADER_BYTES;
    for (size_t i = 0; i < BLOCKS; i++) {
        if (memcmp(data + i * BLOCK_BYTES, zeros, BLOCK_BYTES) == 0)
            continue;
        mask[i / 8] |= (uint8_t)(1u << i % 8);
        if (kept < i)
            memcpy(data + kept * BLOCK_BYTES, data + i * BLOCK_BYTES, BLOCK_BYTES);
        kept++;
    }
    if (kept == BLOCKS)
        return;
    out->p[at] = TRANSFER_SPARSE;
    out->n -= (BLOCKS - kept) * BLOCK_BYTES;
    buf_append(out, mask, sizeof(mask));
}

enum rc sparse_part_unpack(struct slice message, struct buf *out)
{
    if (message.n < HEADER_BYTES + MASK_BYTES)
        return RC_MALFORMED;
    const uint8_t *mask = message.p + message.n - MASK_BYTES;
    struct rd r = {.in = slice_skip(slice_of(message.p, message.n - MASK_BYTES), HEADER_BYTES)};
    buf_append_u8(out, TRANSFER_PART);
    buf_append(out, message.p + 1, HEADER_BYTES - 1);
    for (size_t i = 0; i < BLOCKS; i++)
        buf_append_slice(out, mask[i / 8] >> i % 8 & 1 ? rd_bytes(&r, BLOCK_BYTES)
                                                       : slice_of(zeros, BLOCK_BYTES));
    return rd_done(&r);
}
