/* The tree of v2 nodes. One hash table finds a child by its parent and name. A new child is
 * appended to its directory's list, and is sorted only when the directory is listed. Its sorted
 * position is found in a treap (R. Seidel and C. Aragon, 1996) whose priorities are keyed hashes,
 * so that no choice of names can unbalance it. */
#include "core/base/crc32c.h"
#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/v2store/inner.h"
#include "db/v2store/path.h"

#include <stdlib.h>

/* The timer heap orders unsigned values. Flipping the sign bit of an expiry time makes negative
 * times (before 1970) sort first. */
#define SIGN (1ull << 63)

static struct node *node_new(struct slice name, uint64_t id)
{
    struct node *n = mem_zalloc(sizeof(*n) + name.n);
    list_init(&n->children);
    list_init(&n->unsaved);
    n->id = id;
    n->name_n = (uint32_t)name.n;
    if (name.n > 0)
        memcpy(n->name, name.p, name.n);
    return n;
}

void v2_tree_init(struct v2_store *s, struct rng *rng)
{
    map_init(&s->nodes, rng);
    list_init(&s->unsaved);
    for (unsigned i = 0; i < V2_ROOT_COUNT; i++) {
        s->roots[i] = node_new((struct slice){0}, i);
        s->roots[i]->by_path.hash = i;
        s->roots[i]->is.dir = true;
    }
    s->next_id = V2_ROOT_COUNT;
}

void v2_tree_fini(struct v2_store *s)
{
    timers_fini(&s->expiries);
    for (struct map_node *i = map_after(&s->nodes, NULL), *next; i; i = next) {
        struct node *n = CONTAINER_OF(i, struct node, by_path);
        next = map_after(&s->nodes, i);
        free(n->bytes);
        free(n);
    }
    for (unsigned i = 0; i < V2_ROOT_COUNT; i++)
        free(s->roots[i]);
    map_fini(&s->nodes);
    buf_fini(&s->removed);
}

/* ---- Finding ---- */

uint64_t v2_tree_hash(const struct v2_store *s, uint64_t parent, struct slice name)
{
    const uint64_t both[] = {parent, map_hash(&s->nodes, name)};
    return map_hash(&s->nodes, slice_of(both, sizeof(both)));
}

struct node *v2_tree_child(const struct v2_store *s, const struct node *dir, struct slice name)
{
    uint64_t hash = v2_tree_hash(s, dir->by_path.hash, name);
    for (struct map_node *i = map_find(&s->nodes, hash); i; i = map_find_next(i)) {
        struct node *n = CONTAINER_OF(i, struct node, by_path);
        if (n->parent == dir && slice_eq(node_name(n), name))
            return n;
    }
    return NULL;
}

struct node *v2_tree_walk(const struct v2_store *s, enum v2_root root, struct slice path,
                          struct slice *rest)
{
    struct node *n = s->roots[root];
    for (*rest = path; path.n > 0; *rest = path) {
        struct node *child = v2_tree_child(s, n, v2_path_take(&path));
        if (!child)
            break;
        n = child;
    }
    return n;
}

struct node *v2_tree_find(const struct v2_store *s, enum v2_root root, struct slice path,
                          enum v2_code *code, struct slice *cause)
{
    struct slice rest;
    struct node *n = v2_tree_walk(s, root, path, &rest);
    if (rest.n == 0)
        return n;
    *code = n->is.dir ? V2_KEY_NOT_FOUND : V2_NOT_DIR;
    if (n->is.dir)
        (void)v2_path_take(&rest); /* make *cause end with the first missing name */
    *cause = slice_of(path.p, path.n - rest.n);
    return NULL;
}

enum v2_root v2_tree_path(const struct node *n, struct buf *out)
{
    size_t length = 0;
    for (const struct node *i = n; i->parent; i = i->parent)
        length += 1 + i->name_n;
    uint8_t *path = buf_extend(out, length);
    for (; n->parent; n = n->parent) {
        length -= 1 + n->name_n;
        path[length] = '/';
        memcpy(path + length + 1, n->name, n->name_n);
    }
    return (enum v2_root)n->id;
}

static struct node *node_of(struct list *sibling)
{
    return CONTAINER_OF(sibling, struct node, sibling);
}

struct node *v2_tree_next(const struct node *top, const struct node *n)
{
    if (!list_empty(&n->children))
        return node_of(n->children.next);
    while (n != top && n->sibling.next == &n->parent->children)
        n = n->parent;
    return n == top ? NULL : node_of(n->sibling.next);
}

uint64_t v2_tree_count(const struct node *top, uint64_t max)
{
    uint64_t count = 0;
    for (const struct node *n = top; n && count < max; n = v2_tree_next(top, n))
        count++;
    return count;
}

/* ---- Sorting ---- */

static bool is_after(const struct node *a, const struct node *b)
{
    return slice_cmp(node_name(a), node_name(b)) > 0;
}

static struct node *next_sibling(const struct node *n)
{
    return n->sibling.next == &n->parent->children ? NULL : node_of(n->sibling.next);
}

/* Insert n into the treap. Returns the node that precedes n by name, or NULL. */
static struct node *treap_add(struct node **at, struct node *n)
{
    struct node *before = NULL;
    while (*at && (*at)->by_path.hash > n->by_path.hash) {
        bool after = is_after(n, *at);
        before = after ? *at : before;
        at = &(*at)->side[after];
    }
    /* Split the subtree at *at into the left and right subtrees of n. */
    struct node **ends[2] = {&n->side[0], &n->side[1]};
    for (struct node *rest = *at; rest;) {
        bool after = is_after(n, rest);
        before = after ? rest : before;
        *ends[!after] = rest;
        ends[!after] = &rest->side[after];
        rest = rest->side[after];
    }
    *ends[0] = *ends[1] = NULL;
    *at = n;
    return before;
}

static void treap_remove(struct node **at, const struct node *n)
{
    struct node *rest[2] = {n->side[0], n->side[1]};
    while (*at != n)
        at = &(*at)->side[is_after(n, *at)];
    while (rest[0] && rest[1]) {
        bool higher = rest[1]->by_path.hash > rest[0]->by_path.hash;
        *at = rest[higher];
        at = &rest[higher]->side[!higher];
        rest[higher] = *at;
    }
    *at = rest[0] ? rest[0] : rest[1];
}

bool v2_tree_sort_one(struct node *dir, uint64_t young)
{
    struct node *n = dir->unsorted;
    if (!n || n->id >= young)
        return false;
    dir->unsorted = next_sibling(n);
    struct node *before = treap_add(&dir->treap, n);
    list_remove(&n->sibling);
    list_add_tail(before ? before->sibling.next : dir->children.next, &n->sibling);
    n->sorted = true;
    return true;
}

/* ---- Changing ---- */

/* Return a node's digest. Each event stores the sum of the digests of all nodes
 * (docs/internals/formats/store.md). */
static uint64_t digest_of(const struct node *n)
{
    const uint64_t words[] = {n->id,
                              n->parent->id,
                              n->is.dir,
                              n->is.created,
                              n->is.modified,
                              (uint64_t)n->is.expiration_ns,
                              crc32c(0, node_name(n)),
                              crc32c(0, n->is.value)};
    uint8_t bytes[sizeof(words)];
    memcpy(bytes, words, sizeof(words));
    return fnv_hash(FNV_SEED, slice_of(bytes, sizeof(bytes)));
}

struct node *v2_tree_add(struct v2_store *s, struct node *dir, struct slice name, uint64_t id,
                         const struct content *is)
{
    struct node *n = node_new(name, id);
    must(dir->is.dir);
    n->parent = dir;
    if (!dir->unsorted)
        dir->unsorted = n;
    list_add_tail(&dir->children, &n->sibling);
    map_add(&s->nodes, &n->by_path, v2_tree_hash(s, dir->by_path.hash, name));
    v2_tree_change(s, n, is);
    return n;
}

static void keep_value(struct node *n, struct slice value)
{
    if (value.n != n->is.value.n) {
        free(n->bytes);
        n->bytes = value.n > 0 ? mem_alloc(value.n) : NULL;
    }
    if (value.n > 0)
        memmove(n->bytes, value.p, value.n);
}

void v2_tree_change(struct v2_store *s, struct node *n, const struct content *is)
{
    keep_value(n, is->value);
    n->is = *is;
    n->is.value.p = n->bytes;
    s->digest -= n->digest;
    n->digest = digest_of(n);
    s->digest += n->digest;
    timer_stop(&s->expiries, &n->expiry);
    if (is->expiration_ns != 0) {
        s->expiries.seq = n->id; /* order equal times by ID, which is stable across restarts */
        timer_start(&s->expiries, &n->expiry, (uint64_t)is->expiration_ns ^ SIGN);
    }
    s->unsaved_bytes += V2_NODE_BYTES + n->name_n + is->value.n;
    if (list_empty(&n->unsaved)) {
        list_add_tail(&s->unsaved, &n->unsaved);
        s->unsaved_rows++;
    }
}

static void remove_leaf(struct v2_store *s, struct node *n)
{
    if (n->saved) {
        buf_append(&s->removed, &n->id, sizeof(n->id));
        s->unsaved_bytes += sizeof(n->id);
        s->unsaved_rows++;
    }
    s->digest -= n->digest;
    timer_stop(&s->expiries, &n->expiry);
    list_remove(&n->unsaved);
    list_remove(&n->sibling);
    map_remove(&s->nodes, &n->by_path);
    free(n->bytes);
    free(n);
}

/* Free up to `nodes` nodes of the removed subtree, children before their parent. Lookups cannot
 * reach the remaining nodes, because the subtree's top is already detached. */
static void free_doomed(struct v2_store *s, size_t nodes)
{
    while (s->doomed && nodes > 0) {
        struct node *n = s->doomed;
        if (list_empty(&n->children)) {
            s->doomed = n->parent;
            remove_leaf(s, n);
            s->work += V2_NODE_WORK;
            nodes--;
        } else {
            s->doomed = node_of(n->children.next);
        }
    }
}

void v2_tree_remove(struct v2_store *s, struct node *top)
{
    struct node *dir = top->parent;
    must(dir && !s->doomed);
    if (top->sorted)
        treap_remove(&dir->treap, top);
    else if (top == dir->unsorted)
        dir->unsorted = next_sibling(top);
    list_remove(&top->sibling);
    top->parent = NULL;
    s->doomed = top;
    free_doomed(s, V2_REMOVE_AT_ONCE);
}

bool v2_is_tidy(const struct v2_store *s)
{
    return !s->doomed;
}

void v2_tidy(struct v2_store *s, size_t nodes)
{
    if (!s->doomed)
        return;
    free_doomed(s, nodes);
    /* Freeing nodes changes the store's digest, so update the copy in the newest event, which is
     * the directory's removal. */
    s->history[s->index % V2_HISTORY_EVENTS]->digest = s->digest;
}

struct node *v2_tree_take_expired(struct v2_store *s, int64_t now_ns)
{
    struct timer *t = timers_take(&s->expiries, (uint64_t)now_ns ^ SIGN);
    return t ? CONTAINER_OF(t, struct node, expiry) : NULL;
}

bool v2_next_expiration(const struct v2_store *s, int64_t *out_ns)
{
    if (s->expiries.n > 0)
        *out_ns = (int64_t)(timers_next(&s->expiries) ^ SIGN);
    return s->expiries.n > 0;
}
