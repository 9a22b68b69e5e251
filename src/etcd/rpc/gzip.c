#include "etcd/rpc/gzip.h"

#include "core/base/must.h"
#include "core/base/wr.h"

#define ZLIB_CONST /* makes zlib declare its input pointers const */
#include <zlib.h>

#define GZIP       16 /* added to zlib's windowBits to select the gzip format */
#define LENGTH_LEN 4u /* size of the trailing ISIZE field (RFC 1952 2.3.1) */
#define MEMORY     8  /* zlib's default memLevel */

static z_stream stream_of(struct slice in)
{
    return (z_stream){.next_in = in.p, .avail_in = (unsigned)in.n};
}

enum rc gzip_unpack(struct slice in, size_t max, struct buf *out)
{
    if (in.n < LENGTH_LEN || in.n > UINT32_MAX)
        return RC_MALFORMED;
    size_t n = load_u32(in.p + in.n - LENGTH_LEN);
    if (n > max)
        return RC_LIMIT;
    z_stream z = stream_of(in);
    must(inflateInit2(&z, GZIP + MAX_WBITS) == Z_OK);
    z.next_out = buf_extend(out, n + 1); /* zlib needs a buffer even if the output is empty */
    z.avail_out = (unsigned)n + 1;
    bool whole = inflate(&z, Z_FINISH) == Z_STREAM_END && z.total_out == n && z.avail_in == 0;
    (void)inflateEnd(&z);
    out->n--;
    return whole ? RC_OK : RC_MALFORMED;
}

void gzip_pack(struct slice in, struct buf *out)
{
    z_stream z = stream_of(in);
    must(in.n <= UINT32_MAX / 2);
    must(deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, GZIP + MAX_WBITS, MEMORY, Z_DEFAULT_STRATEGY) ==
         Z_OK);
    size_t room = deflateBound(&z, in.n);
    z.next_out = buf_extend(out, room);
    z.avail_out = (unsigned)room;
    must(deflate(&z, Z_FINISH) == Z_STREAM_END);
    out->n -= z.avail_out;
    (void)deflateEnd(&z);
}

/* Return true for a q-value of zero ("0", "0.", "0.000"), which means "not acceptable". */
static bool is_zero(struct slice q)
{
    bool zero = q.n > 0;
    for (size_t i = 0; i < q.n; i++)
        zero = zero && (q.p[i] == '0' || q.p[i] == '.');
    return zero;
}

static struct slice without_spaces(struct slice s, uint8_t *to, size_t max)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n && n < max; i++)
        if (s.p[i] != ' ' && s.p[i] != '\t')
            to[n++] = s.p[i];
    return slice_of(to, n);
}

bool gzip_is_accepted(struct slice accept_encoding)
{
    struct slice gzip = SLICE_LIT("gzip");
    struct slice weight = SLICE_LIT(";q=");
    while (accept_encoding.n > 0) {
        uint8_t bytes[16];
        struct slice item =
            without_spaces(slice_take_until(&accept_encoding, ','), bytes, sizeof(bytes));
        if (!slice_has_prefix_fold(item, gzip))
            continue;
        item = slice_skip(item, gzip.n);
        if (item.n == 0)
            return true;
        if (slice_has_prefix_fold(item, weight))
            return !is_zero(slice_skip(item, weight.n));
    }
    return false;
}
