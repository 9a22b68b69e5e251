/* The operations that change the v2 store. Each one runs its checks in etcd's order, because the
 * order decides which error a client gets. It then changes the tree and publishes the event. */
#include "db/v2store/inner.h"
#include "db/v2store/path.h"

#include <inttypes.h>
#include <stdlib.h>

/* A new node with an expiry time before the year 2000 never expires. */
#define YEAR_2000_NS 946684800000000000

struct write {
    struct v2_store *s;
    const struct v2_request *r;
    struct slice path;
    struct v2_outcome *out;
    struct buf *json;
};

/* `bytes` is the total size of the values that the response would contain. If that exceeds the
 * request's size limit, build no response body. */
static void quote(struct write *w, size_t bytes)
{
    if (w->r->room > 0 && bytes > w->r->room)
        w->json = NULL;
}

/* Set the error outcome and append the error body. Always returns false. */
static bool reject_write(struct write *w, enum v2_code code, struct slice cause)
{
    *w->out = (struct v2_outcome){.code = code, .index = w->s->index};
    if (w->json)
        v2_error_json(w->json, code, cause, w->s->index);
    return false;
}

/* If the path is the root, which is read-only, reject the write and return true. */
static bool refuses_root(struct write *w)
{
    if (w->path.n == 0)
        reject_write(w, V2_ROOT_READ_ONLY, SLICE_LIT("/"));
    return w->path.n == 0;
}

/* Return the node at the request's path. If there is none, reject the write and return NULL. */
static struct node *find_node(struct write *w)
{
    enum v2_code code = V2_OK;
    struct slice cause = {0};
    struct node *n = v2_tree_find(w->s, w->r->root, w->path, &code, &cause);
    if (!n)
        reject_write(w, code, cause);
    return n;
}

static bool is_conditional(const struct v2_request *r)
{
    return r->prev_index != 0 || r->prev_value.n > 0;
}

static bool compare(struct write *w, const struct node *n)
{
    const struct v2_request *r = w->r;
    AUTO(buf_fini) struct buf cause = {0};
    if (n->is.dir)
        return reject_write(w, V2_NOT_FILE, w->path);
    bool other_value = r->prev_value.n > 0 && !slice_eq(r->prev_value, n->is.value);
    bool other_index = r->prev_index != 0 && r->prev_index != n->is.modified;
    if (other_value)
        quote(w, r->prev_value.n + n->is.value.n);
    if (other_value && w->json) {
        buf_append_u8(&cause, '[');
        buf_append_slice(&cause, r->prev_value);
        buf_append_str(&cause, " != ");
        buf_append_slice(&cause, n->is.value);
        buf_append_u8(&cause, ']');
    }
    if (other_index)
        buf_printf(&cause, "%s[%" PRIu64 " != %" PRIu64 "]", cause.n > 0 ? " " : "", r->prev_index,
                   n->is.modified);
    return !(other_value || other_index) || reject_write(w, V2_TEST_FAILED, buf_slice(&cause));
}

/* ---- Changes ---- */

/* Create the event for a change. Call this before the node is changed. */
static struct event *event_of(const struct write *w, enum action action, const struct node *before,
                              struct content after)
{
    after.modified = w->s->index + 1;
    return v2_event_copy(&(struct event){.action = action,
                                         .now_ns = w->r->now_ns,
                                         .path = w->path,
                                         .node = after,
                                         .prev = before ? before->is : (struct content){0}});
}

/* After the tree has changed, build the response, add the event to the history, and notify the
 * waiters. */
static void publish(struct write *w, struct event *e)
{
    struct v2_store *s = w->s;
    const struct v2_request *r = w->r;
    bool removes = e->action >= ACTION_DELETE;
    bool silent = r->root == V2_ADMIN || (r->refresh && !removes && e->action != ACTION_CREATE);
    *w->out = (struct v2_outcome){.index = ++s->index, .created = e->prev.created == 0};
    if (r->root == V2_ADMIN)
        s->admin_index = s->index;
    bool with_nodes = removes || !r->no_value;
    size_t values = e->node.value.n + e->prev.value.n;
    s->work += values;
    quote(w, with_nodes ? values : 0);
    if (w->json)
        v2_event_json(w->json, e, with_nodes);
    if (silent) {
        free(e);
        e = v2_event_copy(&(struct event){.node.modified = s->index});
    }
    e->digest = s->digest;
    v2_history_add(s, e);
    if (!silent)
        v2_waiters_notify(s, e);
}

static struct content new_content(const struct write *w, struct slice value)
{
    const struct v2_request *r = w->r;
    return (struct content){.value = r->dir ? (struct slice){0} : value,
                            .dir = r->dir,
                            .created = w->s->index + 1,
                            .modified = w->s->index + 1,
                            .expiration_ns =
                                r->expiration_ns < YEAR_2000_NS ? 0 : r->expiration_ns};
}

/* Create the node at the path `rest` below dir, and any missing parent directories. */
static void add_node(struct write *w, enum action action, struct node *dir, struct slice rest)
{
    struct v2_store *s = w->s;
    const struct content is = new_content(w, w->r->value);
    const struct content between = {.dir = true, .created = is.created, .modified = is.modified};
    while (rest.n > 0) {
        struct slice name = v2_path_take(&rest);
        dir = v2_tree_add(s, dir, name, s->next_id++, rest.n > 0 ? &between : &is);
        s->work += V2_NODE_WORK;
    }
    publish(w, event_of(w, action, NULL, is));
}

static void change_node(struct write *w, enum action action, struct node *n, struct content is)
{
    struct event *e = event_of(w, action, n, is);
    if (w->r->root == V2_KEYS)
        v2_listings_prepare(w->s, n, w->path, false);
    v2_tree_change(w->s, n, &is);
    publish(w, e);
}

/* Update a node's value and expiry time. As in etcd, a directory keeps its modified index. */
static void update_node(struct write *w, enum action action, struct node *n)
{
    struct content is = n->is;
    if (!w->r->refresh)
        is.value = w->r->value;
    if (!is.dir)
        is.modified = w->s->index + 1;
    is.expiration_ns = w->r->expiration_ns;
    change_node(w, action, n, is);
}

static void remove_node(struct write *w, enum action action, struct node *n)
{
    struct event *e =
        event_of(w, action, n, (struct content){.dir = n->is.dir, .created = n->is.created});
    if (w->r->root == V2_KEYS) {
        v2_listings_prepare(w->s, n, w->path, true);
        v2_waiters_note_removal(w->s, e, n);
    }
    v2_tree_remove(w->s, n);
    publish(w, e);
}

/* ---- Operations ----
 *
 * Each function returns true if etcd's statistics count the request as a success. etcd does that
 * for some rejected requests too. */

static bool set(struct write *w)
{
    struct slice rest;
    struct node *n = v2_tree_walk(w->s, w->r->root, w->path, &rest);
    if (rest.n > 0 && (w->r->refresh || !n->is.dir))
        /* The node does not exist, so find_node rejects the write and returns NULL. */
        return find_node(w) != NULL;
    if (refuses_root(w))
        return false;
    if (rest.n > 0)
        add_node(w, ACTION_SET, n, rest);
    else if (n->is.dir)
        return reject_write(w, V2_NOT_FILE, w->path);
    else
        change_node(w, ACTION_SET, n, new_content(w, w->r->refresh ? n->is.value : w->r->value));
    return true;
}

static bool create(struct write *w)
{
    struct slice rest;
    if (refuses_root(w))
        return false;
    struct node *n = v2_tree_walk(w->s, w->r->root, w->path, &rest);
    if (rest.n == 0)
        return reject_write(w, V2_NODE_EXIST, w->path);
    if (!n->is.dir) {
        w->s->counts[COUNT_SET + 1]++; /* etcd also counts this as a failed set */
        return reject_write(w, V2_NOT_DIR, slice_of(w->path.p, w->path.n - rest.n));
    }
    add_node(w, ACTION_CREATE, n, rest);
    return true;
}

static bool create_in_order(struct write *w)
{
    AUTO(buf_fini) struct buf path = {0};
    struct write below = *w;
    buf_append_slice(&path, w->path);
    buf_printf(&path, "/%020" PRIu64, w->s->index + 1);
    below.path = buf_slice(&path);
    return create(&below);
}

static bool update(struct write *w)
{
    if (refuses_root(w))
        return true;
    struct node *n = find_node(w);
    if (n && n->is.dir && w->r->value.n > 0)
        reject_write(w, V2_NOT_FILE, w->path);
    else if (n)
        update_node(w, ACTION_UPDATE, n);
    return n != NULL;
}

static bool compare_and_swap(struct write *w)
{
    if (refuses_root(w))
        return true;
    struct node *n = find_node(w);
    if (!n || !compare(w, n))
        return false;
    update_node(w, ACTION_COMPARE_AND_SWAP, n);
    return true;
}

static bool delete_node(struct write *w)
{
    if (refuses_root(w))
        return true;
    struct node *n = find_node(w);
    if (!n)
        return false;
    if (n->is.dir && !w->r->dir && !w->r->recursive)
        return reject_write(w, V2_NOT_FILE, w->path);
    if (!list_empty(&n->children) && !w->r->recursive)
        return reject_write(w, V2_DIR_NOT_EMPTY, w->path);
    remove_node(w, ACTION_DELETE, n);
    return true;
}

static bool compare_and_delete(struct write *w)
{
    struct node *n = find_node(w);
    if (n && compare(w, n))
        remove_node(w, ACTION_COMPARE_AND_DELETE, n);
    return n != NULL;
}

static void expire(struct v2_store *s, const struct v2_request *request, struct v2_outcome *out)
{
    int64_t now_ns = request->now_ns;
    AUTO(buf_fini) struct buf path = {0};
    size_t before = s->nodes.n;
    for (unsigned i = 0; i < V2_EXPIRE_MAX && before - s->nodes.n < V2_REMOVE_AT_ONCE; i++) {
        struct node *n = v2_tree_take_expired(s, now_ns);
        if (!n)
            break;
        buf_clear(&path);
        const struct v2_request r = {.root = v2_tree_path(n, &path), .now_ns = now_ns};
        s->counts[COUNT_EXPIRE]++;
        if (request->on_expired)
            request->on_expired(request->arg, buf_slice(&path), n->is.dir);
        remove_node(&(struct write){s, &r, buf_slice(&path), out, NULL}, ACTION_EXPIRE, n);
    }
    *out = (struct v2_outcome){.index = s->index};
}

static void count(struct v2_store *s, enum count what, bool success)
{
    s->counts[what + !success]++;
}

void v2_apply(struct v2_store *s, const struct v2_request *r, struct v2_outcome *out,
              struct buf *json)
{
    struct write w = {s, r, r->path, out, json};
    size_t begin = json ? json->n : 0;
    v2_tidy(s, SIZE_MAX);
    if (r->method == V2_EXPIRE)
        expire(s, r, out);
    else if (r->admin_index != 0 && r->admin_index != s->admin_index)
        reject_write(&w, V2_TEST_FAILED, SLICE_LIT("users or roles changed during the request"));
    else if (r->method == V2_POST)
        count(s, COUNT_CREATE, create_in_order(&w));
    else if (r->method == V2_DELETE && is_conditional(r))
        count(s, COUNT_COMPARE_AND_DELETE, compare_and_delete(&w));
    else if (r->method == V2_DELETE)
        count(s, COUNT_DELETE, delete_node(&w));
    else if (r->prev_exist == V2_EXIST_NO)
        count(s, COUNT_CREATE, create(&w));
    else if (is_conditional(r))
        count(s, COUNT_COMPARE_AND_SWAP, compare_and_swap(&w));
    else if (r->prev_exist == V2_EXIST_YES)
        count(s, COUNT_UPDATE, update(&w));
    else
        count(s, COUNT_SET, set(&w));
    s->work += json ? json->n - begin : 0;
}
