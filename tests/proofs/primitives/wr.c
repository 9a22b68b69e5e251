/* core/base/wr.h: fixed-width integers and varints, for all values and buffers of any size. */
#include "lib/buf.h"

NO_WRAP_EXCEPT();

/* lib/buf.h has models with these names. */
#define buf_append_u16     real_append_u16
#define buf_append_u32     real_append_u32
#define buf_append_u64     real_append_u64
#define buf_append_u32_big real_append_u32_big
#define buf_append_u64_big real_append_u64_big
#define buf_append_varint  real_append_varint
#include "core/base/wr.c"

void prove_load_and_store(void)
{
    PLANTED("core/base/wr.h", "store_u32(p, __builtin_bswap32(v))", "store_u64(p, v)");
    uint8_t four[4];
    uint8_t eight[8];
    uint64_t v = ANY(uint64_t);
    store_u32(four, (uint32_t)v);
    store_u64(eight, v);
    CHECK(load_u32(four) == (uint32_t)v && load_u64(eight) == v);
    store_u32_big(four, (uint32_t)v);
    store_u64_big(eight, v);
    CHECK(four[3] == (uint8_t)v && load_u64_big(eight) == v);
    REACH(v == UINT64_MAX);
}

#define CHECK_APPEND(function, type)                                                               \
    ({                                                                                             \
        struct buf b = any_buf();                                                                  \
        size_t before = b.n;                                                                       \
        function(&b, ANY(type));                                                                   \
        CHECK(is_buf(&b) && b.n == before + sizeof(type));                                         \
        b.n;                                                                                       \
    })

/* primitives/buf.c shows that the real result has this many bytes. */
uint8_t *stub_buf_extend(struct buf *b, size_t n)
{
    buf_append_anything(b, n);
    return any_bytes(n);
}

void prove_append_numbers(void)
{
    STUBS(buf_extend);
    PLANTED("core/base/wr.c", "buf_extend(b, 8)", "buf_extend(b, 4)");
    CHECK_APPEND(buf_append_u16, uint16_t);
    CHECK_APPEND(buf_append_u32, uint32_t);
    CHECK_APPEND(buf_append_u32_big, uint32_t);
    CHECK_APPEND(buf_append_u64, uint64_t);
    size_t n = CHECK_APPEND(buf_append_u64_big, uint64_t);
    REACH(n > UINT32_MAX);
}

void prove_store_varint(void)
{
    PLANTED("core/base/wr.h", "(70 - __builtin", "(69 - __builtin");
    uint64_t v = ANY(uint64_t);
    size_t n = varint_len(v);
    CHECK(n >= 1 && n <= VARINT_MAX);
    uint8_t *exact = any_bytes(n);
    CHECK(store_varint(exact, v) == exact + n);
    REACH(n == VARINT_MAX);
}

uint8_t *stub_store_varint(uint8_t *p, uint64_t v)
{
    CHECK(can_write(p, varint_len(v)));
    return p + varint_len(v);
}

void prove_append_varint(void)
{
    STUBS(store_varint);
    PLANTED("core/base/wr.c", "buf_reserve(b, VARINT_MAX)", "buf_reserve(b, 9)");
    struct buf b = any_buf();
    size_t before = b.n;
    uint64_t v = ANY(uint64_t);
    buf_append_varint(&b, v);
    CHECK(is_buf(&b) && b.n == before + varint_len(v));
    REACH(v == UINT64_MAX);
}

void stub_real_append_varint(struct buf *b, uint64_t v)
{
    buf_append_anything(b, any_up_to(VARINT_MAX));
}

void prove_append_sized(void)
{
    STUBS(real_append_varint);
    PLANTED("core/base/wr.c", "buf_append_slice(b, s)", "buf_append(b, s.p, s.n + 1)");
    struct buf b = any_buf();
    struct slice s = any_slice();
    buf_append_sized(&b, s);
    CHECK(is_buf(&b));
    REACH(s.n > UINT32_MAX);
}
