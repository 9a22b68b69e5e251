#include "db/lmdb/residency.h"

#include "core/base/mem.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

/* Number of page_group entries. They take 1 MB of memory, and describe 16 GiB of the file. */
#define GROUPS 65536u

struct page_group {
    uint64_t present; /* one bit for each of MAP_GROUP_PAGES pages */
    uint32_t number;
    uint32_t epoch;
};

void residency_fini(struct residency *r)
{
    free(r->groups);
    *r = (struct residency){0};
}

void residency_expire(struct residency *r, uint64_t now_ns)
{
    if (now_ns - r->checked_ns < RESIDENCY_SHORT_NS)
        return;
    struct rusage usage = {0};
    (void)getrusage(RUSAGE_THREAD, &usage);
    if (r->missed || usage.ru_majflt != r->major_faults ||
        now_ns - r->epoch_ns >= RESIDENCY_LONG_NS) {
        r->epoch++;
        r->epoch_ns = now_ns;
        r->missed_before = r->missed;
        r->missed = false;
    }
    r->major_faults = usage.ru_majflt;
    r->checked_ns = now_ns;
}

/* Return true if the page is in memory. A negative result is never cached, because a worker thread
 * is about to read the page. */
static bool has_page(struct residency *r, const struct map *m, uint64_t page, uint64_t last)
{
    uint64_t number = page / MAP_GROUP_PAGES;
    uint64_t bit = (uint64_t)1 << page % MAP_GROUP_PAGES;
    struct page_group *g = &r->groups[number % GROUPS];
    if (g->present & bit && g->number == number && g->epoch == r->epoch)
        return true;
    r->queries++;
    if (g->number != number || g->epoch != r->epoch)
        *g = (struct page_group){.number = (uint32_t)number, .epoch = r->epoch};
    /* Normally, ask the kernel about the whole group of pages and cache the answer. But if a page
     * was recently missing from memory, the cache will expire soon, so ask only about the pages
     * that are needed. */
    bool narrow = r->missed || r->missed_before;
    uint64_t first = narrow ? page : number * MAP_GROUP_PAGES;
    uint64_t end = (number + 1) * MAP_GROUP_PAGES;
    end = narrow && last < end ? last + 1 : end;
    g->present |= map_present(m, first, (unsigned)(end - first)) << first % MAP_GROUP_PAGES;
    r->missed = r->missed || !(g->present & bit);
    return g->present & bit;
}

bool residency_has(struct residency *r, const struct map *m, struct slice s)
{
    if (s.n == 0)
        return true;
    if (!r->groups) {
        r->groups = mem_calloc(GROUPS, sizeof(*r->groups));
        r->page_shift = (unsigned)__builtin_ctzl((unsigned long)sysconf(_SC_PAGESIZE));
    }
    uint64_t at = (uint64_t)(s.p - m->base);
    uint64_t last = (at + s.n - 1) >> r->page_shift;
    for (uint64_t page = at >> r->page_shift; page <= last; page++)
        if (!has_page(r, m, page, last))
            return false;
    return true;
}
