/* Formats v2 events as JSON, and keeps the history of recent events. */
#include "core/base/mem.h"
#include "core/text/json_write.h"
#include "db/v2store/inner.h"
#include "db/v2store/text.h"

#include <stdlib.h>

#define NS_A_SECOND 1000000000

/* ---- JSON ---- */

static void number_field(struct buf *out, const char *name, uint64_t v)
{
    if (v == 0)
        return;
    buf_append_str(out, name);
    json_unsigned(out, v);
    buf_append_u8(out, ',');
}

/* Return the remaining TTL in seconds, rounded up. It can be negative for an expired node that has
 * not been removed yet. */
static int64_t ttl_of(int64_t expiration_ns, int64_t now_ns)
{
    int64_t left;
    if (__builtin_sub_overflow(expiration_ns, now_ns, &left))
        left = expiration_ns < now_ns ? INT64_MIN : INT64_MAX;
    return left / NS_A_SECOND + (left % NS_A_SECOND > 0);
}

void v2_node_json_begin(struct buf *out, struct slice path, const struct content *is,
                        bool has_value, int64_t now_ns)
{
    buf_append_u8(out, '{');
    if (path.n > 0) {
        buf_append_str(out, "\"key\":");
        json_quote(out, JSON_V2, path);
        buf_append_u8(out, ',');
    }
    if (is->dir) {
        buf_append_str(out, "\"dir\":true,");
    } else if (has_value) {
        buf_append_str(out, "\"value\":");
        json_quote(out, JSON_V2, is->value);
        buf_append_u8(out, ',');
    }
    if (is->expiration_ns == 0)
        return;
    int64_t ttl = ttl_of(is->expiration_ns, now_ns);
    buf_append_str(out, "\"expiration\":");
    v2_text_time(out, is->expiration_ns);
    buf_append_u8(out, ',');
    number_field(out, ttl < 0 ? "\"ttl\":-" : "\"ttl\":", (uint64_t)(ttl < 0 ? -ttl : ttl));
}

void v2_json_close(struct buf *out, uint8_t c)
{
    out->p[out->n - 1] = c;
    buf_append_u8(out, ',');
}

void v2_node_json_end(struct buf *out, const struct content *is)
{
    number_field(out, "\"modifiedIndex\":", is->modified);
    number_field(out, "\"createdIndex\":", is->created);
    v2_json_close(out, '}');
}

void v2_event_json(struct buf *out, const struct event *e, bool with_nodes)
{
    static const char *const names[ACTION_COUNT] = {
        [ACTION_SILENT] = "",
        [ACTION_SET] = "set",
        [ACTION_CREATE] = "create",
        [ACTION_UPDATE] = "update",
        [ACTION_COMPARE_AND_SWAP] = "compareAndSwap",
        [ACTION_DELETE] = "delete",
        [ACTION_COMPARE_AND_DELETE] = "compareAndDelete",
        [ACTION_EXPIRE] = "expire",
    };
    buf_reserve(out, 256 + 2 * e->path.n + e->node.value.n + e->prev.value.n);
    buf_append_str(out, "{\"action\":\"");
    buf_append_str(out, names[e->action]);
    buf_append_str(out, "\",");
    if (with_nodes) {
        buf_append_str(out, "\"node\":");
        v2_node_json_begin(out, e->path, &e->node, e->action < ACTION_DELETE, e->now_ns);
        v2_node_json_end(out, &e->node);
    }
    if (with_nodes && e->prev.created != 0) {
        buf_append_str(out, "\"prevNode\":");
        v2_node_json_begin(out, e->path, &e->prev, true, e->now_ns);
        v2_node_json_end(out, &e->prev);
    }
    out->n--;
    buf_append_str(out, "}\n");
}

/* ---- The history ---- */

/* Return the size that an event counts towards the history limit. It must not depend on the
 * platform, because all members must keep the same events. */
static size_t event_bytes(const struct event *e)
{
    return V2_NODE_BYTES + e->path.n + e->node.value.n + e->prev.value.n;
}

static uint8_t *move_to(uint8_t *at, struct slice *s)
{
    if (s->n > 0)
        memcpy(at, s->p, s->n);
    s->p = at;
    return at + s->n;
}

struct event *v2_event_copy(const struct event *e)
{
    struct event *copy = mem_alloc(sizeof(*copy) + e->path.n + e->node.value.n + e->prev.value.n);
    *copy = *e;
    uint8_t *at = move_to((uint8_t *)(copy + 1), &copy->path);
    move_to(move_to(at, &copy->node.value), &copy->prev.value);
    return copy;
}

static void forget_oldest(struct v2_store *s)
{
    struct event **slot = &s->history[s->oldest++ % V2_HISTORY_EVENTS];
    s->history_bytes -= event_bytes(*slot);
    free(*slot);
    *slot = NULL;
}

void v2_shorten_history(struct v2_store *s, size_t bytes)
{
    while (s->history_bytes > bytes && s->oldest < s->index)
        forget_oldest(s);
}

void v2_history_add(struct v2_store *s, struct event *e)
{
    if (s->index - s->oldest == V2_HISTORY_EVENTS)
        forget_oldest(s);
    s->history[s->index % V2_HISTORY_EVENTS] = e;
    s->history_bytes += event_bytes(e);
    v2_shorten_history(s, V2_HISTORY_BYTES_MAX);
}

void v2_history_fini(struct v2_store *s)
{
    for (size_t i = 0; i < V2_HISTORY_EVENTS; i++)
        free(s->history[i]);
}
