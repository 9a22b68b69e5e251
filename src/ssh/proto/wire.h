/* wire - reads and writes SSH strings, integers and addresses (RFC 4251 5). */
#ifndef MOAT_SSH_PROTO_WIRE_H
#define MOAT_SSH_PROTO_WIRE_H

#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/text/address.h"

static inline struct slice ssh_rd_string(struct rd *r)
{
    uint32_t n = rd_u32_big(r);
    return rd_bytes(r, n);
}

static inline void ssh_wr_string(struct buf *out, struct slice s)
{
    buf_append_u32_big(out, (uint32_t)s.n);
    buf_append_slice(out, s);
}

/* Read a socket path, or a host and port. An invalid address marks the reader as failed. */
static inline struct address ssh_rd_address(struct rd *r, bool is_path)
{
    struct address addr = {0};
    struct slice name = ssh_rd_string(r);
    if (!address_set(name, is_path ? 0 : rd_u32_big(r), is_path, &addr))
        r->failed = true;
    return addr;
}

static inline void ssh_wr_address(struct buf *out, const struct address *addr)
{
    ssh_wr_string(out, slice_str(addr->name));
    if (!addr->is_path)
        buf_append_u32_big(out, addr->port);
}

/* Append a positive integer as an mpint. `number` is big-endian without leading zeros. */
static inline void ssh_wr_number(struct buf *out, struct slice number)
{
    bool sign = number.n > 0 && number.p[0] & 0x80; /* a set top bit would mean negative */
    buf_append_u32_big(out, (uint32_t)(number.n + sign));
    if (sign)
        buf_append_u8(out, 0);
    buf_append_slice(out, number);
}

#endif
