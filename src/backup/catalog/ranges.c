/* ranges - computes which revisions a timeline can restore, without reading any object.
 *
 * A base restores the revisions from its compaction revision up to its own, and on through the
 * logs until the first revision that no log has. */
#include "backup/catalog/inner.h"

#include "core/base/mem.h"

#include <stdlib.h>

/* Extend `reach` with the logs from *next on, and leave *next at the first log after the gap. */
static int64_t follow_logs(const struct backup_entries *logs, size_t *next, int64_t reach)
{
    for (; *next < logs->n && logs->v[*next].first <= reach + 1; ++*next)
        if (logs->v[*next].state != BACKUP_REJECTED && logs->v[*next].last > reach)
            reach = logs->v[*next].last;
    return reach;
}

int64_t backup_logs_reach(const struct backup_timeline *t, int64_t revision)
{
    size_t next = 0;
    return follow_logs(&t->objects[BACKUP_LOG], &next, revision);
}

static int compare_ranges(const void *x, const void *y)
{
    const struct backup_range *a = x;
    const struct backup_range *b = y;
    return (a->first > b->first) - (a->first < b->first);
}

static size_t merge(struct backup_range *v, size_t n)
{
    size_t merged = 0;
    qsort(v, n, sizeof(*v), compare_ranges);
    for (size_t i = 0; i < n; i++) {
        if (merged == 0 || v[i].first > v[merged - 1].last + 1) {
            v[merged++] = v[i];
            continue;
        }
        struct backup_range *into = &v[merged - 1];
        into->last = v[i].last > into->last ? v[i].last : into->last;
        into->first_ms = v[i].first_ms < into->first_ms ? v[i].first_ms : into->first_ms;
    }
    return merged;
}

struct backup_range *backup_ranges_compute(const struct backup_timeline *t, size_t *n)
{
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    struct backup_range *v = mem_calloc(bases->n + 1, sizeof(*v));
    size_t next = 0;
    size_t found = 0;
    int64_t reach = 0;
    /* The bases ascend, so one pass over the logs serves them all. */
    for (size_t i = 0; i < bases->n; i++) {
        const struct backup_entry *base = &bases->v[i];
        if (base->state == BACKUP_LISTED || base->state == BACKUP_REJECTED)
            continue;
        reach =
            follow_logs(&t->objects[BACKUP_LOG], &next, base->last > reach ? base->last : reach);
        if (base->first <= reach)
            v[found++] = (struct backup_range){base->first, reach, base->time_ms, 0};
    }
    *n = merge(v, found);
    return v;
}

bool backup_ranges_contain(const struct backup_range *v, size_t n, int64_t revision)
{
    for (size_t i = 0; i < n; i++)
        if (v[i].first <= revision && revision <= v[i].last)
            return true;
    return false;
}
