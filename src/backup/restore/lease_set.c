#include "backup/restore/lease_set.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "core/os/random.h"
#include "db/state/leases.h"
#include "wire/etcd.h"

#include <stdlib.h>

struct known_lease {
    struct map_node node;
    int64_t id;
    int64_t ttl_s;
    struct slice row; /* from the snapshot; empty if the lease is known only from the log */
    bool restored;
    bool guessed; /* ttl_s is not from the backup */
};

void backup_lease_set_init(struct backup_lease_set *s)
{
    struct rng rng;
    os_random(&rng, sizeof(rng));
    *s = (struct backup_lease_set){0};
    map_init(&s->known, &rng);
}

void backup_lease_set_fini(struct backup_lease_set *s)
{
    for (struct map_node *node = map_after(&s->known, NULL), *next; node; node = next) {
        next = map_after(&s->known, node);
        free(CONTAINER_OF(node, struct known_lease, node));
    }
    map_fini(&s->known);
}

static uint64_t hash_of(const struct backup_lease_set *s, int64_t id)
{
    return map_hash(&s->known, slice_of(&id, sizeof(id)));
}

static struct known_lease *find(const struct backup_lease_set *s, int64_t id)
{
    for (struct map_node *node = map_find(&s->known, hash_of(s, id)); node;
         node = map_find_next(node)) {
        struct known_lease *l = CONTAINER_OF(node, struct known_lease, node);
        if (l->id == id)
            return l;
    }
    return NULL;
}

static struct known_lease *add(struct backup_lease_set *s, int64_t id, int64_t ttl_s)
{
    struct known_lease *l = mem_alloc(sizeof(*l));
    *l = (struct known_lease){.id = id, .ttl_s = ttl_s};
    map_add(&s->known, &l->node, hash_of(s, id));
    return l;
}

bool backup_lease_set_add_row(struct backup_lease_set *s, struct slice key, struct slice value)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease stored;
    if (wire_decode(&wire_lease, value, &arena, &stored) != RC_OK || key.n != sizeof(uint64_t) ||
        stored.id == 0 || load_u64_big(key.p) != (uint64_t)stored.id)
        return false;
    struct known_lease *l = add(s, stored.id, stored.ttl);
    l->row = value;
    l->restored = true;
    s->n++;
    return true;
}

/* The cluster reports no TTL for a lease that has ended. */
static bool is_ttl(int64_t ttl_s)
{
    return ttl_s > 0 && ttl_s <= LEASE_TTL_MAX;
}

void backup_lease_set_note_ttl(struct backup_lease_set *s, int64_t id, int64_t ttl_s, bool newer)
{
    if (!is_ttl(ttl_s))
        return;
    struct known_lease *l = find(s, id);
    if (!l) {
        add(s, id, ttl_s);
    } else if (l->ttl_s != ttl_s && (newer || l->row.n == 0)) {
        l->ttl_s = ttl_s;
        l->row = (struct slice){0};
    }
}

void backup_lease_set_require(struct backup_lease_set *s, int64_t id, int64_t unknown_ttl_s)
{
    struct known_lease *l = find(s, id);
    if (!l) {
        l = add(s, id, unknown_ttl_s);
        l->guessed = true;
        s->unknown++;
    }
    s->n += !l->restored;
    l->restored = true;
}

void backup_lease_set_complete(struct backup_lease_set *s, int64_t id, int64_t ttl_s)
{
    struct known_lease *l = find(s, id);
    if (!l || !l->guessed || !is_ttl(ttl_s))
        return;
    l->ttl_s = ttl_s;
    l->guessed = false;
    s->unknown--;
}

void backup_lease_set_rows(const struct backup_lease_set *s,
                           bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    AUTO(mem_free_at) uint64_t *ids = mem_calloc(s->n + 1, sizeof(*ids));
    AUTO(buf_fini) struct buf made = {0};
    size_t n = 0;
    for (struct map_node *node = map_after(&s->known, NULL); node;
         node = map_after(&s->known, node)) {
        const struct known_lease *l = CONTAINER_OF(node, struct known_lease, node);
        if (l->restored)
            ids[n++] = (uint64_t)l->id;
    }
    qsort(ids, n, sizeof(*ids), compare_u64);
    for (size_t i = 0; i < n; i++) {
        const struct known_lease *l = find(s, (int64_t)ids[i]);
        uint8_t key[sizeof(uint64_t)];
        store_u64_big(key, ids[i]);
        buf_clear(&made);
        if (l->row.n == 0)
            wire_encode(&wire_lease, &(struct pb_lease){.id = l->id, .ttl = l->ttl_s}, &made);
        if (!fn(arg, slice_of(key, sizeof(key)), l->row.n ? l->row : buf_slice(&made)))
            break;
    }
}
