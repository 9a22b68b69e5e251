#include "etcd/client/v2_keys.h"

#include "core/base/mem.h"
#include "etcd/client/v2_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Requests; query fields are sorted by name, as Go sends them ---- */

static void append_number(const char *name, uint64_t v, struct buf *out)
{
    char digits[24];
    snprintf(digits, sizeof(digits), "%" PRIu64, v);
    client_v2_append_field(name, slice_str(digits), out);
}

static void append_bool(const char *name, bool v, struct buf *out)
{
    client_v2_append_field(name, slice_str(v ? "true" : "false"), out);
}

/* The key is normalized separately from the prefix, so that ".." cannot escape from the prefix. */
static void append_key(const char *prefix, struct slice key, struct buf *out)
{
    client_v2_append_path(slice_str(prefix ? prefix : "/v2/keys"), out);
    if (key.n > 0) {
        out->n -= out->p[out->n - 1] == '/';
        client_v2_append_path(key, out);
    }
    buf_append_u8(out, '?');
}

static void append_query(const struct client_v2_op *op, struct buf *out)
{
    if (op->verb == CLIENT_V2_GET) {
        append_bool("quorum", op->quorum, out);
        append_bool("recursive", op->recursive, out);
        append_bool("sorted", op->sorted, out);
        return;
    }
    if (op->dir)
        append_bool("dir", true, out);
    if (op->exists != CLIENT_V2_ANYWAY)
        append_bool("prevExist", op->exists == CLIENT_V2_IF_THERE, out);
    if (op->prev_index > 0)
        append_number("prevIndex", op->prev_index, out);
    if (op->prev_value.n > 0)
        client_v2_append_field("prevValue", op->prev_value, out);
    if (op->recursive)
        append_bool("recursive", true, out);
    out->n -= out->p[out->n - 1] == '?';
}

struct client_v2_call *client_v2_keys_begin(struct client_v2 *c, const struct client_v2_op *op)
{
    static const char *const methods[] = {[CLIENT_V2_GET] = "GET",
                                          [CLIENT_V2_SET] = "PUT",
                                          [CLIENT_V2_IN_ORDER] = "POST",
                                          [CLIENT_V2_DELETE] = "DELETE"};
    AUTO(buf_fini) struct buf target = {0};
    AUTO(buf_fini) struct buf form = {0};
    bool sets = op->verb == CLIENT_V2_SET || op->verb == CLIENT_V2_IN_ORDER;
    append_key(op->prefix, op->key, &target);
    append_query(op, &target);
    if (sets && op->ttl_s > 0)
        append_number("ttl", op->ttl_s, &form);
    if (sets && !op->dir)
        client_v2_append_field("value", op->value, &form);
    return client_v2_begin(c,
                           &(struct client_v2_request){.method = methods[op->verb],
                                                       .target = buf_slice(&target),
                                                       .content_type = sets ? CLIENT_V2_FORM : NULL,
                                                       .body = buf_slice(&form),
                                                       .deadline_ns = op->deadline_ns});
}

/* ---- Responses ---- */

static void read_node(struct client_v2_json *j, unsigned depth, struct client_v2_node *out);

/* NOLINTNEXTLINE(misc-no-recursion): the depth is limited to CLIENT_V2_DEPTH_MAX */
static void read_nodes(struct client_v2_json *j, unsigned depth, struct client_v2_node *dir)
{
    struct buf all = {0};
    if (depth > CLIENT_V2_DEPTH_MAX)
        json_fail(&j->lex, RC_LIMIT, j->lex.at,
                  "directories in the v2 response are nested too deeply");
    for (bool first = true; client_v2_json_element(j, &first);) {
        struct client_v2_node node;
        read_node(j, depth, &node);
        buf_append(&all, &node, sizeof(node));
    }
    dir->nodes_n = all.n / sizeof(*dir->nodes);
    dir->nodes = client_v2_json_keep(j, &all);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static void read_node(struct client_v2_json *j, unsigned depth, struct client_v2_node *out)
{
    struct slice name;
    *out = (struct client_v2_node){0};
    out->key = out->value = out->expiration = SLICE_LIT("");
    for (bool first = true; client_v2_json_member(j, &first, &name);) {
        if (slice_eq(name, SLICE_LIT("key")))
            out->key = client_v2_json_text(j);
        else if (slice_eq(name, SLICE_LIT("value")))
            out->value = client_v2_json_text(j);
        else if (slice_eq(name, SLICE_LIT("dir")))
            out->dir = client_v2_json_bool(j);
        else if (slice_eq(name, SLICE_LIT("nodes")))
            read_nodes(j, depth + 1, out);
        else if (slice_eq(name, SLICE_LIT("createdIndex")))
            out->created_index = client_v2_json_number(j);
        else if (slice_eq(name, SLICE_LIT("modifiedIndex")))
            out->modified_index = client_v2_json_number(j);
        else if (slice_eq(name, SLICE_LIT("expiration")))
            out->expiration = client_v2_json_text(j);
        else if (slice_eq(name, SLICE_LIT("ttl")))
            out->ttl_s = client_v2_json_number(j);
        else
            client_v2_json_skip(j);
    }
}

static struct client_v2_node *new_node(struct client_v2_json *j)
{
    if (json_take_word(&j->lex, "null"))
        return NULL;
    struct client_v2_node *node = arena_alloc(j->arena, sizeof(*node));
    read_node(j, 0, node);
    return node;
}

static enum rc read_refusal(const struct client_v2_answer *a, struct client_v2_failure *f)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct client_v2_json j = {.lex.all = a->body, .arena = &arena, .of_keys = true};
    struct slice message = SLICE_LIT("");
    struct slice cause = SLICE_LIT("");
    struct slice name;
    uint64_t code = 0;
    uint64_t index = 0;
    for (bool first = true; client_v2_json_member(&j, &first, &name);) {
        if (slice_eq(name, SLICE_LIT("errorCode")))
            code = client_v2_json_number(&j);
        else if (slice_eq(name, SLICE_LIT("message")))
            message = client_v2_json_text(&j);
        else if (slice_eq(name, SLICE_LIT("cause")))
            cause = client_v2_json_text(&j);
        else if (slice_eq(name, SLICE_LIT("index")))
            index = client_v2_json_number(&j);
        else
            client_v2_json_skip(&j);
    }
    if (client_v2_json_end(&j, f) != RC_OK)
        return RC_MALFORMED;
    client_v2_fail(f, RC_INVALID, "%" PRIu64 ": %s (%s) [%" PRIu64 "]", code,
                   (const char *)message.p, (const char *)cause.p, index);
    f->code = code <= UINT16_MAX ? (unsigned)code : 0;
    return RC_INVALID;
}

enum rc client_v2_keys_read(const struct client_v2_answer *a, struct arena *arena,
                            struct client_v2_event *out, struct client_v2_failure *f)
{
    struct client_v2_json j = {.lex.all = a->body, .arena = arena, .of_keys = true};
    struct client_v2_event e = {.action = SLICE_LIT(""), .index = a->index};
    struct slice name;
    if (a->status != 200 && a->status != 201)
        return read_refusal(a, f);
    if (a->body.n == 0)
        return client_v2_fail(f, RC_MALFORMED, "client: response body is empty");
    for (bool first = true; client_v2_json_member(&j, &first, &name);) {
        if (slice_eq(name, SLICE_LIT("action")))
            e.action = client_v2_json_text(&j);
        else if (slice_eq(name, SLICE_LIT("node")))
            e.node = new_node(&j);
        else if (slice_eq(name, SLICE_LIT("prevNode")))
            e.prev_node = new_node(&j);
        else
            client_v2_json_skip(&j);
    }
    if (!e.node)
        json_fail_syntax(&j.lex, 0, "the v2 response has no \"node\" field");
    enum rc rc = client_v2_json_end(&j, f);
    if (rc == RC_OK)
        *out = e;
    return rc;
}

enum rc client_v2_keys_next(struct client_v2_call *call, struct arena *arena,
                            struct client_v2_event *out, struct client_v2_failure *f)
{
    struct client_v2_answer a;
    enum rc rc = client_v2_next(call, &a, f);
    return rc == RC_OK ? client_v2_keys_read(&a, arena, out, f) : rc;
}

enum rc client_v2_keys(struct client_v2 *c, const struct client_v2_op *op, struct arena *arena,
                       struct client_v2_event *out, struct client_v2_failure *f)
{
    struct client_v2_call *call = client_v2_keys_begin(c, op);
    struct client_v2_answer a;
    enum rc rc = client_v2_await(call, &a, f);
    if (rc == RC_OK)
        rc = client_v2_keys_read(&a, arena, out, f);
    client_v2_call_free(call);
    return rc;
}

/* ---- Watches ---- */

struct client_v2_watch {
    struct client_v2 *client;
    struct client_v2_call *call;
    struct buf target; /* the path and query fields that all requests share */
    struct timer backoff;
    uint64_t wait_index; /* index of the next event; 0 waits for the next change */
    bool inferred;       /* wait_index came from a response without an event (see note_silence) */
    bool stream;
};

static void on_backoff(struct timer *t)
{
    client_v2_changed(CONTAINER_OF(t, struct client_v2_watch, backoff)->client);
}

struct client_v2_watch *client_v2_watch_new(struct client_v2 *c,
                                            const struct client_v2_watch_options *opt)
{
    struct client_v2_watch *w = mem_zalloc(sizeof(*w));
    w->client = c;
    w->backoff.fire = on_backoff;
    w->wait_index = opt->after_index ? opt->after_index + 1 : 0;
    w->stream = opt->stream && w->wait_index == 0;
    append_key(opt->prefix, opt->key, &w->target);
    append_bool("recursive", opt->recursive, &w->target);
    return w;
}

void client_v2_watch_free(struct client_v2_watch *w)
{
    if (!w)
        return;
    timer_stop(client_v2_loop(w->client)->timers, &w->backoff);
    client_v2_call_free(w->call);
    buf_fini(&w->target);
    free(w);
}

static void send_watch(struct client_v2_watch *w)
{
    size_t fixed = w->target.n;
    if (w->stream)
        append_bool("stream", true, &w->target);
    append_bool("wait", true, &w->target);
    append_number("waitIndex", w->wait_index, &w->target);
    w->call =
        client_v2_begin(w->client, &(struct client_v2_request){.method = "GET",
                                                               .target = buf_slice(&w->target),
                                                               .waits = true,
                                                               .deadline_ns = BLOCKING_FOREVER});
    w->target.n = fixed;
}

/* A watch request has ended without an event, and will be sent again. `index` is the server's index
 * when that request began. If the watch has no start index yet, continue after `index`, so that a
 * change between the two requests is not missed. */
static void note_silence(struct client_v2_watch *w, uint64_t index)
{
    if (w->wait_index == 0 && index > 0) {
        w->wait_index = index + 1;
        w->inferred = true;
    }
}

enum rc client_v2_watch_next(struct client_v2_watch *w, struct arena *arena,
                             struct client_v2_event *out, struct client_v2_failure *f)
{
    struct client_v2_answer a;
    if (timer_active(&w->backoff))
        return RC_AGAIN;
    if (!w->call)
        send_watch(w);
    enum rc rc = client_v2_next(w->call, &a, f);
    if (rc == RC_OK)
        rc = client_v2_keys_read(&a, arena, out, f);
    if (rc == RC_OK) {
        w->wait_index = out->node->modified_index + 1;
        w->inferred = false;
    }
    if (rc == RC_AGAIN || (rc == RC_OK && w->stream))
        return rc;
    client_v2_call_free(w->call);
    w->call = NULL;
    if (rc == RC_END) {
        note_silence(w, a.index);
    } else if (rc == RC_INVALID && f->code == CLIENT_V2_INDEX_CLEARED && w->inferred) {
        /* The start index, which note_silence chose, is no longer in the server's event history
         * because other keys have changed too often. Wait for the next change instead. */
        w->wait_index = 0;
        w->inferred = false;
        rc = RC_END;
    }
    w->stream &= w->wait_index == 0;
    if (rc != RC_END)
        return rc;
    timer_start(client_v2_loop(w->client)->timers, &w->backoff,
                blocking_deadline(CLIENT_V2_BACKOFF_MS));
    return RC_AGAIN;
}
