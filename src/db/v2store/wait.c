#include "db/v2store/wait.h"

#include "core/base/mem.h"
#include "db/v2store/inner.h"
#include "db/v2store/path.h"

#include <inttypes.h>
#include <stdlib.h>

/* All waiters that watch one path. */
struct v2_waiters {
    struct map_node by_path;
    struct list all;
    size_t path_n;
    uint8_t path[];
};

static struct v2_waiters *group_of(struct map_node *n)
{
    return CONTAINER_OF(n, struct v2_waiters, by_path);
}

static struct slice path_of(const struct v2_waiters *g)
{
    return slice_of(g->path, g->path_n);
}

static struct v2_waiters *group_at(const struct v2_store *s, uint64_t hash, struct slice path)
{
    for (struct map_node *i = map_find(&s->waiters, hash); i; i = map_find_next(i))
        if (slice_eq(path_of(group_of(i)), path))
            return group_of(i);
    return NULL;
}

static size_t bytes_of(struct slice path)
{
    return sizeof(struct v2_waiter) + sizeof(struct v2_waiters) + path.n;
}

/* ---- Registering and cancelling waiters ---- */

/* Return the oldest index that a watch may start from. etcd uses the indexes up to V2_FIRST_INDEX
 * for its own setup. They count as part of the history, although no events are stored for them. */
static uint64_t history_start(const struct v2_store *s)
{
    if (s->oldest > V2_FIRST_INDEX + 1)
        return s->oldest;
    return s->index > V2_HISTORY_EVENTS ? s->index - V2_HISTORY_EVENTS + 1 : 1;
}

static void join(struct v2_store *s, struct v2_waiter *w, struct slice path)
{
    uint64_t hash = s->roots[V2_KEYS]->by_path.hash;
    for (struct slice rest = path; rest.n > 0;)
        hash = v2_tree_hash(s, hash, v2_path_take(&rest));
    struct v2_waiters *g = group_at(s, hash, path);
    if (!g) {
        g = mem_alloc(sizeof(*g) + path.n);
        g->path_n = path.n;
        if (path.n > 0)
            memcpy(g->path, path.p, path.n);
        list_init(&g->all);
        map_add(&s->waiters, &g->by_path, hash);
    }
    w->store = s;
    w->group = g;
    w->paused = true;
    w->notified = false;
    list_init(&w->due);
    list_add_tail(&g->all, &w->link);
    s->waiter_bytes += bytes_of(path);
    s->counts[COUNT_WATCHERS]++;
}

void v2_wait(struct v2_store *s, struct v2_waiter *w, struct slice path, struct v2_outcome *out,
             struct buf *json)
{
    AUTO(buf_fini) struct buf scratch = {0};
    AUTO(buf_fini) struct buf cause = {0};
    path = v2_path_clean(path, &scratch);
    *out = (struct v2_outcome){.index = s->index};
    if (w->since == 0)
        w->since = s->index + 1;
    if (w->since < history_start(s)) {
        out->code = V2_EVENT_INDEX_CLEARED;
        buf_printf(&cause, "the requested history has been cleared [%" PRIu64 "/%" PRIu64 "]",
                   history_start(s), w->since);
    } else if (s->waiter_bytes + bytes_of(path) > V2_WAITER_BYTES_MAX) {
        out->code = V2_RAFT_INTERNAL;
        buf_append_str(&cause,
                       "this member has too many v2 watchers: try again, or use another member");
    }
    if (out->code == V2_OK)
        join(s, w, path);
    else
        v2_error_json(json, out->code, buf_slice(&cause), s->index);
}

void v2_wait_cancel(struct v2_waiter *w)
{
    struct v2_store *s = w->store;
    if (!s)
        return;
    w->store = NULL;
    list_remove(&w->link);
    list_remove(&w->due);
    s->waiter_bytes -= bytes_of(path_of(w->group));
    s->counts[COUNT_WATCHERS]--;
    if (list_empty(&w->group->all)) {
        map_remove(&s->waiters, &w->group->by_path);
        free(w->group);
    }
}

void v2_waiters_fini(struct v2_store *s)
{
    for (struct map_node *i = map_after(&s->waiters, NULL), *next; i; i = next) {
        next = map_after(&s->waiters, i);
        list_each (item, &group_of(i)->all)
            CONTAINER_OF(item, struct v2_waiter, link)->store = NULL;
        free(group_of(i));
    }
    map_fini(&s->waiters);
}

/* ---- Delivering events ---- */

/* Deliver one event. Returns true if the waiter still exists and accepts more events. */
static bool notify_waiter(struct v2_waiter *w, const struct event *e, struct slice json)
{
    struct list alive; /* becomes empty if the callback cancels w */
    w->store->work += json.n;
    if (!w->stream) {
        v2_wait_cancel(w);
        (void)w->event(w, json);
        return false;
    }
    list_init(&alive);
    list_remove(&w->due);
    list_add_tail(&alive, &w->due);
    w->since = e->node.modified + 1;
    w->notified = true;
    bool more = w->event(w, json);
    if (!list_pop(&alive))
        return false;
    w->paused = !more;
    return more;
}

/* Return true if the path contains a hidden name (beginning with "_") after its first `from`
 * bytes. */
static bool is_hidden(struct slice path, size_t from)
{
    for (size_t i = from; i + 1 < path.n; i++)
        if (path.p[i] == '/' && path.p[i + 1] == '_')
            return true;
    return false;
}

/* Return true if an event in the history matches the waiter. Until the waiter has received its
 * first event, use the looser rules of etcd's history search. Under those rules, hidden nodes
 * match, and the removal of directory /a also matches a watch on /ab. */
static bool has_missed(const struct v2_waiter *w, const struct event *e)
{
    struct slice path = path_of(w->group);
    if (e->action == ACTION_SILENT)
        return false;
    if (slice_eq(e->path, path))
        return true;
    if (w->recursive && v2_path_is_below(e->path, path))
        return !w->notified || !is_hidden(e->path, path.n);
    return e->action >= ACTION_DELETE && e->prev.dir &&
           (w->notified ? v2_path_is_below(path, e->path) : slice_has_prefix(path, e->path));
}

bool v2_wait_resume(struct v2_waiter *w)
{
    const struct v2_store *s = w->store;
    AUTO(buf_fini) struct buf json = {0};
    if (!s || !w->paused)
        return true;
    if (w->since < history_start(s)) {
        v2_wait_cancel(w);
        return false;
    }
    w->paused = false;
    for (uint64_t i = w->since < s->oldest ? s->oldest : w->since; i <= s->index; i++) {
        const struct event *e = v2_history_at(s, i);
        if (!has_missed(w, e))
            continue;
        buf_clear(&json);
        v2_event_json(&json, e, true);
        if (!notify_waiter(w, e, buf_slice(&json)))
            break;
    }
    return true;
}

/* Mark the matching waiters in g for notification. As in etcd, a streaming watch on the path of a
 * removed node is marked twice, and gets the event twice. */
static void note(struct v2_store *s, struct v2_waiters *g, const struct event *e, bool all)
{
    list_each (item, &g->all) {
        struct v2_waiter *w = CONTAINER_OF(item, struct v2_waiter, link);
        if (w->paused || e->node.modified < w->since || !(all || w->recursive))
            continue;
        if (list_empty(&w->due)) {
            w->times = 0;
            list_add_tail(&s->due, &w->due);
        }
        w->times++;
    }
}

/* Mark the waiters that watch a removed directory or a path below it. This is used for large
 * directories: it iterates over the waiters instead of over the directory's nodes. */
static void note_all_within(struct v2_store *s, const struct event *e)
{
    for (struct map_node *i = map_after(&s->waiters, NULL); i; i = map_after(&s->waiters, i)) {
        struct slice path = path_of(group_of(i));
        struct slice rest;
        if (!slice_eq(path, e->path) && !v2_path_is_below(path, e->path))
            continue;
        (void)v2_tree_walk(s, V2_KEYS, path, &rest);
        if (rest.n == 0)
            note(s, group_of(i), e, true);
    }
}

void v2_waiters_note_removal(struct v2_store *s, const struct event *e, const struct node *top)
{
    AUTO(buf_fini) struct buf path = {0};
    if (s->waiters.n > 0 && v2_tree_count(top, V2_REMOVE_AT_ONCE) == V2_REMOVE_AT_ONCE) {
        note_all_within(s, e);
        return;
    }
    for (const struct node *n = top; n && s->waiters.n > 0; n = v2_tree_next(top, n)) {
        if (!map_find(&s->waiters, n->by_path.hash))
            continue;
        buf_clear(&path);
        (void)v2_tree_path(n, &path);
        struct v2_waiters *g = group_at(s, n->by_path.hash, buf_slice(&path));
        if (g)
            note(s, g, e, true);
    }
}

static void note_path(struct v2_store *s, const struct event *e)
{
    uint64_t hash = s->roots[V2_KEYS]->by_path.hash;
    for (struct slice rest = e->path;; hash = v2_tree_hash(s, hash, v2_path_take(&rest))) {
        struct slice path = slice_of(e->path.p, e->path.n - rest.n);
        struct v2_waiters *g = group_at(s, hash, path);
        if (g && !is_hidden(e->path, path.n))
            note(s, g, e, rest.n == 0);
        if (rest.n == 0)
            return;
    }
}

void v2_waiters_notify(struct v2_store *s, const struct event *e)
{
    AUTO(buf_fini) struct buf json = {0};
    if (s->waiters.n > 0)
        note_path(s, e);
    if (!list_empty(&s->due))
        v2_event_json(&json, e, true);
    for (struct list *item; (item = list_pop(&s->due));) {
        struct v2_waiter *w = CONTAINER_OF(item, struct v2_waiter, due);
        for (unsigned left = w->times; left > 0 && notify_waiter(w, e, buf_slice(&json));)
            left--;
    }
}
