#include "db/state/leases.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

struct leased_key {
    struct map_node node;
    struct list link;    /* in its lease's key list, or in leases.taken until it is freed */
    struct lease *lease; /* NULL once leases_take has detached the key */
    size_t n;
    uint8_t bytes[];
};

/* The user who granted one or more leases. Freed when the user's last lease is removed. */
struct lease_owner {
    struct map_node node;
    size_t leases;
    size_t n;
    uint8_t name[];
};

struct slice leased_key_bytes(const struct leased_key *k)
{
    return slice_of(k->bytes, k->n);
}

void leased_key_prefetch(const struct leased_key *k)
{
    __builtin_prefetch(&k->n);
    __builtin_prefetch((const uint8_t *)&k->n + 32);
}

void leases_init(struct leases *ls, struct rng *rng)
{
    *ls = (struct leases){0};
    map_init(&ls->ids, rng);
    map_init(&ls->keys, rng);
    ls->owners = ls->ids; /* copy the empty map, so that both use the same hash seed */
    for (size_t i = 0; i < LEASE_SIZES; i++)
        list_init(&ls->sizes[i]);
    list_init(&ls->taken);
    list_init(&ls->removed);
}

void leases_fini(struct leases *ls)
{
    for (struct lease *l = leases_after(ls, NULL), *next; l; l = next) {
        /* Get the next lease before removing this one. Starting from the first lease each time
         * would rescan the emptied hash buckets. */
        next = leases_after(ls, l);
        leases_remove(ls, l);
    }
    while (leases_tidy(ls)) {
    }
    must(ls->keys.n == 0);
    map_fini(&ls->ids);
    map_fini(&ls->keys);
    map_fini(&ls->owners);
}

static uint64_t hash_id(const struct leases *ls, int64_t id)
{
    return map_hash(&ls->ids, slice_of(&id, sizeof(id)));
}

struct lease *leases_find(const struct leases *ls, int64_t id)
{
    for (struct map_node *n = map_find(&ls->ids, hash_id(ls, id)); n; n = map_find_next(n)) {
        struct lease *l = CONTAINER_OF(n, struct lease, node);
        if (l->id == id)
            return l;
    }
    return NULL;
}

/* Return the size class of a key count, which is the count's length in bits. */
static unsigned size_of(size_t keys)
{
    return keys ? 64 - (unsigned)__builtin_clzll(keys) : 0;
}

static void resize(struct leases *ls, struct lease *l, size_t keys)
{
    bool same = size_of(keys) == size_of(l->key_n);
    l->key_n = keys;
    if (same)
        return;
    list_remove(&l->sized);
    list_add_tail(&ls->sizes[size_of(keys)], &l->sized);
}

struct lease *leases_add(struct leases *ls, int64_t id, int64_t ttl, uint64_t granted)
{
    must(id != 0 && !leases_find(ls, id));
    struct lease *l = mem_zalloc(sizeof(*l));
    l->id = id;
    l->ttl = ttl;
    l->granted = granted;
    if (ls->last_granted < granted)
        ls->last_granted = granted;
    list_init(&l->keys);
    list_init(&l->former_keys);
    list_init(&l->term.renewals);
    list_add_tail(&ls->sizes[0], &l->sized);
    map_add(&ls->ids, &l->node, hash_id(ls, id));
    return l;
}

/* A detached key stays in the hash table until leases_tidy or leases_bind frees it. */
static bool is_attached(const struct leased_key *k)
{
    return k->lease && !k->lease->emptied;
}

static void unbind(struct leases *ls, struct leased_key *k)
{
    map_remove(&ls->keys, &k->node);
    list_remove(&k->link);
    if (is_attached(k))
        resize(ls, k->lease, k->lease->key_n - 1);
    else
        ls->detached--;
    free(k);
}

void leases_detach_all(struct leases *ls, struct lease *l)
{
    l->emptied = true;
    ls->detached += l->key_n;
    list_move_all(&l->former_keys, &l->keys);
    resize(ls, l, 0);
}

void leases_remove(struct leases *ls, struct lease *l)
{
    must(!timer_active(&l->term.timer) && list_empty(&l->term.renewals));
    leases_detach_all(ls, l);
    list_remove(&l->sized);
    map_remove(&ls->ids, &l->node);
    if (l->owner && --l->owner->leases == 0) {
        map_remove(&ls->owners, &l->owner->node);
        free(l->owner);
    }
    if (list_empty(&l->former_keys))
        free(l);
    else
        list_add_tail(&ls->removed, &l->sized);
}

static struct lease_owner *find_owner(const struct leases *ls, struct slice user)
{
    uint64_t hash = map_hash(&ls->owners, user);
    for (struct map_node *n = map_find(&ls->owners, hash); n; n = map_find_next(n)) {
        struct lease_owner *o = CONTAINER_OF(n, struct lease_owner, node);
        if (slice_eq(slice_of(o->name, o->n), user))
            return o;
    }
    return NULL;
}

void leases_set_owner(struct leases *ls, struct lease *l, struct slice user)
{
    must(!l->owner);
    if (user.n == 0)
        return;
    l->owner = find_owner(ls, user);
    if (!l->owner) {
        l->owner = mem_zalloc(sizeof(*l->owner) + user.n);
        l->owner->n = user.n;
        memcpy(l->owner->name, user.p, user.n);
        map_add(&ls->owners, &l->owner->node, map_hash(&ls->owners, user));
    }
    l->owner->leases++;
}

struct slice lease_owner(const struct lease *l)
{
    return l->owner ? slice_of(l->owner->name, l->owner->n) : (struct slice){0};
}

size_t leases_owned_by(const struct leases *ls, struct slice user)
{
    const struct lease_owner *o = find_owner(ls, user);
    return o ? o->leases : 0;
}

static struct leased_key *find_key(const struct leases *ls, struct slice key, uint64_t hash)
{
    for (struct map_node *n = map_find(&ls->keys, hash); n; n = map_find_next(n)) {
        struct leased_key *k = CONTAINER_OF(n, struct leased_key, node);
        if (slice_eq(leased_key_bytes(k), key))
            return k;
    }
    return NULL;
}

struct slice lease_prefix(const struct lease *l)
{
    const struct leased_key *last = lease_key_before(l, NULL);
    must(last);
    return slice_of(last->bytes, l->common);
}

static size_t common_len(struct slice a, struct slice b)
{
    size_t n = 0;
    if (slice_has_prefix(b, a))
        return a.n;
    while (n < a.n && n < b.n && a.p[n] == b.p[n])
        n++;
    return n;
}

static void bind(struct leases *ls, struct lease *l, struct slice key, uint64_t hash)
{
    struct leased_key *k = mem_alloc(sizeof(*k) + key.n);
    l->common = (uint32_t)(l->key_n > 0 ? common_len(lease_prefix(l), key) : key.n);
    k->lease = l;
    k->n = key.n;
    if (key.n > 0)
        memcpy(k->bytes, key.p, key.n);
    map_add(&ls->keys, &k->node, hash);
    list_add_tail(&l->keys, &k->link);
    resize(ls, l, l->key_n + 1);
    l->bound++;
}

void leases_bind(struct leases *ls, struct slice key, int64_t id)
{
    /* Fast path: every put and delete calls this function, and most stores have no leased keys. */
    if (id == 0 && ls->keys.n == 0)
        return;
    uint64_t hash = map_hash(&ls->keys, key);
    struct leased_key *k = find_key(ls, key, hash);
    struct lease *l = id != 0 ? leases_find(ls, id) : NULL;
    if (k && l && k->lease == l)
        return;
    if (k)
        unbind(ls, k);
    if (l)
        bind(ls, l, key, hash);
}

bool leases_had_key(const struct leases *ls, const struct lease *l, struct slice key)
{
    const struct leased_key *k = find_key(ls, key, map_hash(&ls->keys, key));
    return k && k->lease == l;
}

struct leased_key *leases_find_key(const struct leases *ls, struct slice key)
{
    struct leased_key *k = ls->keys.n > 0 ? find_key(ls, key, map_hash(&ls->keys, key)) : NULL;
    return k && is_attached(k) ? k : NULL;
}

/* Prefetch what detaching a key will change: its neighbors in the list, and its lease. */
static void expect(const struct leased_key *k)
{
    __builtin_prefetch(k->link.prev, 1);
    __builtin_prefetch(k->link.next, 1);
    __builtin_prefetch(&k->lease->key_n, 1);
    __builtin_prefetch(&k->lease->sized, 1);
}

/* Second prefetch stage, once the key's lease is in the CPU cache: prefetch that lease's neighbors
 * in the list of leases of similar size. */
static void expect_more(const struct leased_key *k)
{
    __builtin_prefetch(k->lease->sized.prev, 1);
    __builtin_prefetch(k->lease->sized.next, 1);
}

void leases_take(struct leases *ls, struct leased_key *const *keys, size_t n)
{
    const size_t ahead = 8; /* prefetch distance, in keys */
    for (size_t i = 0; i < n; i++) {
        struct leased_key *k = keys[i];
        if (i + 3 * ahead < n)
            __builtin_prefetch(keys[i + 3 * ahead], 1);
        if (i + 2 * ahead < n)
            expect(keys[i + 2 * ahead]);
        if (i + ahead < n)
            expect_more(keys[i + ahead]);
        list_remove(&k->link);
        resize(ls, k->lease, k->lease->key_n - 1);
        k->lease = NULL;
        list_add_tail(&ls->taken, &k->link);
    }
    ls->detached += n;
}

const struct lease *leases_of_key(const struct leases *ls, struct slice key)
{
    const struct leased_key *k = leases_find_key(ls, key);
    return k ? k->lease : NULL;
}

/* Free up to *max keys of a list, and subtract the number freed from *max. The hash table's buckets
 * are prefetched first, so that the cache misses overlap. */
static void free_detached(struct leases *ls, struct list *keys, size_t *max)
{
    size_t n = 0;
    for (struct list *i = keys->next; i != keys && n < *max; i = i->next, n++)
        map_expect(&ls->keys, &CONTAINER_OF(i, struct leased_key, link)->node);
    *max -= n;
    struct list *next = keys->next;
    for (size_t i = 0; i < n; i++, next = next->next)
        map_expect_first(&ls->keys, &CONTAINER_OF(next, struct leased_key, link)->node);
    while (n-- > 0)
        unbind(ls, CONTAINER_OF(list_pop(keys), struct leased_key, link));
}

bool leases_tidy(struct leases *ls)
{
    size_t max = LEASES_TIDY_MAX;
    free_detached(ls, &ls->taken, &max);
    list_each (item, &ls->removed) {
        struct lease *l = CONTAINER_OF(item, struct lease, sized);
        free_detached(ls, &l->former_keys, &max);
        if (max == 0)
            break;
        max--;
        list_remove(item);
        free(l);
    }
    return !list_empty(&ls->taken) || !list_empty(&ls->removed);
}

const struct leased_key *lease_key_before(const struct lease *l, const struct leased_key *k)
{
    const struct list *keys = l->emptied ? &l->former_keys : &l->keys;
    struct list *at = k ? k->link.prev : keys->prev;
    return at == keys ? NULL : CONTAINER_OF(at, struct leased_key, link);
}

size_t leases_count(const struct leases *ls)
{
    return ls->ids.n;
}

struct lease *leases_after(const struct leases *ls, const struct lease *l)
{
    struct map_node *n = map_after(&ls->ids, l ? &l->node : NULL);
    return n ? CONTAINER_OF(n, struct lease, node) : NULL;
}

size_t leases_key_count(const struct leases *ls)
{
    return ls->keys.n - ls->detached;
}

/* Insert l into `out`, which holds up to max leases, sorted by descending key count. Returns the
 * new length. */
static size_t insert(const struct lease **out, size_t n, size_t max, const struct lease *l)
{
    if (n == max && (max == 0 || out[n - 1]->key_n >= l->key_n))
        return n;
    size_t i = n < max ? n++ : n - 1;
    for (; i > 0 && out[i - 1]->key_n < l->key_n; i--)
        out[i] = out[i - 1];
    out[i] = l;
    return n;
}

size_t leases_biggest(const struct leases *ls, const struct lease **out, size_t max)
{
    size_t n = 0;
    for (unsigned size = LEASE_SIZES - 1; size > 0 && n < max; size--) {
        const struct list *same = &ls->sizes[size];
        unsigned looked = 0;
        for (struct list *i = same->next; i != same && looked < LEASE_SCAN_MAX;
             i = i->next, looked++)
            n = insert(out, n, max, CONTAINER_OF(i, struct lease, sized));
    }
    return n;
}

static uint64_t mix(uint64_t h, uint64_t v)
{
    h = fnv_add(h, v);
    return h ^ h >> 29;
}

static uint64_t mix_bytes(uint64_t h, struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        h = mix(h, s.p[i]);
    return h;
}

/* The result is a sum of hashes, so that the order of leases and keys does not matter. */
uint64_t leases_hash(const struct leases *ls)
{
    uint64_t sum = 0;
    for (const struct lease *l = leases_after(ls, NULL); l; l = leases_after(ls, l)) {
        uint64_t h = mix(0xcbf29ce484222325u, (uint64_t)l->id);
        h = mix(mix(mix(h, (uint64_t)l->ttl), (uint64_t)l->remaining), l->granted);
        h = mix_bytes(h, lease_owner(l));
        sum += h;
        list_each (item, &l->keys)
            sum += mix_bytes(h, leased_key_bytes(CONTAINER_OF(item, struct leased_key, link)));
    }
    return sum;
}

void leases_check(const struct leases *ls)
{
    size_t keys = 0;
    for (const struct lease *l = leases_after(ls, NULL); l; l = leases_after(ls, l)) {
        size_t n = 0;
        list_each (item, &l->keys) {
            const struct leased_key *k = CONTAINER_OF(item, struct leased_key, link);
            must(k->lease == l && slice_has_prefix(leased_key_bytes(k), lease_prefix(l)));
            n++;
        }
        must(n == l->key_n && !list_empty(&ls->sizes[size_of(n)]));
        keys += n;
    }
    must(keys == leases_key_count(ls));
}
