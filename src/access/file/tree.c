/* tree - resolves YAML's merge keys, and bounds what aliases expand to.
 *
 * After this pass, the other parts of the reader may walk the tree recursively and copy its
 * strings: the work is bounded by ACCESS_FILE_NODES_MAX, however the file uses aliases. */
#include "access/file/inner.h"

#include <stdlib.h>

#define BYTES_PER_NODE 64 /* a string of this length counts as one more node */

struct pair {
    const struct yml_node *key;
    const struct yml_node *value;
    size_t order; /* of two equal keys, the one with the lower number wins */
    bool merged;  /* it comes from a merge key */
    bool overridden;
};

static bool is_merge_key(const struct yml_node *key)
{
    return key->plain && slice_is(key->text, "<<");
}

static int compare_order(const void *a, const void *b)
{
    const struct pair *x = a;
    const struct pair *y = b;
    return (x->order > y->order) - (x->order < y->order);
}

static int compare_keys(const void *a, const void *b)
{
    const struct pair *x = a;
    const struct pair *y = b;
    int c = slice_cmp(x->key->text, y->key->text);
    c = c ? c : (int)x->key->kind - (int)y->key->kind;
    c = c ? c : (int)is_merge_key(x->key) - (int)is_merge_key(y->key);
    return c ? c : compare_order(a, b);
}

static void add_pairs(struct buf *pairs, const struct yml_node *map, bool merged)
{
    for (size_t i = 0; i < map->n; i++) {
        struct pair p = {map->keys[i], map->values[i], pairs->n, merged};
        buf_append(pairs, &p, sizeof(p));
    }
}

/* The value of a merge key is a mapping or a list of mappings. */
static void add_merged(struct reader *r, struct buf *pairs, const struct yml_node *key,
                       const struct yml_node *value)
{
    bool is_list = value->kind == YML_SEQUENCE && value->n > 0;
    for (size_t i = 0; i < (is_list ? value->n : 1); i++) {
        const struct yml_node *map = is_list ? value->values[i] : value;
        if (map->kind == YML_MAPPING)
            add_pairs(pairs, map, true);
        else
            reader_fail(r, key->at,
                        "the merge key << needs the alias of a mapping, as in <<: *NAME");
    }
}

static void mark_overridden(struct reader *r, struct pair *v, size_t n)
{
    qsort(v, n, sizeof(*v), compare_keys);
    for (size_t i = 1; i < n; i++) {
        const struct yml_node *key = v[i].key;
        const struct yml_node *before = v[i - 1].key;
        v[i].overridden = key->kind == YML_SCALAR && before->kind == YML_SCALAR &&
                          slice_eq(key->text, before->text) &&
                          is_merge_key(key) == is_merge_key(before);
        if (v[i].overridden && !v[i].merged && !r->failed)
            reader_fail(r, key->at, "duplicate key %s, first in line %u; merge the two entries",
                        reader_quote(r, key->text), before->at.line);
        /* `<<: [*a, *b]` looks like the union of both, but YAML keeps only the first value. */
        if (v[i].overridden && v[i - 1].merged && !v[i - 1].overridden &&
            v[i].value != v[i - 1].value)
            reader_warn(
                r, key->at.line,
                "a merge key ignores this %s, because the one in line %u is merged first; to "
                "combine lists, write them next to <<, as in read: [*a, *b]",
                reader_quote(r, key->text), before->at.line);
    }
}

/* The children of `map` are already expanded. */
static const struct yml_node *merge(struct reader *r, const struct yml_node *map)
{
    AUTO(buf_fini) struct buf pairs = {0};
    bool has_merge_key = false;
    add_pairs(&pairs, map, false);
    for (size_t i = 0; i < map->n; i++) {
        if (is_merge_key(map->keys[i])) {
            add_merged(r, &pairs, map->keys[i], map->values[i]);
            has_merge_key = true;
        }
    }
    struct pair *v = (void *)pairs.p;
    size_t n = pairs.n / sizeof(*v);
    if (n == 0)
        return map;
    mark_overridden(r, v, n);
    if (!has_merge_key)
        return map;
    qsort(v, n, sizeof(*v), compare_order);
    struct yml_node *out = memcpy(arena_alloc(r->arena, sizeof(*out)), map, sizeof(*out));
    out->keys = arena_alloc(r->arena, n * sizeof(void *));
    out->values = arena_alloc(r->arena, n * sizeof(void *));
    out->n = 0;
    for (size_t i = 0; i < n; i++) {
        if (v[i].overridden || is_merge_key(v[i].key))
            continue;
        out->keys[out->n] = v[i].key;
        out->values[out->n++] = v[i].value;
    }
    return out;
}

static bool charge(struct reader *r, const struct yml_node *node, unsigned depth)
{
    size_t cost = 1 + node->text.n / BYTES_PER_NODE;
    if (depth > 2 * ACCESS_FILE_DEPTH_MAX)
        reader_fail(r, node->at,
                    "an alias refers to the value that contains it, or aliases are nested too "
                    "deeply; write the value out");
    else if (cost > r->nodes_left)
        reader_fail(r, node->at,
                    "the file has more than %d values once its aliases are expanded; use fewer "
                    "aliases and patterns",
                    ACCESS_FILE_NODES_MAX);
    else
        r->nodes_left -= cost;
    return !r->failed;
}

/* Return a copy of a collection whose children can be replaced. */
static struct yml_node *copy_of(struct arena *a, const struct yml_node *node)
{
    size_t size = node->n * sizeof(void *);
    struct yml_node *copy = memcpy(arena_alloc(a, sizeof(*copy)), node, sizeof(*copy));
    copy->values = memcpy(arena_alloc(a, size), node->values, size);
    if (node->kind == YML_MAPPING)
        copy->keys = memcpy(arena_alloc(a, size), node->keys, size);
    return copy;
}

/* NOLINTNEXTLINE(misc-no-recursion): charge limits the depth */
static const struct yml_node *expand(struct reader *r, const struct yml_node *node, unsigned depth)
{
    struct yml_node *copy = NULL;
    if (node->tagged) /* ignoring the tag in "! /secret" would grant the key */
        reader_fail(r, node->at,
                    "YAML reads ! as a tag, which an access file does not use; there are no "
                    "denials, so list only what is allowed, and quote a key that begins with !");
    if (!charge(r, node, depth))
        return node;
    for (size_t i = 0; i < node->n && !r->failed; i++) {
        bool is_map = node->kind == YML_MAPPING;
        const struct yml_node *key = is_map ? expand(r, node->keys[i], depth + 1) : NULL;
        const struct yml_node *value = expand(r, node->values[i], depth + 1);
        if (value == node->values[i] && (!is_map || key == node->keys[i]))
            continue;
        copy = copy ? copy : copy_of(r->arena, node);
        copy->values[i] = value;
        if (is_map)
            copy->keys[i] = key;
    }
    node = copy ? copy : node;
    return node->kind == YML_MAPPING && !r->failed ? merge(r, node) : node;
}

const struct yml_node *reader_expand(struct reader *r, const struct yml_node *root)
{
    r->nodes_left = ACCESS_FILE_NODES_MAX;
    return expand(r, root, 0);
}
