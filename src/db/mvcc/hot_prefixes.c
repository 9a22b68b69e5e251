#include "db/mvcc/hot_prefixes.h"

#include "core/base/crc32c.h"

#include <stdlib.h>

/* The key's prefix, up to and including its last '/'; may be empty. */
static struct slice prefix_of(struct slice key)
{
    const uint8_t *slash = key.n ? memrchr(key.p, '/', key.n) : NULL;
    size_t n = slash ? (size_t)(slash - key.p) + 1 : 0;
    return slice_of(key.p, n < HOT_PREFIXES_PREFIX_MAX ? n : HOT_PREFIXES_PREFIX_MAX);
}

static uint64_t hash_of(struct slice s)
{
    return (uint64_t)s.n << 32 | crc32c(0, s);
}

static unsigned coldest(const struct hot_prefixes *h)
{
    unsigned least = 0;
    for (unsigned i = 1; i < h->n; i++)
        if (h->slots[i].now < h->slots[least].now)
            least = i;
    return least;
}

static void assign_slot(struct hot_prefixes *h, unsigned i, struct slice prefix, uint64_t hash)
{
    struct hot_prefixes_slot *slot = &h->slots[i];
    h->hash[i] = hash;
    slot->before = 0;
    slot->prefix_n = (uint8_t)prefix.n;
    if (prefix.n > 0)
        memcpy(slot->prefix, prefix.p, prefix.n);
}

void hot_prefixes_count(struct hot_prefixes *h, struct slice key)
{
    struct slice prefix = prefix_of(key);
    uint64_t hash = hash_of(prefix);
    unsigned i = 0;
    while (i < h->n && h->hash[i] != hash)
        i++;
    if (i == h->n) {
        if (h->n < HOT_PREFIXES_SLOTS)
            h->n++;
        else
            i = coldest(h);
        assign_slot(h, i, prefix, hash);
    }
    h->slots[i].now++;
}

void hot_prefixes_rotate(struct hot_prefixes *h, uint64_t now_ns)
{
    if (h->window_ns == 0)
        h->window_ns = now_ns;
    if (now_ns - h->window_ns < HOT_PREFIXES_WINDOW_NS)
        return;
    /* `next` is true if the new counting window directly follows the one that has just ended. If it
     * is false, a whole window passed without changes, so the old counts are discarded. */
    bool next = now_ns - h->window_ns < 2 * HOT_PREFIXES_WINDOW_NS;
    unsigned kept = 0;
    for (unsigned i = 0; i < h->n; i++) {
        struct hot_prefixes_slot *slot = &h->slots[i];
        slot->before = next ? slot->now : 0;
        slot->now = 0;
        if (slot->before == 0)
            continue;
        h->hash[kept] = h->hash[i];
        h->slots[kept++] = *slot;
    }
    for (unsigned i = kept; i < h->n; i++)
        h->slots[i] = (struct hot_prefixes_slot){0};
    h->n = kept;
    h->before_ns = now_ns - h->window_ns;
    h->window_ns = now_ns;
}

static int compare(const void *left, const void *right)
{
    const struct hot_prefix *a = left;
    const struct hot_prefix *b = right;
    if (a->changes != b->changes)
        return a->changes < b->changes ? 1 : -1;
    return slice_cmp(a->prefix, b->prefix);
}

/* Return true if reports should use the last complete counting window. If that window had no
 * changes, they use the current window instead. */
static bool reports_previous(const struct hot_prefixes *h)
{
    for (unsigned i = 0; i < h->n; i++)
        if (h->slots[i].before > 0)
            return true;
    return false;
}

unsigned hot_prefixes_top(const struct hot_prefixes *h, struct hot_prefix *out, unsigned max)
{
    struct hot_prefix all[HOT_PREFIXES_SLOTS];
    bool whole = reports_previous(h);
    unsigned n = 0;
    for (unsigned i = 0; i < h->n; i++) {
        const struct hot_prefixes_slot *slot = &h->slots[i];
        uint64_t changes = whole ? slot->before : slot->now;
        if (changes > 0)
            all[n++] = (struct hot_prefix){slice_of(slot->prefix, slot->prefix_n), changes};
    }
    if (n > 1)
        qsort(all, n, sizeof(all[0]), compare);
    n = n < max ? n : max;
    if (n > 0)
        memcpy(out, all, n * sizeof(all[0]));
    return n;
}

uint64_t hot_prefixes_window_ns(const struct hot_prefixes *h, uint64_t now_ns)
{
    return reports_previous(h) ? h->before_ns : now_ns - h->window_ns;
}
