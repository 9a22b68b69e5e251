/* Produces v2 directory listings piece by piece, in name order with parents first. A listing shows
 * the directory as it was when the listing began. Nodes created since then are skipped. If a node
 * changes or is removed before it is listed, its old JSON is saved and used instead. */
#include "db/v2store/listing.h"

#include "core/base/mem.h"
#include "db/v2store/inner.h"
#include "db/v2store/path.h"

#include <stdlib.h>

/* A node's JSON, saved before the node changed. It includes the descendants that the listing
 * shows. */
struct kept {
    uint64_t parent; /* ID of the node's parent */
    size_t path_n;
    size_t json_n;
    uint8_t bytes[]; /* the path, then the JSON */
};

struct walk {
    const struct node *top;
    struct node *dir;  /* the directory being listed; NULL when the walk has ended */
    struct node *next; /* dir's next child, which may be skipped; NULL at the end */
    struct buf path;   /* path of the node whose JSON was most recently opened or closed */
    size_t dir_n;      /* length of dir's path, which is a prefix of `path` */
    bool childless;    /* no child of dir has been listed yet */
    bool sorting;      /* dir is still being sorted, so `next` is not known yet */
    size_t handled;    /* nodes that were sorted or skipped in the current call */
    size_t at;         /* index in v2_listing.kept of the first node not yet listed */
};

struct v2_listing {
    struct list link; /* in store->listings while the listing is in progress */
    struct v2_store *store;
    uint64_t young; /* nodes with this or a higher ID are newer than the listing */
    int64_t now_ns;
    bool recursive;
    bool lost;
    void (*on_lost)(void *arg);
    void *arg;
    size_t top_n; /* length of the listed directory's path */
    struct walk walk;
    struct kept **kept; /* saved nodes, sorted by path */
    size_t kept_n;
    size_t kept_cap;
    size_t kept_bytes;
    /* The JSON generated so far. Its last comma may still be replaced by a closing bracket. */
    struct buf text;
    size_t text_at; /* offset in `text` up to which the caller has read */
};

/* ---- Saved nodes ---- */

static struct slice path_of(const struct kept *k)
{
    return slice_of(k->bytes, k->path_n);
}

static size_t size_of(const struct kept *k)
{
    return sizeof(*k) + sizeof(struct kept *) + k->path_n + k->json_n;
}

/* Compare two paths in the order in which a listing visits them, component by component. */
static int compare_paths(struct slice a, struct slice b)
{
    for (size_t i = 0; i < a.n && i < b.n; i++)
        if (a.p[i] != b.p[i])
            return a.p[i] == '/' || (b.p[i] != '/' && a.p[i] < b.p[i]) ? -1 : 1;
    return (a.n > b.n) - (a.n < b.n);
}

static bool is_within(struct slice path, struct slice top)
{
    return slice_eq(path, top) || v2_path_is_below(path, top);
}

/* Return the index of the first node in l->kept that is not yet listed and sorts after `path`. */
static size_t kept_after(const struct v2_listing *l, struct slice path)
{
    size_t low = l->walk.at;
    for (size_t high = l->kept_n; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (compare_paths(path_of(l->kept[middle]), path) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Replace the saved nodes from `begin` up to `end`, which were already freed, with k. */
static void kept_replace(struct v2_listing *l, size_t begin, size_t end, struct kept *k)
{
    if (l->kept_n == l->kept_cap) {
        l->kept_cap = 2 * l->kept_cap + 16;
        l->kept = mem_realloc(l->kept, l->kept_cap * sizeof(struct kept *));
    }
    memmove(l->kept + begin + 1, l->kept + end, (l->kept_n - end) * sizeof(struct kept *));
    l->kept_n = l->kept_n + 1 - (end - begin);
    l->kept[begin] = k;
    l->kept_bytes += size_of(k);
}

/* ---- Walks ---- */

/* Return the child after `item`, or NULL. Also return NULL if that child is not sorted yet: it and
 * all later children were created after the listing began. */
static struct node *sorted_after(struct node *dir, const struct list *item)
{
    if (item->next == &dir->children)
        return NULL;
    struct node *n = CONTAINER_OF(item->next, struct node, sibling);
    return n->sorted ? n : NULL;
}

static bool is_shown(const struct v2_listing *l, const struct node *n)
{
    return n->name[0] != '_' && n->id < l->young;
}

static void end_node(struct walk *w, struct node *n, struct buf *out)
{
    v2_node_json_end(out, &n->is);
    w->childless = false;
    w->dir = n == w->top ? NULL : n->parent;
    w->next = w->dir ? sorted_after(w->dir, &n->sibling) : NULL;
    w->dir_n = w->dir ? w->path.n - 1 - n->name_n : 0;
}

/* Start listing node n. w->path must be the path of n. */
static void begin_node(const struct v2_listing *l, struct walk *w, struct node *n, struct buf *out)
{
    v2_node_json_begin(out, buf_slice(&w->path), &n->is, true, l->now_ns);
    if (!n->is.dir || !(l->recursive || n == l->walk.top)) {
        end_node(w, n, out);
        return;
    }
    w->dir = n;
    w->dir_n = w->path.n;
    w->childless = true;
    w->sorting = true;
    w->next = NULL;
}

static void sort_step(const struct v2_listing *l, struct walk *w)
{
    w->sorting = v2_tree_sort_one(w->dir, l->young);
    w->handled += w->sorting;
    if (!w->sorting)
        w->next = sorted_after(w->dir, &w->dir->children);
}

/* Return true if the work done so far is within the budget `room`. The work is measured in bytes:
 * `made` bytes of output, plus V2_NODE_WORK for each node that was sorted or skipped. */
static bool fits(const struct walk *w, size_t made, size_t room)
{
    return made + w->handled * V2_NODE_WORK <= room;
}

/* Sort, skip or list one more child of w->dir. If no child is left, close the directory. */
static void step(struct v2_listing *l, struct walk *w, struct buf *out)
{
    if (w->sorting) {
        sort_step(l, w);
        return;
    }
    if (w->next && !is_shown(l, w->next)) {
        w->next = sorted_after(w->dir, &w->next->sibling);
        w->handled++;
        return;
    }
    struct kept *k = w->at < l->kept_n ? l->kept[w->at] : NULL;
    if (k && k->parent != w->dir->id)
        k = NULL;
    w->path.n = w->dir_n;
    if (!k && !w->next) {
        if (!w->childless)
            v2_json_close(out, ']');
        end_node(w, w->dir, out);
        return;
    }
    if (w->childless)
        buf_append_str(out, "\"nodes\":[");
    w->childless = false;
    buf_append_u8(&w->path, '/');
    struct slice name = k ? slice_skip(path_of(k), w->path.n) : node_name(w->next);
    int order = k && w->next ? slice_cmp(name, node_name(w->next)) : -1;
    if (!k || order > 0) {
        buf_append_slice(&w->path, node_name(w->next));
        begin_node(l, w, w->next, out);
        return;
    }
    buf_append_slice(&w->path, name);
    buf_append(out, k->bytes + k->path_n, k->json_n);
    if (order == 0)
        w->next = sorted_after(w->dir, &w->next->sibling);
    l->kept_bytes -= size_of(k);
    free(k);
    w->at++;
}

/* ---- Creating, reading and freeing a listing ---- */

struct v2_listing *v2_listing_make(struct v2_store *s, const struct v2_query *q)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice path = v2_path_clean(q->path, &scratch);
    struct slice rest;
    struct node *top = v2_tree_walk(s, V2_KEYS, path, &rest);
    if (rest.n > 0 || !top->is.dir)
        return NULL;
    struct v2_listing *l = mem_alloc(sizeof(*l));
    *l = (struct v2_listing){.store = s,
                             .young = s->next_id,
                             .now_ns = q->now_ns,
                             .recursive = q->recursive,
                             .top_n = path.n,
                             .walk.top = top};
    list_init(&l->link);
    buf_append_slice(&l->walk.path, path);
    buf_append_str(&l->text, GET_JSON_BEGIN);
    begin_node(l, &l->walk, top, &l->text);
    return l;
}

struct v2_listing *v2_listing_new(struct v2_store *s, const struct v2_query *q)
{
    struct v2_listing *l = v2_listing_make(s, q);
    s->counts[COUNT_GET] += l != NULL;
    return l;
}

static void clear(struct v2_listing *l)
{
    l->store->listings_n -= !list_empty(&l->link);
    list_remove(&l->link);
    while (l->kept_n > l->walk.at)
        free(l->kept[--l->kept_n]);
    free(l->kept);
    buf_fini(&l->walk.path);
    buf_fini(&l->text);
    *l = (struct v2_listing){.store = l->store, .lost = true};
    list_init(&l->link);
}

static void lose(struct v2_listing *l)
{
    if (l->on_lost)
        l->on_lost(l->arg);
    clear(l);
}

void v2_listing_free(struct v2_listing *l)
{
    if (l)
        clear(l);
    free(l);
}

void v2_listing_on_lost(struct v2_listing *l, void (*fn)(void *arg), void *arg)
{
    l->on_lost = fn;
    l->arg = arg;
}

enum rc v2_listing_read(struct v2_listing *l, size_t bytes, struct buf *out)
{
    struct v2_store *s = l->store;
    if (l->lost)
        return RC_LIMIT;
    l->walk.handled = 0;
    while (l->walk.dir && fits(&l->walk, l->text.n - l->text_at, bytes))
        step(l, &l->walk, &l->text);
    size_t left = l->text.n - l->text_at - 1;
    size_t n = left / 2 > bytes ? bytes : left;
    buf_append(out, l->text.p + l->text_at, n);
    l->text_at += n;
    if (l->text_at > l->text.n / 2) {
        buf_consume(&l->text, l->text_at);
        l->text_at = 0;
    }
    if (!l->walk.dir && n == left) {
        buf_append_str(out, "}\n");
        return RC_END;
    }
    s->listings_n += list_empty(&l->link);
    list_remove(&l->link);
    list_add_tail(&s->listings, &l->link);
    /* Abort the least recently read listing, so that stalled clients cannot block new ones. */
    if (s->listings_n > V2_LISTINGS_MAX)
        lose(CONTAINER_OF(s->listings.next, struct v2_listing, link));
    return RC_OK;
}

/* ---- Changes to the store during a listing ---- */

static size_t bytes_of(const struct v2_listing *l)
{
    return l->kept_bytes + (l->text.n - l->text_at);
}

/* Return true if the path belongs to the part of the listing that is not generated yet. The caller
 * checks that the node is older than the listing. */
static bool is_to_come(const struct v2_listing *l, struct slice path)
{
    struct slice last = buf_slice(&l->walk.path);
    if (!v2_path_is_below(path, slice_of(last.p, l->top_n)) || compare_paths(path, last) <= 0 ||
        (!l->walk.childless && v2_path_is_below(path, last)))
        return false;
    struct slice rest = slice_skip(path, l->top_n);
    return !memmem(rest.p, rest.n, "/_", 2) &&
           (l->recursive || !memchr(rest.p + 1, '/', rest.n - 1));
}

/* Save the JSON of node n and its subtree before they change. The listing is aborted if that takes
 * more than `room` bytes. */
static void keep(struct v2_listing *l, struct node *n, struct slice path, size_t room)
{
    size_t place = kept_after(l, path);
    if (place > l->walk.at && is_within(path, path_of(l->kept[place - 1])))
        return;
    AUTO(buf_fini) struct buf json = {0};
    struct walk w = {.top = n, .at = place};
    buf_append_slice(&w.path, path);
    for (begin_node(l, &w, n, &json); w.dir && fits(&w, json.n, room);)
        step(l, &w, &json);
    buf_fini(&w.path);
    l->walk.handled += w.handled;
    struct kept *k = mem_alloc(sizeof(*k) + path.n + json.n);
    *k = (struct kept){.parent = n->parent->id, .path_n = path.n, .json_n = json.n};
    memcpy(k->bytes, path.p, path.n);
    memcpy(k->bytes + path.n, json.p, json.n);
    kept_replace(l, place, w.at, k);
    if (w.dir)
        lose(l);
}

static bool is_open(const struct walk *w, struct slice path)
{
    return w->dir && is_within(slice_of(w->path.p, w->dir_n), path);
}

static void prepare(struct v2_listing *l, struct node *n, struct slice path, bool goes, size_t room)
{
    struct walk *w = &l->walk;
    w->handled = 0;
    if (!w->dir)
        return;
    /* If the directory that is being listed is about to be removed (`goes`), finish listing it now.
     * Other changes to that directory do not matter: of its own fields, only createdIndex and
     * modifiedIndex remain to be written, and they never change. */
    bool old = n->id < l->young;
    while (old && goes && is_open(w, path) && fits(w, l->text.n - l->text_at, room))
        step(l, w, &l->text);
    if (old && goes && is_open(w, path))
        lose(l);
    else if (old && w->dir && is_to_come(l, path))
        keep(l, n, path, room);
    if (goes && w->next == n)
        w->next = sorted_after(w->dir, &n->sibling);
}

/* Abort the largest listings until the rest fit into V2_LISTING_KEPT_BYTES_MAX. */
static void make_room(struct v2_store *s)
{
    for (;;) {
        struct v2_listing *largest = NULL;
        size_t sum = 0;
        list_each (item, &s->listings) {
            struct v2_listing *l = CONTAINER_OF(item, struct v2_listing, link);
            sum += bytes_of(l);
            if (!largest || bytes_of(l) > bytes_of(largest))
                largest = l;
        }
        if (!largest || sum <= V2_LISTING_KEPT_BYTES_MAX)
            return;
        lose(largest);
    }
}

void v2_listings_prepare(struct v2_store *s, struct node *n, struct slice path, bool goes)
{
    /* Each listing saves the old JSON of the nodes that this change affects. `room` is how many
     * bytes all listings together may generate for that. */
    size_t room = V2_LISTING_KEPT_BYTES_MAX;
    list_each (item, &s->listings) {
        struct v2_listing *l = CONTAINER_OF(item, struct v2_listing, link);
        size_t before = bytes_of(l);
        prepare(l, n, path, goes, room);
        size_t made = l->lost ? room : bytes_of(l) > before ? bytes_of(l) - before : 0;
        made += l->walk.handled * V2_NODE_WORK;
        room -= made < room ? made : room;
    }
    s->work += V2_LISTING_KEPT_BYTES_MAX - room;
    make_room(s);
}
