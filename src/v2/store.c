#include "v2/store.h"

#include "base/mem.h"
#include "v2/inner.h"
#include "v2/path.h"
#include "v2/text.h"

#include <stdlib.h>

struct v2_store *v2_store_new(struct rng *rng)
{
    struct v2_store *s = mem_zalloc(sizeof(*s));
    s->index = s->admin_index = s->saved_index = V2_FIRST_INDEX;
    s->oldest = s->saved_oldest = V2_FIRST_INDEX + 1;
    v2_tree_init(s, rng);
    map_init(&s->waiters, rng);
    list_init(&s->due);
    return s;
}

void v2_store_free(struct v2_store *s)
{
    if (!s)
        return;
    v2_waiters_fini(s);
    v2_history_fini(s);
    v2_tree_fini(s);
    free(s);
}

/* ---- GET ---- */

/* The first child of dir behind `item` that is not hidden; NULL: there is none. */
static struct node *shown_after(struct node *dir, const struct list *item)
{
    for (struct list *i = item->next; i != &dir->children; i = i->next) {
        struct node *n = CONTAINER_OF(i, struct node, sibling);
        if (n->name[0] != '_')
            return n;
    }
    return NULL;
}

/* End n, and each directory that ends with it. Returns the node to begin next; NULL: top has
 * ended. */
static struct node *end_nodes(const struct node *top, struct node *n, struct buf *path,
                              struct buf *json)
{
    for (;; n = n->parent) {
        v2_node_json_end(json, &n->is);
        if (n == top)
            return NULL;
        path->n -= 1 + n->name_n;
        struct node *next = shown_after(n->parent, &n->sibling);
        if (next)
            return next;
        v2_json_close(json, ']');
    }
}

/* False: json has grown beyond `end`. */
static bool list_dir(struct node *top, struct slice top_path, const struct v2_query *q, size_t end,
                     struct buf *json)
{
    AUTO(buf_fini) struct buf path = {0};
    buf_append_slice(&path, top_path);
    for (struct node *n = top; n && json->n <= end;) {
        struct node *child = NULL;
        if (n != top) {
            buf_append_u8(&path, '/');
            buf_append_slice(&path, node_name(n));
        }
        v2_node_json_begin(json, buf_slice(&path), &n->is, true, q->now_ns);
        if (n == top || q->recursive) {
            v2_tree_sort(n);
            child = shown_after(n, &n->children);
        }
        if (child)
            buf_append_str(json, "\"nodes\":[");
        n = child ? child : end_nodes(top, n, &path, json);
    }
    return json->n <= end;
}

static bool get_json(struct node *n, struct slice path, const struct v2_query *q, struct buf *json)
{
    size_t begin = json->n;
    size_t room = q->room > 0 && q->room < V2_REPLY_BYTES_MAX ? q->room : V2_REPLY_BYTES_MAX;
    buf_reserve(json, 128 + path.n + n->is.value.n);
    buf_append_str(json, "{\"action\":\"get\",\"node\":");
    if (!n->is.dir) {
        v2_node_json_begin(json, path, &n->is, true, q->now_ns);
        v2_node_json_end(json, &n->is);
    } else if (!list_dir(n, path, q, begin + room, json)) {
        json->n = begin;
        return false;
    }
    json->n--;
    buf_append_str(json, "}\n");
    return true;
}

void v2_get(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out, struct buf *json)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice path = v2_path_clean(q->path, &scratch);
    struct slice cause = {0};
    *out = (struct v2_outcome){.index = s->index};
    struct node *n = v2_tree_find(s, V2_KEYS, path, &out->code, &cause);
    if (n && !get_json(n, path, q, json)) {
        out->code = V2_RAFT_INTERNAL;
        cause = SLICE_LIT("the listing is too large: ask for a directory further down, or without "
                          "recursive");
    }
    if (out->code != V2_OK)
        v2_error_json(json, out->code, cause, s->index);
    s->counts[COUNT_GET + (out->code != V2_OK)]++;
}

/* ---- For the server itself ---- */

static struct node *find(const struct v2_store *s, enum v2_root root, struct slice path)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice rest;
    struct node *n = v2_tree_walk(s, root, v2_path_clean(path, &scratch), &rest);
    return rest.n == 0 ? n : NULL;
}

static struct v2_node view_of(const struct node *n)
{
    return (struct v2_node){.name = node_name(n),
                            .value = n->is.value,
                            .dir = n->is.dir,
                            .created = n->is.created,
                            .modified = n->is.modified,
                            .expiration_ns = n->is.expiration_ns};
}

bool v2_find(const struct v2_store *s, enum v2_root root, struct slice path, struct v2_node *out)
{
    const struct node *n = find(s, root, path);
    if (n)
        *out = view_of(n);
    return n != NULL;
}

void v2_each(struct v2_store *s, enum v2_root root, struct slice path,
             bool (*fn)(void *arg, const struct v2_node *child), void *arg)
{
    struct node *dir = find(s, root, path);
    if (!dir)
        return;
    v2_tree_sort(dir);
    list_each (item, &dir->children) {
        const struct v2_node child = view_of(CONTAINER_OF(item, struct node, sibling));
        if (!fn(arg, &child))
            break;
    }
}

uint64_t v2_index(const struct v2_store *s)
{
    return s->index;
}

uint64_t v2_admin_index(const struct v2_store *s)
{
    return s->admin_index;
}

uint64_t v2_deletes(const struct v2_store *s, const struct v2_request *r)
{
    const struct node *top = r->method == V2_DELETE ? find(s, r->root, r->path) : NULL;
    uint64_t count = 0;
    if (!top || !top->parent)
        return 0;
    for (const struct node *n = top; n; n = r->recursive ? v2_tree_next(top, n) : NULL)
        count++;
    return count;
}

bool v2_digest(const struct v2_store *s, uint64_t index, uint64_t *out)
{
    if (index == s->index)
        *out = s->digest;
    else if (index >= s->oldest && index < s->index)
        *out = v2_history_at(s, index)->digest;
    else
        return false;
    return true;
}

void v2_stats_json(const struct v2_store *s, struct buf *json)
{
    static const char *const kinds[] = {"gets",   "sets",           "delete",          "update",
                                        "create", "compareAndSwap", "compareAndDelete"};
    for (unsigned i = 0; i < COUNT_EXPIRE; i++) {
        buf_printf(json, "%c\"%s%s\":", i ? ',' : '{', kinds[i / 2], i % 2 ? "Fail" : "Success");
        v2_text_number(json, s->counts[i]);
    }
    buf_append_str(json, ",\"expireCount\":");
    v2_text_number(json, s->counts[COUNT_EXPIRE]);
    buf_append_str(json, ",\"watchers\":");
    v2_text_number(json, s->counts[COUNT_WATCHERS]);
    buf_append_u8(json, '}');
}
