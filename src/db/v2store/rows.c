#include "db/v2store/rows.h"

#include "core/base/compare.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/v2store/inner.h"
#include "db/v2store/path.h"

/* A row's key is one of these bytes, followed by a big-endian number. Nodes are therefore sorted by
 * ID, which puts parents before their children. */
enum { ROW_COUNTERS = 'c', ROW_EVENT = 'e', ROW_NODE = 'n' };
#define KEY_LEN 9

static struct slice key_of(uint8_t key[KEY_LEN], uint8_t kind, uint64_t number)
{
    key[0] = kind;
    store_u64_big(key + 1, number);
    return slice_of(key, KEY_LEN);
}

/* ---- Saving ---- */

static void append_content(struct buf *out, const struct content *is)
{
    buf_append_u8(out, is->dir);
    buf_append_varint(out, is->created);
    buf_append_varint(out, is->modified);
    buf_append_varint(out, (uint64_t)is->expiration_ns);
    buf_append_sized(out, is->value);
}

static void put(const struct v2_sink *sink, uint8_t kind, uint64_t number, struct buf *row)
{
    uint8_t key[KEY_LEN];
    sink->put(sink->arg, key_of(key, kind, number), buf_slice(row));
    buf_clear(row);
}

static void remove_row(const struct v2_sink *sink, uint8_t kind, uint64_t number)
{
    uint8_t key[KEY_LEN];
    sink->remove(sink->arg, key_of(key, kind, number));
}

static void save_history(struct v2_store *s, const struct v2_sink *sink, struct buf *row)
{
    for (uint64_t i = s->saved_oldest; i < s->oldest && i <= s->saved_index; i++)
        remove_row(sink, ROW_EVENT, i);
    for (uint64_t i = s->oldest > s->saved_index ? s->oldest : s->saved_index + 1; i <= s->index;
         i++) {
        const struct event *e = v2_history_at(s, i);
        buf_append_u8(row, (uint8_t)e->action);
        buf_append_u64(row, (uint64_t)e->now_ns);
        buf_append_u64(row, e->digest);
        buf_append_sized(row, e->path);
        append_content(row, &e->node);
        append_content(row, &e->prev);
        put(sink, ROW_EVENT, i, row);
    }
}

void v2_save_removals(struct v2_store *s, const struct v2_sink *sink)
{
    for (size_t at = 0; at < s->removed.n; at += sizeof(uint64_t))
        remove_row(sink, ROW_NODE, load_u64(s->removed.p + at));
    s->unsaved_bytes -= s->removed.n;
    s->unsaved_rows -= s->removed.n / sizeof(uint64_t);
    buf_clear(&s->removed);
}

static void save_nodes(struct v2_store *s, const struct v2_sink *sink, struct buf *row)
{
    v2_save_removals(s, sink);
    list_each (item, &s->unsaved) {
        const struct node *n = CONTAINER_OF(item, struct node, unsaved);
        buf_append_varint(row, n->parent->id);
        buf_append_sized(row, node_name(n));
        append_content(row, &n->is);
        put(sink, ROW_NODE, n->id, row);
    }
}

static void note_saved(struct v2_store *s)
{
    for (struct list *item; (item = list_pop(&s->unsaved));)
        CONTAINER_OF(item, struct node, unsaved)->saved = true;
    buf_fini(&s->removed);
    s->unsaved_bytes = s->unsaved_rows = 0;
    s->saved_oldest = s->oldest;
    s->saved_index = s->index;
}

void v2_save(struct v2_store *s, const struct v2_sink *sink)
{
    AUTO(buf_fini) struct buf row = {0};
    v2_tidy(s, SIZE_MAX);
    if (s->saved_index == s->index && s->saved_oldest == s->oldest)
        return;
    buf_append_varint(&row, s->index);
    buf_append_varint(&row, s->admin_index);
    buf_append_varint(&row, s->next_id);
    buf_append_varint(&row, s->oldest);
    put(sink, ROW_COUNTERS, 0, &row);
    save_history(s, sink, &row);
    save_nodes(s, sink, &row);
    note_saved(s);
}

size_t v2_unsaved_bytes(const struct v2_store *s)
{
    return s->unsaved_bytes;
}

size_t v2_unsaved_rows(const struct v2_store *s)
{
    return s->unsaved_rows;
}

/* ---- Loading ---- */

static struct content read_content(struct rd *r)
{
    unsigned dir = rd_u8(r);
    struct content is = {.dir = dir == 1};
    is.created = rd_varint(r);
    is.modified = rd_varint(r);
    is.expiration_ns = (int64_t)rd_varint(r);
    is.value = rd_bytes(r, rd_varint(r));
    r->failed = r->failed || dir > 1 || (is.dir && is.value.n > 0) || is.created > is.modified;
    return is;
}

/* Load the row with the store's counters. s->index is set to just before the oldest event, and
 * load_event advances it as the events are loaded. */
static bool load_counters(struct v2_loader *l, struct rd *r)
{
    struct v2_store *s = l->store;
    l->index = rd_varint(r);
    s->admin_index = rd_varint(r);
    s->next_id = rd_varint(r);
    s->oldest = rd_varint(r);
    s->index = s->oldest - 1;
    return rd_done(r) == RC_OK && s->oldest > V2_FIRST_INDEX && s->oldest <= l->index &&
           l->index <= INT64_MAX && l->index - s->oldest < V2_HISTORY_EVENTS &&
           s->admin_index >= V2_FIRST_INDEX && s->admin_index <= l->index &&
           s->next_id >= V2_ROOT_COUNT && s->next_id <= INT64_MAX;
}

static bool load_event(struct v2_loader *l, uint64_t index, struct rd *r)
{
    unsigned action = rd_u8(r);
    struct event e = {.now_ns = (int64_t)rd_u64(r)};
    e.digest = rd_u64(r);
    e.path = rd_bytes(r, rd_varint(r));
    e.node = read_content(r);
    e.prev = read_content(r);
    if (rd_done(r) != RC_OK || action >= ACTION_COUNT || !v2_path_is_clean(e.path) ||
        index != l->store->index + 1 || index > l->index || index != e.node.modified)
        return false;
    e.action = (enum action)action;
    l->store->index = index;
    v2_history_add(l->store, v2_event_copy(&e));
    return true;
}

static struct node *loaded(const struct v2_loader *l, uint64_t id)
{
    struct node *const *nodes = (struct node *const *)(const void *)l->nodes.p;
    size_t low = 0;
    size_t high = l->nodes.n / sizeof(struct node *);
    if (id < V2_ROOT_COUNT)
        return l->store->roots[id];
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (nodes[middle]->id == id)
            return nodes[middle];
        if (nodes[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

static bool load_node(struct v2_loader *l, uint64_t id, struct rd *r)
{
    struct node *dir = loaded(l, rd_varint(r));
    struct slice name = rd_bytes(r, rd_varint(r));
    struct content is = read_content(r);
    if (rd_done(r) != RC_OK || !dir || !dir->is.dir || id < V2_ROOT_COUNT ||
        id >= l->store->next_id || is.created == 0 || is.modified > l->index ||
        name.n > V2_PATH_MAX || !v2_path_is_name(name) || v2_tree_child(l->store, dir, name))
        return false;
    struct node *n = v2_tree_add(l->store, dir, name, id, &is);
    buf_append(&l->nodes, &n, sizeof(struct node *));
    return true;
}

bool v2_load_row(void *loader, struct slice key, struct slice value)
{
    struct v2_loader *l = loader;
    struct rd k = {.in = key};
    struct rd r = {.in = value};
    unsigned kind = rd_u8(&k);
    uint64_t number = rd_u64_big(&k);
    bool good = !l->damaged && rd_done(&k) == RC_OK;
    if (l->index == 0)
        good = good && kind == ROW_COUNTERS && number == 0 && load_counters(l, &r);
    else if (kind == ROW_EVENT)
        good = good && load_event(l, number, &r);
    else
        good = good && kind == ROW_NODE && load_node(l, number, &r);
    l->damaged = !good;
    return good;
}

enum rc v2_load_end(struct v2_loader *l)
{
    struct v2_store *s = l->store;
    buf_fini(&l->nodes);
    note_saved(s);
    if (l->damaged)
        return RC_CORRUPT;
    /* Each event stores a digest of all nodes at that time. The last event's digest must match the
     * loaded nodes. */
    bool whole =
        l->index == 0 || (s->index == l->index && v2_history_at(s, s->index)->digest == s->digest);
    return whole ? RC_OK : RC_CORRUPT;
}

void v2_salvage_row(struct v2_loader *l, struct slice key, struct slice value)
{
    struct v2_store *s = l->store;
    struct rd k = {.in = key};
    struct rd r = {.in = value};
    unsigned kind = rd_u8(&k);
    uint64_t number = rd_u64_big(&k);
    if (kind != ROW_NODE) {
        s->index = max_u64(s->index, kind == ROW_EVENT ? number : rd_varint(&r));
        return;
    }
    l->index = INT64_MAX;
    s->next_id = number + 1;
    const struct node *n = load_node(l, number, &r) ? loaded(l, number) : NULL;
    if (n)
        s->index = max_u64(s->index, n->is.modified);
}

/* A stored history must end with an event that has the digest of all nodes. So add such an event,
 * of a kind that clients do not see. */
void v2_salvage_end(struct v2_loader *l)
{
    struct v2_store *s = l->store;
    buf_fini(&l->nodes);
    s->oldest = s->admin_index = ++s->index;
    const struct event e = {.digest = s->digest,
                            .path = SLICE_LIT(""),
                            .node = {.created = s->index, .modified = s->index}};
    v2_history_add(s, v2_event_copy(&e));
}
