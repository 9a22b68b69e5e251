#include "db/lmdb/value_cache.h"

#include "core/base/mem.h"
#include "core/base/wr.h"

#include <stdlib.h>

#define SETS 32768u /* the full cache takes 2 MB */
#define WAYS 2

_Static_assert(sizeof(struct cached_value) * WAYS == 64, "a set is a line of the cache");

void value_cache_fini(struct value_cache *p)
{
    free(p->of);
    *p = (struct value_cache){0};
}

/* Parse a key of VALUE_CACHE_KEY_LEN bytes. Returns false if the sub revision exceeds 32 bits; such
 * a value is never cached. */
static bool parse(struct slice key, uint64_t *main, uint32_t *sub)
{
    uint64_t wide = load_u64_big(key.p + VALUE_CACHE_KEY_LEN - sizeof(wide));
    *main = load_u64_big(key.p);
    *sub = (uint32_t)wide;
    return wide <= UINT32_MAX;
}

/* Return the set of slots for a revision. Adjacent revisions use adjacent sets, because values that
 * were written together are usually read together. */
static struct cached_value *set_of(const struct value_cache *p, uint64_t main, uint32_t sub)
{
    return &p->of[(main + sub) % SETS * WAYS];
}

bool value_cache_find(const struct value_cache *p, struct slice key, struct slice *value)
{
    uint64_t main;
    uint32_t sub;
    if (!p->of || key.n != VALUE_CACHE_KEY_LEN || !parse(key, &main, &sub))
        return false;
    const struct cached_value *set = set_of(p, main, sub);
    for (unsigned i = 0; i < WAYS; i++) {
        const struct cached_value *at = &set[i];
        if (!at->value || at->main != main || at->sub != sub || at->epoch != p->epoch)
            continue;
        *value = slice_of(at->value, at->len);
        return true;
    }
    return false;
}

void value_cache_keep(struct value_cache *p, struct slice key, struct slice value)
{
    struct cached_value new = {.value = value.p, .epoch = p->epoch};
    if (key.n != VALUE_CACHE_KEY_LEN || !parse(key, &new.main, &new.sub) || value.n > UINT32_MAX ||
        (uintptr_t)value.p - (uintptr_t)p->last_leaf.p < p->last_leaf.n)
        return;
    new.len = (uint32_t)value.n;
    if (!p->of)
        p->of = mem_calloc((size_t)SETS * WAYS, sizeof(*p->of));
    struct cached_value *set = set_of(p, new.main, new.sub);
    set[1] = set[0];
    set[0] = new;
}

void value_cache_renew(struct value_cache *p, bool rewritten, struct slice last_leaf)
{
    p->epoch += rewritten;
    p->last_leaf = last_leaf;
}
