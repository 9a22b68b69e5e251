/* core/base/rd.h, for input of any size. */
#include "lib/slice.h"

NO_WRAP_EXCEPT();

#include "core/base/rd.c"

void prove_bytes(void)
{
    STUBS(slice_skip);
    PLANTED("core/base/rd.c", "r->in.n < n", "r->in.n + 1 < n");
    const struct rd before = {any_slice(), any_bool()};
    struct rd r = before;
    size_t n = ANY(size_t);
    struct slice read = rd_bytes(&r, n);
    CHECK(r.failed == (before.failed || before.in.n < n) && read.n == (r.failed ? 0 : n));
    CHECK(is_slice(read) && is_slice(r.in) && r.in.n == before.in.n - read.n);
    CHECK((rd_done(&r) == RC_OK) == (!r.failed && r.in.n == 0));
    REACH(read.n > UINT32_MAX && r.in.n > 0);
}

#define CHECK_NUMBER(function, size)                                                               \
    ({                                                                                             \
        const struct rd before = {any_slice(), any_bool()};                                        \
        struct rd r = before;                                                                      \
        uint64_t v = function(&r);                                                                 \
        CHECK(r.failed == (before.failed || before.in.n < (size)) && (!r.failed || v == 0));       \
        CHECK(is_slice(r.in) && r.in.n == before.in.n - (r.failed ? 0 : (size)));                  \
        v;                                                                                         \
    })

void prove_numbers(void)
{
    PLANTED("core/base/rd.c", "s.n ? load_u64(s.p) : 0", "load_u64(s.p)");
    CHECK_NUMBER(rd_u8, 1);
    CHECK_NUMBER(rd_u16, 2);
    CHECK_NUMBER(rd_u32, 4);
    CHECK_NUMBER(rd_u32_big, 4);
    CHECK_NUMBER(rd_u64, 8);
    uint64_t last = CHECK_NUMBER(rd_u64_big, 8);
    REACH(last == UINT64_MAX);
}

void prove_varint(void)
{
    STUBS(slice_skip);
    PLANTED("core/base/rd.c", "shift < 70", "shift < 77");
    const struct rd before = {any_slice(), any_bool()};
    struct rd r = before;
    uint64_t v = rd_varint(&r);
    CHECK(is_slice(r.in) && r.in.n <= before.in.n && before.in.n - r.in.n <= VARINT_MAX);
    CHECK(r.failed ? v == 0 : !before.failed && r.in.n < before.in.n);
    REACH(v == UINT64_MAX);
}
