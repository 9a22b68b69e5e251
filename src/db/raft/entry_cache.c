#include "db/raft/entry_cache.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

#define TAIL_CAP_MIN 64u

void entry_cache_init(struct entry_cache *t, uint64_t first)
{
    *t = (struct entry_cache){.first = first};
}

void entry_cache_fini(struct entry_cache *t)
{
    while (t->n > 0)
        entry_cache_pop_first(t);
    free(t->ring);
    *t = (struct entry_cache){0};
}

static struct cached_entry *slot(const struct entry_cache *t, size_t i)
{
    return &t->ring[(t->head + i) & (t->cap - 1)];
}

static void grow(struct entry_cache *t)
{
    size_t cap = t->cap ? t->cap * 2 : TAIL_CAP_MIN;
    struct cached_entry *ring = mem_calloc(cap, sizeof(*ring));
    for (size_t i = 0; i < t->n; i++)
        ring[i] = *slot(t, i);
    free(t->ring);
    t->ring = ring;
    t->cap = cap;
    t->head = 0;
}

struct cached_entry *entry_cache_push(struct entry_cache *t, uint64_t term,
                                      enum wal_entry_kind kind, struct buf *body, void *ctx)
{
    if (t->n == t->cap)
        grow(t);
    struct cached_entry *e = slot(t, t->n++);
    *e = (struct cached_entry){.term = term, .kind = kind, .body = *body, .ctx = ctx};
    *body = (struct buf){0};
    t->bytes += e->body.n;
    return e;
}

struct cached_entry *entry_cache_at(const struct entry_cache *t, uint64_t index)
{
    if (index < t->first || index - t->first >= t->n)
        return NULL;
    return slot(t, (size_t)(index - t->first));
}

void entry_cache_pop_first(struct entry_cache *t)
{
    must(t->n > 0);
    struct cached_entry *e = slot(t, 0);
    t->bytes -= e->body.n;
    buf_fini(&e->body);
    t->head = (t->head + 1) & (t->cap - 1);
    t->first++;
    t->n--;
}

struct buf entry_cache_pop_last(struct entry_cache *t)
{
    must(t->n > 0);
    struct buf body = slot(t, --t->n)->body;
    t->bytes -= body.n;
    return body;
}
