/* Compressed gRPC messages and the header Accept-Encoding, for all inputs. zlib is assumed to stay
 * within the buffers that it is given. */
#include "lib/buf.h"

STUBS(slice_skip, slice_eq_fold);

#define LOOP_is_zero_1 INDUCTION(i <= q.n, HAVOC(i), zero = any_bool())
#define LOOP_without_spaces_1                                                                      \
    INDUCTION(i <= s.n && n <= max, HAVOC(i), HAVOC(n), overwrite(to, max))
#define LOOP_gzip_is_accepted_1 INDUCTION(true, havoc_slice(&accept_encoding))

#include "etcd/rpc/gzip.c"

/* This fails only if memory runs out, which ends moat. */
int inflateInit2_(z_stream *z, int window_bits, const char *version, int size)
{
    return Z_OK;
}

int inflate(z_stream *z, int flush)
{
    CHECK(can_read(z->next_in, z->avail_in));
    overwrite(z->next_out, z->avail_out);
    HAVOC(*z);
    return ANY(int);
}

int inflateEnd(z_stream *z)
{
    return ANY(int);
}

void prove_unpack(void)
{
    PLANTED("etcd/rpc/gzip.c", "buf_extend(out, n + 1)", "buf_extend(out, n)");
    struct buf out = {0}; /* as in the only caller, request.c */
    size_t max = ANY(size_t);
    enum rc rc = gzip_unpack(any_slice(), max, &out);
    CHECK(is_buf(&out) && out.n <= max);
    REACH(rc == RC_OK && out.n > 0);
}

void prove_accept_encoding(void)
{
    PLANTED("etcd/rpc/gzip.c", "n < max;", "n <= max;");
    bool accepted = gzip_is_accepted(any_slice());
    REACH(accepted);
}
