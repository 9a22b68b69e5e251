#include "proxy/grpc/cache.h"

#include "core/base/mem.h"

#include <stdlib.h>

struct cache_entry {
    struct keyed name; /* cache key: the caller's identity and the request */
    struct list link;
    /* Set while the entry waits for a response from the cluster. NULL once the response is
     * stored. */
    struct cache_ticket *ticket;
    uint64_t asked_ns;
    struct buf answer;
    size_t key_n;
    size_t end_n;
    uint8_t range[]; /* the request's key, followed by its range_end */
};

static size_t size_of(const struct cache_entry *e)
{
    return sizeof(*e) + e->name.key.n + e->key_n + e->end_n + e->answer.n;
}

static struct cache_entry *oldest(const struct cache *c)
{
    return CONTAINER_OF(c->entries.next, struct cache_entry, link);
}

static void drop(struct cache *c, struct cache_entry *e)
{
    if (e->ticket)
        e->ticket->entry = NULL;
    c->bytes -= size_of(e);
    map_remove(&c->by_key, &e->name.node);
    list_remove(&e->link);
    buf_fini(&e->name.key);
    buf_fini(&e->answer);
    free(e);
}

static void trim(struct cache *c)
{
    while (c->by_key.n > CACHE_ENTRIES_MAX || c->bytes > CACHE_BYTES_MAX)
        drop(c, oldest(c));
}

void cache_init(struct cache *c, struct rng *rng)
{
    *c = (struct cache){0};
    map_init(&c->by_key, rng);
    list_init(&c->entries);
}

void cache_fini(struct cache *c)
{
    cache_clear(c);
    map_fini(&c->by_key);
}

struct slice cache_find(struct cache *c, const struct cache_question *q, uint64_t now_ns,
                        struct cache_ticket *ticket)
{
    struct buf key = {0};
    cache_expire(c, now_ns);
    caller_write(&q->who, &key);
    buf_append_slice(&key, q->request);
    struct keyed *found = keyed_find(&c->by_key, buf_slice(&key));
    if (found) {
        buf_fini(&key);
        return buf_slice(&CONTAINER_OF(found, struct cache_entry, name)->answer);
    }
    struct cache_entry *e = mem_alloc(sizeof(*e) + q->key.n + q->range_end.n);
    *e = (struct cache_entry){.name.key = key,
                              .ticket = ticket,
                              .asked_ns = now_ns,
                              .key_n = q->key.n,
                              .end_n = q->range_end.n};
    if (e->key_n > 0)
        memcpy(e->range, q->key.p, e->key_n);
    if (e->end_n > 0)
        memcpy(e->range + e->key_n, q->range_end.p, e->end_n);
    ticket->entry = e;
    keyed_add(&c->by_key, &e->name);
    list_add_tail(&c->entries, &e->link);
    c->bytes += size_of(e);
    trim(c);
    return (struct slice){0};
}

void cache_fill(struct cache *c, struct cache_ticket *ticket, struct slice answer)
{
    struct cache_entry *e = ticket->entry;
    if (!e)
        return;
    if (answer.n == 0 || answer.n > CACHE_ENTRY_MAX) {
        drop(c, e);
        return;
    }
    ticket->entry = NULL;
    e->ticket = NULL;
    buf_append_slice(&e->answer, answer);
    c->bytes += answer.n;
    trim(c);
}

/* Return true if the key `begin` comes before the end of the etcd range given by key and
 * range_end. */
static bool begins_before_end(struct slice begin, struct slice key, struct slice range_end)
{
    if (range_end.n == 0)
        return slice_cmp(begin, key) <= 0;
    return slice_eq(range_end, SLICE_LIT("\0")) || slice_cmp(begin, range_end) < 0;
}

void cache_invalidate(struct cache *c, struct slice key, struct slice range_end)
{
    list_each (item, &c->entries) {
        struct cache_entry *e = CONTAINER_OF(item, struct cache_entry, link);
        struct slice from = slice_of(e->range, e->key_n);
        if (begins_before_end(from, key, range_end) &&
            begins_before_end(key, from, slice_of(e->range + e->key_n, e->end_n)))
            drop(c, e);
    }
}

void cache_expire(struct cache *c, uint64_t now_ns)
{
    while (c->by_key.n > 0 && now_ns - oldest(c)->asked_ns >= CACHE_AGE_MS * (uint64_t)NS_PER_MS)
        drop(c, oldest(c));
}

void cache_clear(struct cache *c)
{
    while (c->by_key.n > 0)
        drop(c, oldest(c));
}
