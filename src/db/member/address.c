#include "db/member/address.h"

#include "core/base/buf.h"
#include "core/base/compare.h"
#include "core/base/mem.h"

#include <stdlib.h>

char *address_join(const struct slice *urls, size_t n)
{
    struct buf out = {0};
    struct slice *sorted = mem_calloc(n, sizeof(*sorted));
    for (size_t i = 0; i < n; i++)
        sorted[i] = urls[i];
    qsort(sorted, n, sizeof(*sorted), compare_slices);
    for (size_t i = 0; i < n; i++)
        buf_printf(&out, "%s%.*s", i ? "," : "", (int)sorted[i].n, (const char *)sorted[i].p);
    buf_append_u8(&out, 0);
    free(sorted);
    return (char *)out.p;
}

struct slice *address_split(const char *address, struct arena *arena, size_t *n)
{
    *n = 1;
    for (const char *p = address; *p; p++)
        *n += *p == ',';
    struct slice *urls = arena_alloc(arena, *n * sizeof(*urls));
    for (size_t i = 0; i < *n; i++) {
        size_t length = strcspn(address, ",");
        urls[i] = (struct slice){(const uint8_t *)address, length};
        address += length + 1;
    }
    return urls;
}
