#include "db/mvcc/usage.h"

#include "core/base/mem.h"
#include "db/mvcc/inner.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

/* The range of all keys that begin with prefix: [prefix, end). An empty `end` means no upper
 * bound. */
struct below {
    struct slice prefix;
    struct buf end;
};

void usage_range_end(struct slice prefix, struct buf *out)
{
    buf_clear(out);
    buf_append_slice(out, prefix);
    while (out->n > 0 && out->p[out->n - 1] == 0xff)
        out->n--;
    if (out->n > 0)
        out->p[out->n - 1]++;
}

static void below_init(struct below *s, struct slice prefix)
{
    *s = (struct below){.prefix = prefix};
    usage_range_end(prefix, &s->end);
}

static struct index_weight weigh(const struct kv *kv, struct slice from, const struct buf *end)
{
    return usage_of_range(kv, from, buf_slice(end));
}

static struct index_weight weigh_one(const struct kv *kv, struct slice key, struct buf *behind)
{
    buf_clear(behind);
    buf_append_slice(behind, key);
    buf_append_u8(behind, 0);
    return weigh(kv, key, behind);
}

static void add(struct index_weight *sum, struct index_weight w)
{
    sum->keys += w.keys;
    sum->bytes += w.bytes;
    sum->revisions += w.revisions;
}

/* Set *group to the key up to and including the first delimiter after `prefix`. For example, key
 * "/a/b/c" with prefix "/a/" gives "/a/b/". Returns false if there is no such delimiter. */
static bool group_of(const struct usage_request *r, struct slice prefix, struct slice key,
                     struct slice *group)
{
    struct slice rest = slice_skip(key, prefix.n);
    const uint8_t *at = rest.n ? memchr(rest.p, r->delimiter, rest.n) : NULL;
    if (at)
        *group = slice_of(key.p, (size_t)(at - key.p) + 1);
    return at != NULL;
}

static void add_group(struct usage *u, struct slice prefix, struct index_weight weight)
{
    if ((u->n & (u->n - 1)) == 0) /* the array is full when n is 0 or a power of two */
        u->groups = mem_realloc(u->groups, (u->n ? u->n * 2 : 1) * sizeof(*u->groups));
    u->groups[u->n] = (struct usage_group){.weight = weight};
    buf_append_slice(&u->groups[u->n++].prefix, prefix);
}

static void split(const struct kv *kv, const struct usage_request *r, struct usage *u)
{
    struct below all;
    struct buf at = {0};
    struct slice key;
    struct slice group;
    unsigned steps = 0;
    size_t bytes = 0;
    bool more = true;
    below_init(&all, buf_slice(&u->prefix));
    u->total = weigh(kv, all.prefix, &all.end);
    buf_append_slice(&at, all.prefix);
    while (more && steps++ < USAGE_STEPS_MAX && u->n < r->groups_max && bytes < USAGE_BYTES_MAX) {
        more = index_seek(kv->index, buf_slice(&at), &key) && slice_has_prefix(key, all.prefix);
        if (more && group_of(r, all.prefix, key, &group)) {
            struct below s;
            below_init(&s, group);
            add_group(u, group, weigh(kv, group, &s.end));
            bytes += group.n;
            buf_fini(&at);
            at = s.end;
            more = at.n > 0;
        } else if (more && r->name_keys && all.prefix.n == 0) {
            add_group(u, key, weigh_one(kv, key, &at));
            bytes += key.n;
        } else if (more) {
            add(&u->direct, weigh_one(kv, key, &at));
        }
    }
    if (more)
        u->unsplit = weigh(kv, buf_slice(&at), &all.end);
    buf_fini(&at);
    buf_fini(&all.end);
}

static void clear(struct usage *u)
{
    for (size_t i = 0; i < u->n; i++)
        buf_fini(&u->groups[i].prefix);
    free(u->groups);
    *u = (struct usage){.prefix = u->prefix};
}

/* Return true if all keys under u->prefix also share the next path component. */
static bool is_one_group(const struct usage *u)
{
    return u->n == 1 && u->groups[0].weight.revisions == u->total.revisions;
}

void usage_find(const struct kv *kv, const struct usage_request *r, struct usage *out)
{
    *out = (struct usage){0};
    buf_append_slice(&out->prefix, r->prefix);
    split(kv, r, out);
    for (unsigned i = 0; r->descend && i < USAGE_DESCENTS_MAX && is_one_group(out); i++) {
        struct buf longer = out->groups[0].prefix;
        out->groups[0].prefix = (struct buf){0};
        buf_fini(&out->prefix);
        clear(out);
        out->prefix = longer;
        split(kv, r, out);
    }
}

void usage_fini(struct usage *u)
{
    clear(u);
    buf_fini(&u->prefix);
}

static int compare(const void *left, const void *right)
{
    const struct usage_group *a = left;
    const struct usage_group *b = right;
    if (a->weight.bytes != b->weight.bytes)
        return a->weight.bytes < b->weight.bytes ? 1 : -1;
    return slice_cmp(buf_slice(&a->prefix), buf_slice(&b->prefix));
}

void usage_sort(struct usage *u)
{
    if (u->n > 0)
        qsort(u->groups, u->n, sizeof(*u->groups), compare);
}

struct index_weight usage_of_range(const struct kv *kv, struct slice from, struct slice to)
{
    struct index_range r = {.from = from, .to = to, .open_end = to.n == 0};
    struct index_weight w;
    index_weigh(kv->index, &r, &w);
    return w;
}

static uint64_t size_of(const struct pb_key_value *pair)
{
    size_t len = codec_key_value_len(pair);
    return codec_range_prefix_len(len) + len;
}

/* Return the size of a pair after a put with ignore_value, without reading the value. `size` is the
 * pair's current size. `old` and `pair` hold its other fields before and after the put. */
static uint64_t size_with_kept_value(uint64_t size, const struct pb_key_value *old,
                                     const struct pb_key_value *pair)
{
    size_t len = size - codec_range_prefix_len(size);
    /* `size` includes the varint length prefix, so the line above may have overestimated that
     * prefix by one byte. Correct for this. */
    len += codec_range_prefix_len(len) + len < size;
    len = len - codec_key_value_len(old) + codec_key_value_len(pair);
    return codec_range_prefix_len(len) + len;
}

struct put_usage usage_of_put(const struct kv *kv, const struct pb_put_request *r, int64_t lease)
{
    struct index_hit hit;
    int64_t next = kv_revision(kv) + 1;
    struct pb_key_value pair = {.key = r->key,
                                .create_revision = next,
                                .mod_revision = next,
                                .version = 1,
                                .value = r->value,
                                .lease = r->ignore_lease ? lease : r->lease};
    if (index_get(kv->index, r->key, INDEX_NOW, &hit) != RC_OK)
        return (struct put_usage){0, size_of(&pair), size_of(&pair)};
    pair.create_revision = hit.create.main;
    pair.version = hit.version + 1;
    struct pb_key_value same = pair;
    same.mod_revision = hit.mod.main;
    same.version = hit.version;
    if (!r->ignore_value)
        return (struct put_usage){hit.size, size_of(&pair), size_of(&same)};
    struct pb_key_value old = same;
    old.lease = lease;
    return (struct put_usage){hit.size, size_with_kept_value(hit.size, &old, &pair),
                              size_with_kept_value(hit.size, &old, &same)};
}
