/* core/base/buf.h and the buffers of secret.h, for buffers and arguments of any size.
 *
 * Each function starts from any valid buffer, and must leave a valid one. The allocator is assumed
 * to return a block of the requested size; the cache of core/base/recycle.c is not covered. */
#include "lib/buf_real.h"

#include "core/base/secret.c"

NO_WRAP_EXCEPT(append_large); /* the distance between two addresses */

void prove_reserve(void)
{
    PLANTED("core/base/buf.c", "cap < b->n + more", "cap < more");
    const struct buf before = any_buf();
    struct buf b = before;
    size_t more = any_up_to(SIZE_MAX / 2 - b.n);
    buf_reserve(&b, more);
    CHECK(is_buf(&b) && b.n == before.n && b.cap >= b.n + more);
    CHECK(before.cap - before.n < more || (b.p == before.p && b.cap == before.cap));
    REACH(b.cap > before.cap && before.n > UINT32_MAX);
}

void prove_extend(void)
{
    STUBS(grow);
    PLANTED("core/base/buf.c", "n ? n : 1", "n");
    struct buf b = any_buf();
    size_t before = b.n;
    size_t n = any_up_to(SIZE_MAX / 4);
    uint8_t *added = buf_extend(&b, n);
    CHECK(is_buf(&b) && b.n == before + n && b.p && added == b.p + before);
    REACH(n > UINT32_MAX);
}

void prove_append(void)
{
    STUBS(grow, append_large);
    PLANTED("core/base/buf.c", "memcpy(buf_extend(b, n), p, n)", "memcpy(buf_extend(b, 1), p, n)");
    struct buf b = any_buf();
    struct slice s = any_slice();
    size_t before = b.n;
    buf_append_slice(&b, s);
    CHECK(is_buf(&b) && b.n == before + s.n && is_slice(buf_slice(&b)));
    REACH(s.n > 0 && before > 0);
}

void stub_append_large(struct buf *b, const uint8_t *from, size_t n)
{
    CHECK(n > 0 && can_read(from, n));
    (void)buf_extend(b, n);
}

/* prove_extend shows that the real result has this many bytes. */
uint8_t *stub_buf_extend(struct buf *b, size_t n)
{
    return any_bytes(n);
}

void prove_append_large(void)
{
    STUBS(buf_extend);
    PLANTED("core/base/buf.c", "n - at < piece ? n - at : piece", "piece");
    struct slice s = any_slice();
    ASSUME(s.n > 0);
    append_large(NULL, s.p, s.n);
    REACH(s.n > UINT32_MAX);
}

void prove_append_u8(void)
{
    STUBS(grow);
    PLANTED("core/base/buf.c", "b->cap - b->n < more", "b->cap < more");
    struct buf b = any_buf();
    size_t before = b.n;
    buf_append_u8(&b, ANY(uint8_t));
    CHECK(is_buf(&b) && b.n == before + 1);
    REACH(before > UINT32_MAX);
}

void prove_printf(void)
{
    STUBS(grow);
    PLANTED("core/base/buf.c", "buf_reserve(b, (size_t)n + 1)", "buf_reserve(b, (size_t)n)");
    struct buf b = any_buf();
    size_t before = b.n;
    buf_printf(&b, "%d", ANY(int));
    CHECK(is_buf(&b) && b.n >= before && b.n < b.cap);
    REACH(b.n > before);
}

void prove_consume(void)
{
    PLANTED("core/base/buf.c", "b->p + n, b->n - n)", "b->p + n, b->n)");
    struct buf b = any_buf();
    size_t before = b.n;
    size_t n = any_up_to(b.n);
    buf_consume(&b, n);
    CHECK(is_buf(&b) && b.n == before - n);
    REACH(n > 0 && b.n > 0);
    buf_clear(&b);
    buf_fini(&b);
    CHECK(is_buf(&b));
}

void prove_secret(void)
{
    STUBS(grow, append_large);
    PLANTED("core/base/secret.c", "secret_wipe(b->p, b->cap)", "secret_wipe(b->p, b->cap + 1)");
    struct buf b = any_buf();
    size_t before = b.n;
    size_t more = any_up_to(SIZE_MAX / 2 - b.n);
    secret_buf_reserve(&b, more);
    CHECK(is_buf(&b) && b.n == before && b.cap >= b.n + more);
    REACH(before > 0 && more > 0);
}
