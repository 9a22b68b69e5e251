#include "db/wal/offset_index.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

void offset_index_fini(struct offset_index *m)
{
    free(m->v);
    *m = (struct offset_index){0};
}

/* Return the number of positions whose log index is less than `index`. */
static size_t count_below(const struct offset_index *m, uint64_t index)
{
    size_t lo = 0;
    size_t hi = m->n;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (m->v[mid].index < index)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

void offset_index_add(struct offset_index *m, const struct wal_position *at)
{
    bool follows = at->index == m->next_index;
    if (!follows)
        m->n = count_below(m, at->index);
    m->next_index = at->index + 1;
    if (follows && m->n > 0) {
        const struct wal_position *last = &m->v[m->n - 1];
        if (last->seq == at->seq && at->at + at->skip < last->at + last->skip + OFFSET_INDEX_EVERY)
            return;
    }
    if (m->n == m->cap) {
        m->cap = m->cap ? m->cap * 2 : 16;
        m->v = mem_realloc(m->v, m->cap * sizeof(*m->v));
    }
    must(m->n == 0 || m->v[m->n - 1].index < at->index);
    m->v[m->n++] = *at;
}

void offset_index_trim(struct offset_index *m, uint64_t seq)
{
    size_t gone = 0;
    while (gone < m->n && m->v[gone].seq < seq)
        gone++;
    if (gone == 0)
        return;
    m->n -= gone;
    memmove(m->v, m->v + gone, m->n * sizeof(*m->v));
}

const struct wal_position *offset_index_find(const struct offset_index *m, uint64_t index,
                                             uint64_t *end)
{
    size_t below = count_below(m, index + 1);
    if (below == 0 || index >= m->next_index)
        return NULL;
    *end = below < m->n ? m->v[below].index : m->next_index;
    return &m->v[below - 1];
}
