/* core/base/arena.h, for any size and any number of allocations.
 *
 * The invariant is that the `left` bytes at `at` are writable. An allocation takes its bytes from
 * their beginning, so no two allocations overlap. */
#include "lib/slice.h"

NO_WRAP_EXCEPT(arena_init); /* it negates an address to align it */

#define LOOP_arena_alloc_1                                                                         \
    INDUCTION(size >= ARENA_BLOCK_MIN && size <= SIZE_MAX / 2 + 1, HAVOC(size))

/* A list of any length, of which only the first block exists; the others are made on demand. */
static struct arena_block *any_blocks(void);
#define LOOP_arena_fini_1   INDUCTION(true, a->blocks = any_blocks())
#define LOOP_arena_wipe_1   INDUCTION(true, b = any_blocks())
#define LOOP_arena_slices_1 INDUCTION(i <= n, HAVOC(i), __CPROVER_havoc_object(out))

#include "core/base/arena.c"

static struct arena_block *any_blocks(void)
{
    size_t n = any_up_to(OBJECT_MAX);
    struct arena_block *b = (void *)any_bytes(sizeof(*b) + n);
    b->n = n;
    return any_bool() ? b : NULL;
}

static bool is_arena(const struct arena *a)
{
    return can_write(a->at, a->left);
}

static struct arena any_arena(void)
{
    struct slice room = any_slice();
    /* An arena cannot have allocated more than the address space. */
    return (struct arena){(uint8_t *)room.p, room.n, any_blocks(), any_up_to(OBJECT_MAX)};
}

void prove_init(void)
{
    PLANTED("core/base/arena.c", "a->left = n - skip", "a->left = n");
    struct slice first = any_inner_slice();
    struct arena a;
    arena_init(&a, (void *)first.p, first.n);
    CHECK(is_arena(&a) && (uintptr_t)a.at % alignof(max_align_t) == 0 && !a.blocks);
    REACH(a.left > 0 && a.left < first.n);
}

void prove_alloc(void)
{
    PLANTED("core/base/arena.c", "sizeof(*b) + size", "size");
    const struct arena before = any_arena();
    struct arena a = before;
    size_t n = any_up_to(SIZE_MAX / 4);
    uint8_t *p = arena_alloc(&a, n);
    CHECK(p && can_write(p, n) && is_arena(&a) && p + n <= a.at);
    CHECK(__CPROVER_POINTER_OFFSET(a.at) % alignof(max_align_t) == 0);
    if (a.blocks == before.blocks)
        CHECK(p == before.at);
    else
        CHECK(a.blocks->next == before.blocks && can_write(a.blocks->bytes, a.blocks->n));
    REACH(n > UINT32_MAX && a.blocks != before.blocks);
}

void *stub_arena_alloc(struct arena *a, size_t n)
{
    CHECK(n <= SIZE_MAX / 4);
    return any_bytes(n);
}

void prove_copy(void)
{
    STUBS(arena_alloc);
    PLANTED("core/base/arena.c", "arena_zalloc(a, s.n + 1)", "arena_zalloc(a, s.n)");
    struct slice s = any_slice();
    struct slice copy = arena_copy(NULL, s);
    CHECK(copy.p && copy.n == s.n && is_slice(copy));
    CHECK(can_write(arena_string(NULL, s), s.n + 1));
    CHECK(can_write(arena_printf(NULL, "%d", 1), 1));
    REACH(s.n > UINT32_MAX);
}

char *mem_vprintf(const char *fmt, va_list args)
{
    return any_string(OBJECT_MAX);
}

void secret_wipe(void *p, size_t n)
{
    CHECK(can_write(p, n));
}

/* prove_alloc shows that each block has its size, and points to the earlier blocks. */
void prove_fini(void)
{
    PLANTED("core/base/arena.c", "a->blocks = b->next;\n        free(b);",
            "free(b);\n a->blocks = b->next;");
    struct arena a = any_arena();
    arena_wipe(&a);
    arena_fini(&a);
    CHECK(is_arena(&a));
    REACH(!a.blocks);
}

struct slice stub_slice_str(const char *s)
{
    return any_slice(); /* prove_is in slice.c covers the strings */
}

void prove_slices(void)
{
    STUBS(arena_alloc, slice_str);
    PLANTED("core/base/arena.c", "n * sizeof(*out)", "n * sizeof(out)");
    size_t n = any_up_to(OBJECT_MAX);
    const char **strings = mem_alloc(n * sizeof(*strings));
    CHECK(can_write(arena_slices(NULL, strings, n), n * sizeof(struct slice)));
    REACH(n > UINT32_MAX);
}
