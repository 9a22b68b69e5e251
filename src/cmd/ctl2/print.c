/* print - prints responses and errors in the formats of the v2 etcdctl. */
#include "cmd/ctl2/inner.h"
#include "core/cli/cli.h"
#include "core/text/json_write.h"

#include <inttypes.h>
#include <stdio.h>

int ctl2_print_error(int code, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("", fmt, args);
    va_end(args);
    return code;
}

bool ctl2_is_etcdctl(const struct ctl2 *c)
{
    return strcmp(c->name, "etcdctl") == 0;
}

/* v2 commands ignore the client directory, so they cannot reach the cluster that it belongs to. */
static bool missed_own_cluster(const struct ctl2 *c)
{
    const struct client_v2_failure *f = &c->failure;
    /* A TLS server may answer a plain request, or only close the connection. */
    const bool got_no_v2_answer = f->unreachable || f->unsure || f->tried > 0 ||
                                  strstr(client_v2_explanation(c->client), "the server uses TLS");
    return got_no_v2_answer && f->code == 0 && !*flag_string(c->flags, "ca-file") &&
           ctl2_is_enrolled();
}

static void explain_response(const struct ctl2 *c)
{
    const struct client_v2_failure *f = &c->failure;
    if (*client_v2_explanation(c->client)) {
        ctl2_print_error(0, "moat: %s", client_v2_explanation(c->client));
    } else if (f->tried == 0 && f->last.text[0]) {
        ctl2_print_error(0, "moat: server response: %s", f->last.text);
    } else if (strstr((const char *)f->text.p, "invalid json") ||
               strstr((const char *)f->text.p, "status code 404")) {
        ctl2_print_error(
            0, "moat: this command used the v2 API, which requires --enable-v2 on the server "
               "(etcd 3.6 and later lack it); set ETCDCTL_API=3 to use the v3 API");
        ctl2_suggest_v3(c);
    }
}

static void explain(const struct ctl2 *c)
{
    const struct client_v2_failure *f = &c->failure;
    if (ctl2_is_etcdctl(c))
        return;
    if (f->unsure)
        ctl2_print_error(
            0, "moat: the request was not retried because a server may have applied it: check "
               "the result before you repeat the command");
    if (missed_own_cluster(c)) {
        ctl2_print_error(0,
                         "moat: `%s` ran as a v2 command, but this machine is enrolled for the v3 "
                         "API only.",
                         c->line.command->is.path);
        if (flag_changed(c->flags, "endpoint"))
            ctl2_print_error(0,
                             "The flag --endpoint selects the v2 API. Did you mean --endpoints?");
        else
            ctl2_suggest_v3(c);
    } else if (!f->unsure) {
        explain_response(c);
    }
}

int ctl2_error(const struct ctl2 *c, int code)
{
    const struct client_v2_failure *f = &c->failure;
    ctl2_print_error(code, "Error:  %s", (const char *)f->text.p);
    if (f->detail.n > 0)
        ctl2_print_error(code, "%.*s", (int)f->detail.n, (const char *)f->detail.p);
    explain(c);
    return code;
}

int ctl2_failed(const struct ctl2 *c, const char *before)
{
    ctl2_print_error(0, "%s%s", before, (const char *)c->failure.text.p);
    explain(c);
    return EXIT2_ERROR;
}

void ctl2_print_line(struct slice text)
{
    fwrite(text.p, 1, text.n, stdout);
    putchar('\n');
}

void ctl2_print_list(struct client_v2_texts list, const char *between)
{
    for (size_t i = 0; i < list.n; i++)
        printf("%s%s", i ? between : "", (const char *)list.v[i].p);
}

bool ctl2_is_simple(const struct ctl2 *c)
{
    return strcmp(flag_string(c->flags, "output"), "simple") == 0;
}

static void print_field(const char *name, struct slice value)
{
    printf("%s: ", name);
    ctl2_print_line(value);
}

static void print_extended(const struct client_v2_event *e, bool deleted)
{
    print_field("Key", e->node->key);
    printf("Created-Index: %" PRIu64 "\nModified-Index: %" PRIu64 "\n", e->node->created_index,
           e->node->modified_index);
    if (e->prev_node)
        print_field("PrevNode.Value", e->prev_node->value);
    printf("TTL: %" PRIu64 "\nIndex: %" PRIu64 "\n", e->node->ttl_s, e->index);
    if (!deleted) {
        putchar('\n');
        ctl2_print_line(e->node->value);
    }
}

/* Write a node as JSON in the format of etcd's Go client, which differs from the JSON that the
 * server sends. */
/* NOLINTNEXTLINE(misc-no-recursion): the depth is at most CLIENT_V2_DEPTH_MAX */
static void append_node(const struct client_v2_node *n, struct buf *out)
{
    if (!n) {
        buf_append_str(out, "null");
        return;
    }
    struct json_writer w = json_begin(out, JSON_GO);
    JSON_PUT(&w, "key", BYTES(n->key));
    if (n->dir)
        JSON_PUT(&w, "dir", BOOL(true));
    JSON_PUT(&w, "value", BYTES(n->value));
    json_begin_array(&w, "nodes");
    for (size_t i = 0; i < n->nodes_n; i++)
        append_node(&n->nodes[i], json_next(&w, NULL));
    json_end_or_null(&w);
    JSON_PUT(&w, "createdIndex", U64(n->created_index), "modifiedIndex", U64(n->modified_index));
    if (n->expiration.n > 0)
        JSON_PUT(&w, "expiration", BYTES(n->expiration));
    if (n->ttl_s > 0)
        JSON_PUT(&w, "ttl", U64(n->ttl_s));
    json_finish(&w);
}

static void print_json(const struct client_v2_event *e)
{
    AUTO(buf_fini) struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_GO);
    JSON_PUT(&w, "action", BYTES(e->action));
    append_node(e->node, json_next(&w, "node"));
    append_node(e->prev_node, json_next(&w, "prevNode"));
    json_finish(&w);
    ctl2_print_line(buf_slice(&out));
}

void ctl2_print_event(const struct ctl2 *c, const struct client_v2_event *e)
{
    const char *format = flag_string(c->flags, "output");
    bool deleted = slice_eq(e->action, SLICE_LIT("delete"));
    if (strcmp(format, "json") == 0)
        print_json(e);
    else if (strcmp(format, "extended") == 0)
        print_extended(e, deleted);
    else if (!ctl2_is_simple(c))
        ctl2_print_error(0, "Unsupported output format: %s", format);
    else if (deleted)
        print_field("PrevNode.Value", e->prev_node ? e->prev_node->value : SLICE_LIT(""));
    else
        ctl2_print_line(e->node->value);
}
