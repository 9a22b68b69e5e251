#include "db/v2store/store.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/text/json_write.h"
#include "db/v2store/inner.h"
#include "db/v2store/listing.h"
#include "db/v2store/path.h"

#include <stdlib.h>

struct v2_store *v2_store_new(struct rng *rng)
{
    struct v2_store *s = mem_zalloc(sizeof(*s));
    s->index = s->admin_index = s->saved_index = V2_FIRST_INDEX;
    s->oldest = s->saved_oldest = V2_FIRST_INDEX + 1;
    v2_tree_init(s, rng);
    map_init(&s->waiters, rng);
    list_init(&s->due);
    list_init(&s->listings);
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

static void list_dir(struct v2_store *s, const struct v2_query *q, struct buf *json)
{
    struct v2_listing *l = v2_listing_make(s, q);
    enum rc rc = v2_listing_read(l, SIZE_MAX, json);
    must(rc == RC_END);
    v2_listing_free(l);
}

static void get_value(const struct node *n, struct slice path, int64_t now_ns, struct buf *json)
{
    buf_reserve(json, 128 + path.n + n->is.value.n);
    buf_append_str(json, GET_JSON_BEGIN);
    v2_node_json_begin(json, path, &n->is, true, now_ns);
    v2_node_json_end(json, &n->is);
    json->n--;
    buf_append_str(json, "}\n");
}

bool v2_get_value(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out,
                  struct buf *json)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice path = v2_path_clean(q->path, &scratch);
    struct slice cause = {0};
    *out = (struct v2_outcome){.index = s->index};
    struct node *n = v2_tree_find(s, V2_KEYS, path, &out->code, &cause);
    if (n && n->is.dir)
        return false;
    s->counts[COUNT_GET + !n]++;
    if (json && n)
        get_value(n, path, q->now_ns, json);
    else if (json)
        v2_error_json(json, out->code, cause, s->index);
    return true;
}

void v2_get(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out, struct buf *json)
{
    if (v2_get_value(s, q, out, json))
        return;
    s->counts[COUNT_GET]++;
    if (json)
        list_dir(s, q, json);
}

/* ---- Queries for the server's own use ---- */

static struct node *find_node(const struct v2_store *s, enum v2_root root, struct slice path)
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
    const struct node *n = find_node(s, root, path);
    if (n)
        *out = view_of(n);
    return n != NULL;
}

void v2_each(struct v2_store *s, enum v2_root root, struct slice path,
             bool (*fn)(void *arg, const struct v2_node *child), void *arg)
{
    struct node *dir = find_node(s, root, path);
    if (!dir)
        return;
    while (v2_tree_sort_one(dir, UINT64_MAX))
        continue;
    list_each (item, &dir->children) {
        const struct v2_node child = view_of(CONTAINER_OF(item, struct node, sibling));
        if (!fn(arg, &child))
            break;
    }
}

uint64_t v2_children(const struct v2_store *s, enum v2_root root, struct slice path, uint64_t max)
{
    const struct node *dir = find_node(s, root, path);
    uint64_t n = 0;
    if (!dir)
        return 0;
    for (const struct list *i = dir->children.next; i != &dir->children && n < max; i = i->next)
        n++;
    return n;
}

uint64_t v2_index(const struct v2_store *s)
{
    return s->index;
}

uint64_t v2_admin_index(const struct v2_store *s)
{
    return s->admin_index;
}

uint64_t v2_work(const struct v2_store *s)
{
    return s->work;
}

uint64_t v2_deletes(const struct v2_store *s, const struct v2_request *r, uint64_t max)
{
    const struct node *top = r->method == V2_DELETE ? find_node(s, r->root, r->path) : NULL;
    return top && top->parent ? v2_tree_count(top, r->recursive ? max : 1) : 0;
}

uint64_t v2_nodes(const struct v2_store *s)
{
    return s->nodes.n;
}

bool v2_digest(struct v2_store *s, uint64_t index, uint64_t *out)
{
    v2_tidy(s, SIZE_MAX);
    if (index == s->index)
        *out = s->digest;
    else if (index >= s->oldest && index < s->index)
        *out = v2_history_at(s, index)->digest;
    else
        return false;
    return true;
}

bool v2_digest_if_tidy(struct v2_store *s, uint64_t index, uint64_t *out)
{
    return v2_is_tidy(s) && v2_digest(s, index, out);
}

struct v2_write_counts v2_write_counts(const struct v2_store *s)
{
    static const char *const actions[V2_WRITE_KINDS] = {
        "set", "delete", "update", "create", "compareAndSwap", "compareAndDelete"};
    struct v2_write_counts t = {.expired = s->counts[COUNT_EXPIRE]};
    for (size_t i = 0; i < V2_WRITE_KINDS; i++) {
        t.writes[i].action = actions[i];
        t.writes[i].n = s->counts[COUNT_SET + 2 * i] + s->counts[COUNT_SET + 2 * i + 1];
    }
    return t;
}

void v2_stats_json(const struct v2_store *s, struct buf *json)
{
    static const char *const names[COUNT_EXPIRE] = {"getsSuccess",
                                                    "getsFail",
                                                    "setsSuccess",
                                                    "setsFail",
                                                    "deleteSuccess",
                                                    "deleteFail",
                                                    "updateSuccess",
                                                    "updateFail",
                                                    "createSuccess",
                                                    "createFail",
                                                    "compareAndSwapSuccess",
                                                    "compareAndSwapFail",
                                                    "compareAndDeleteSuccess",
                                                    "compareAndDeleteFail"};
    struct json_writer w = json_begin(json, JSON_V2);
    for (unsigned i = 0; i < COUNT_EXPIRE; i++)
        JSON_PUT(&w, names[i], U64(s->counts[i]));
    JSON_PUT(&w, "expireCount", U64(s->counts[COUNT_EXPIRE]), "watchers",
             U64(s->counts[COUNT_WATCHERS]));
    json_finish(&w);
}
