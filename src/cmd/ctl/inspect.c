/* inspect - the commands du, which shows what uses a moat server's space, and top, which shows its
 * load. etcd servers do not support them. */
#include "cmd/ctl/agreement.h"
#include "cmd/ctl/gojson.h"
#include "cmd/ctl/live_view.h"
#include "cmd/ctl/print.h"
#include "cmd/ctl/user_usage.h"
#include "core/cli/table.h"
#include "core/text/gotext.h"
#include "etcd/client/usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define DU_GROUPS       10000 /* number of key prefixes to request; the server's maximum */
#define DU_LINES        20u   /* default --limit for the simple and table formats */
#define TOP_LINES_MAX   100   /* maximum number of entries in each list of a `top` response */
#define TOP_SECONDS     2
#define TOP_SECONDS_MAX 86400

static int no_answer(struct ctl *ctl)
{
    if (ctl->calls.status.code == GRPC_UNIMPLEMENTED)
        return cli_fail(EXIT_ERROR, "the server does not support %s: it is etcd or an older moat",
                        ctl->command->is.path);
    return ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

/* Append a key to `out`. Quote the key only if it is empty or has characters that need escaping. */
static void append_key(const struct ctl *ctl, struct slice key, struct buf *out)
{
    struct buf quoted = {0};
    go_quote(key, &quoted);
    if (ctl->hex && key.n > 0)
        go_hex(key, out);
    else if (key.n > 0 && quoted.n == key.n + 2)
        buf_append_slice(out, key);
    else
        buf_append_slice(out, buf_slice(&quoted));
    buf_fini(&quoted);
}

static void append_box(const struct ctl *ctl, struct text_table *b, struct buf *out)
{
    if (ctl->format == FORMAT_TABLE)
        table_draw_within(b, table_terminal_width(), out);
    else
        table_columns_within(b, table_terminal_width(), out);
    table_fini(b);
}

/* ---- du ---- */

static struct pb_weight weight_of(const struct pb_weight *w)
{
    return w ? *w : (struct pb_weight){0};
}

/* Return the number of old revisions, which a compaction could free. */
static int64_t churn(struct pb_weight w)
{
    return w.revisions - w.keys;
}

/* Return the combined usage of the key prefixes that are not listed in the output. This is the
 * total usage minus the usage that is listed. */
static struct pb_weight rest_of(const struct pb_usage_response *r)
{
    struct pb_weight rest = weight_of(r->total);
    const struct pb_weight direct = weight_of(r->direct);
    const struct pb_weight unsplit = weight_of(r->unsplit);
    rest.keys -= direct.keys + unsplit.keys;
    rest.bytes -= direct.bytes + unsplit.bytes;
    rest.revisions -= direct.revisions + unsplit.revisions;
    for (size_t i = 0; i < r->groups_n; i++) {
        const struct pb_weight w = weight_of(r->groups[i].weight);
        rest.keys -= w.keys;
        rest.bytes -= w.bytes;
        rest.revisions -= w.revisions;
    }
    return rest;
}

/* Add a table row for `w`. Returns the last cell (the prefix), which the caller fills. */
static struct buf *du_row(struct text_table *b, struct pb_weight w, struct pb_weight total)
{
    double share = total.bytes > 0 ? 100.0 * (double)w.bytes / (double)total.bytes : 0;
    go_size((uint64_t)w.bytes, table_cell(b));
    buf_printf(table_cell(b), "%.1f%%", share);
    buf_printf(table_cell(b), "%" PRId64, w.keys);
    buf_printf(table_cell(b), "%" PRId64, w.revisions);
    buf_printf(table_cell(b), "%" PRId64, churn(w));
    return table_cell(b);
}

static void du_note(struct text_table *b, struct pb_weight w, struct pb_weight total,
                    const char *note)
{
    if (w.revisions > 0)
        buf_append_str(du_row(b, w, total), note);
}

/* The data that du prints. `usage` must be the first field, because the other output formats treat
 * a pointer to this struct as a pointer to the response. */
struct du {
    struct pb_usage_response usage;
    size_t all_groups_n; /* including those beyond --limit */
    int64_t history;     /* bytes used by old revisions; 0 if unknown or none */
};

/* Return the size of all old revisions, or 0 if it is unknown. The size is known only for the whole
 * database, so du prints it only when no prefix is given. */
static int64_t history_bytes(struct ctl *ctl, const struct pb_usage_response *r)
{
    const struct pb_status_request ask = {0};
    struct pb_status_response status;
    const struct pb_weight total = weight_of(r->total);
    if (churn(total) == 0 || ctl_try(ctl, METHOD_STATUS, &ask, &status) != RC_OK)
        return 0;
    return status.db_size_in_use > total.bytes ? status.db_size_in_use - total.bytes : 0;
}

/* Add a separate row for old revisions. The size in the total row counts only live keys. */
static void du_history(struct text_table *b, int64_t bytes, int64_t revisions)
{
    go_size((uint64_t)bytes, table_cell(b));
    buf_append_str(table_cell(b), "-"); /* no empty cells, so that scripts can split the columns */
    buf_append_str(table_cell(b), "-");
    buf_printf(table_cell(b), "%" PRId64, revisions);
    buf_printf(table_cell(b), "%" PRId64, revisions);
    buf_append_str(table_cell(b), "(history: compaction frees it)");
}

/* The row of a prefix that usage_expand has split has only the remaining keys. */
static bool is_split(const struct du *du, struct slice prefix)
{
    for (size_t i = 0; i < du->all_groups_n; i++)
        if (du->usage.groups[i].prefix.n > prefix.n &&
            slice_has_prefix(du->usage.groups[i].prefix, prefix))
            return true;
    return false;
}

static void du_simple(const struct ctl *ctl, const void *reply)
{
    static const char *const head[] = {"size", "share", "keys", "revisions", "churn", "prefix"};
    const struct du *du = reply;
    const struct pb_usage_response *r = &du->usage;
    const struct pb_weight total = weight_of(r->total);
    struct text_table b;
    struct buf out = {0};
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->groups_n; i++) {
        struct buf *cell = du_row(&b, weight_of(r->groups[i].weight), total);
        append_key(ctl, r->groups[i].prefix, cell);
        if (is_split(du, r->groups[i].prefix))
            buf_append_str(cell, " (keys directly below)");
    }
    du_note(&b, rest_of(r), total, "(smaller prefixes)");
    du_note(&b, weight_of(r->direct), total, "(keys directly below)");
    du_note(&b, weight_of(r->unsplit), total, "(not split: too many prefixes)");
    if (du->history > 0)
        du_history(&b, du->history, churn(total));
    append_key(ctl, r->prefix, du_row(&b, total, total));
    append_box(ctl, &b, &out);
    print_buf(&out);
}

static void weight_fields(const char *name, struct pb_weight w)
{
    printf("\"%sBytes\" : %" PRId64 "\n\"%sKeys\" : %" PRId64 "\n", name, w.bytes, name, w.keys);
    printf("\"%sRevisions\" : %" PRId64 "\n\"%sChurn\" : %" PRId64 "\n", name, w.revisions, name,
           churn(w));
}

static void du_fields(const struct ctl *ctl, const void *reply)
{
    const struct pb_usage_response *r = reply;
    print_header(ctl, r->header);
    print_quoted("Prefix", r->prefix);
    weight_fields("Total", weight_of(r->total));
    weight_fields("Direct", weight_of(r->direct));
    weight_fields("Unsplit", weight_of(r->unsplit));
    for (size_t i = 0; i < r->groups_n; i++) {
        print_quoted("GroupPrefix", r->groups[i].prefix);
        weight_fields("Group", weight_of(r->groups[i].weight));
    }
}

static const struct print_form form_du = {&wire_usage_response, du_simple, du_fields,
                                          .table = du_simple};

/* Return the maximum number of key prefixes to print. Without --limit, machine-readable formats
 * print all prefixes. */
static size_t du_limit(const struct ctl *ctl)
{
    bool people = ctl->format == FORMAT_SIMPLE || ctl->format == FORMAT_TABLE;
    int64_t limit = flag_int(ctl->flags, "limit");
    if (flag_changed(ctl->flags, "limit"))
        return limit > 0 ? (size_t)limit : SIZE_MAX;
    return people ? DU_LINES : SIZE_MAX;
}

static bool ask_usage(void *ctl, const struct pb_usage_request *request,
                      struct pb_usage_response *out)
{
    return ctl_try(ctl, METHOD_USAGE, request, out) == RC_OK;
}

int cmd_du(struct ctl *ctl)
{
    struct pb_usage_request request = {.delimiter = slice_str(flag_string(ctl->flags, "delimiter")),
                                       .descend = true,
                                       .limit = DU_GROUPS};
    struct du du = {0};
    struct pb_usage_response *r = &du.usage;
    if (ctl->args.n > 1)
        return cli_fail(EXIT_BAD_ARGS, "du command accepts at most one prefix");
    if (request.delimiter.n != 1 || flag_int(ctl->flags, "limit") < 0)
        return cli_fail(EXIT_BAD_ARGS,
                        "--delimiter must be a single byte, and --limit must not be negative");
    if (ctl->args.n == 1)
        request.prefix = ctl_arg(ctl, 0);
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    if (ctl_try(ctl, METHOD_USAGE, &request, r) != RC_OK)
        return no_answer(ctl);
    if (request.prefix.n == 0 && (ctl->format == FORMAT_SIMPLE || ctl->format == FORMAT_TABLE)) {
        if (ctl->args.n == 0)
            usage_expand(&(struct usage_source){ask_usage, ctl, &ctl->arena}, request, r);
        du.all_groups_n = r->groups_n;
        du.history = history_bytes(ctl, r);
    }
    size_t limit = du_limit(ctl);
    r->groups_n = r->groups_n < limit ? r->groups_n : limit;
    return print_reply(ctl, &form_du, &du);
}

/* ---- top ---- */

static void hottest(const struct ctl *ctl, const struct pb_top_response *r, struct buf *out)
{
    static const char *const head[] = {"changes", "per_second", "prefix"};
    double seconds = r->window_ms > 0 ? (double)r->window_ms / 1000 : 1;
    struct text_table b;
    if (r->prefixes_n == 0) {
        buf_append_str(out, "no recent changes\n");
        return;
    }
    buf_printf(out, "changes within %.1f s\n", seconds);
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->prefixes_n; i++) {
        buf_printf(table_cell(&b), "%" PRId64, r->prefixes[i].changes);
        buf_printf(table_cell(&b), "%.1f", (double)r->prefixes[i].changes / seconds);
        append_key(ctl, r->prefixes[i].prefix, table_cell(&b));
    }
    append_box(ctl, &b, out);
}

/* Append the watcher's key range as "key", "prefix*" or "[from, to)". */
static void append_range(const struct ctl *ctl, const struct pb_slow_watcher *w, struct buf *out)
{
    struct arena arena = {0};
    bool open = slice_eq(w->range_end, SLICE_LIT("\0"));
    bool prefix = slice_eq(w->range_end, calls_prefix_end(&arena, w->key)) && !open;
    arena_fini(&arena);
    if (w->range_end.n > 0 && !prefix)
        buf_append_u8(out, '[');
    append_key(ctl, w->key, out);
    if (w->range_end.n > 0 && prefix)
        buf_append_u8(out, '*');
    if (w->range_end.n == 0 || prefix)
        return;
    buf_append_str(out, ", ");
    if (!open)
        append_key(ctl, w->range_end, out);
    buf_append_u8(out, ')');
}

static void slowest(const struct ctl *ctl, const struct pb_top_response *r, struct buf *out)
{
    static const char *const head[] = {"behind", "at_revision", "state", "queued",
                                       "client", "watch_ID",    "keys"};
    struct text_table b;
    buf_printf(out, "\nslow watchers: %" PRId64 " of %" PRId64 "\n", r->watchers_slow, r->watchers);
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->slow_n; i++) {
        const struct pb_slow_watcher *w = &r->slow[i];
        buf_printf(table_cell(&b), "%" PRId64, w->behind);
        buf_printf(table_cell(&b), "%" PRId64, w->revision);
        buf_append_str(table_cell(&b), w->stopped ? "does not read" : "catches up");
        go_size((uint64_t)w->queued_bytes, table_cell(&b));
        buf_append_slice(table_cell(&b), w->client);
        buf_printf(table_cell(&b), "%" PRId64, w->watch_id);
        append_range(ctl, w, table_cell(&b));
    }
    if (r->slow_n > 0)
        append_box(ctl, &b, out);
}

static void biggest(const struct ctl *ctl, const struct pb_top_response *r, struct buf *out)
{
    static const char *const head[] = {"keys", "left", "granted", "lease"};
    struct text_table b;
    buf_printf(out, "\nleases: %" PRId64 ", with %" PRId64 " keys\n", r->leases, r->leased_keys);
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->biggest_n; i++) {
        const struct pb_big_lease *l = &r->biggest[i];
        buf_printf(table_cell(&b), "%" PRId64, l->keys);
        buf_printf(table_cell(&b), "%" PRId64 " s", l->ttl);
        buf_printf(table_cell(&b), "%" PRId64 " s", l->granted_ttl);
        buf_printf(table_cell(&b), "%016" PRIx64, (uint64_t)l->id);
    }
    if (r->biggest_n > 0)
        append_box(ctl, &b, out);
}

static void top_text(const struct ctl *ctl, const struct pb_top_response *r, struct buf *out)
{
    hottest(ctl, r, out);
    slowest(ctl, r, out);
    biggest(ctl, r, out);
    if (r->users_n == 0)
        return;
    buf_printf(out, "\nusers: %" PRIu64 "\n", r->users_total);
    user_usage_table(ctl, r->users, r->users_n, out);
}

/* The previous sample of the read counter, used to calculate the read rate. */
struct earlier {
    int64_t reads;
    uint64_t at_ns; /* 0 if there is no previous sample */
};

/* Append the heading of `top`: endpoint, revision, database size, connections and reads. The
 * heading is omitted unless standard output is a terminal, so that scripts need not skip it. */
static void top_head(const struct ctl *ctl, const struct pb_top_response *r, struct earlier *last,
                     struct buf *out)
{
    uint64_t now = blocking_now_ns();
    const struct flag_value *endpoints = flag_strings(&ctl->choice.values, "endpoints");
    /* Older servers do not report the figures for the heading; `connections` is then 0. */
    if (!isatty(STDOUT_FILENO) || r->connections == 0)
        return;
    buf_printf(out, "%s%s, revision %" PRId64 "\nsize ", endpoints->list[0],
               endpoints->list_n > 1 ? " (or another endpoint)" : "",
               r->header ? r->header->revision : 0);
    go_size((uint64_t)r->db_size_in_use, out);
    if (r->db_size_quota > 0) {
        buf_append_str(out, " of ");
        go_size((uint64_t)r->db_size_quota, out);
    }
    buf_printf(out, ", connections %" PRId64 ", reads %" PRId64, r->connections, r->reads);
    if (last->at_ns > 0)
        buf_printf(out, ", %.1f a second",
                   (double)(r->reads - last->reads) * 1e9 / (double)(now - last->at_ns));
    buf_append_str(out, "\n\n");
    *last = (struct earlier){r->reads, now};
}

static void top_simple(const struct ctl *ctl, const void *reply)
{
    struct buf out = {0};
    top_head(ctl, reply, &(struct earlier){0}, &out);
    top_text(ctl, reply, &out);
    print_buf(&out);
}

static void top_fields(const struct ctl *ctl, const void *reply)
{
    const struct pb_top_response *r = reply;
    print_header(ctl, r->header);
    printf("\"WindowMilliseconds\" : %" PRId64 "\n", r->window_ms);
    for (size_t i = 0; i < r->prefixes_n; i++) {
        print_quoted("Prefix", r->prefixes[i].prefix);
        printf("\"Changes\" : %" PRId64 "\n", r->prefixes[i].changes);
    }
    printf("\"Watchers\" : %" PRId64 "\n\"SlowWatchers\" : %" PRId64 "\n", r->watchers,
           r->watchers_slow);
    for (size_t i = 0; i < r->slow_n; i++) {
        const struct pb_slow_watcher *w = &r->slow[i];
        print_quoted("Key", w->key);
        print_quoted("RangeEnd", w->range_end);
        printf("\"WatchID\" : %" PRId64 "\n\"AtRevision\" : %" PRId64 "\n", w->watch_id,
               w->revision);
        printf("\"Behind\" : %" PRId64 "\n\"QueuedBytes\" : %" PRId64 "\n", w->behind,
               w->queued_bytes);
        print_bool("Stopped", w->stopped);
        print_quoted("Client", w->client);
    }
    printf("\"Leases\" : %" PRId64 "\n\"LeasedKeys\" : %" PRId64 "\n", r->leases, r->leased_keys);
    for (size_t i = 0; i < r->biggest_n; i++) {
        const struct pb_big_lease *l = &r->biggest[i];
        print_lease_id(ctl, "ID", l->id);
        printf("\"TTL\" : %" PRId64 "\n\"GrantedTTL\" : %" PRId64 "\n", l->ttl, l->granted_ttl);
        printf("\"Keys\" : %" PRId64 "\n", l->keys);
    }
    for (size_t i = 0; i < r->users_n; i++)
        user_usage_fields(&r->users[i]);
}

/* Write the response as JSON. The list of users is written separately, so that it has the same
 * format as in the `limits` command, where user names are plain text. */
static void top_json(const void *reply, struct buf *out)
{
    const struct pb_top_response *r = reply;
    struct pb_top_response others = *r;
    others.users_n = 0;
    gojson_message(&wire_top_response, &others, false, out);
    if (r->users_n == 0)
        return;
    out->n--; /* remove the closing brace, to append another field */
    struct json_writer w = {out, JSON_GO, .comma = true, .depth = 1};
    user_usage_json(&w, r->users, r->users_n);
    json_finish(&w);
}

static const struct print_form form_top = {&wire_top_response,  top_simple,       top_fields,
                                           .table = top_simple, .json = top_json, .protobuf = true};

static enum rc ask_top(struct ctl *ctl, struct arena *arena, struct pb_top_response *out)
{
    const struct pb_top_request request = {.limit = flag_int(ctl->flags, "limit")};
    return client_unary(ctl->calls.client,
                        &(struct client_request){METHOD_TOP, &request, ctl_deadline(ctl)}, arena,
                        out, &ctl->calls.status);
}

static enum rc draw_top(struct ctl *ctl, void *last, struct buf *out)
{
    struct arena arena = {0};
    struct pb_top_response r;
    enum rc rc = ask_top(ctl, &arena, &r);
    if (rc == RC_OK) {
        top_head(ctl, &r, last, out);
        top_text(ctl, &r, out);
    }
    arena_fini(&arena);
    return rc;
}

static int top_again(struct ctl *ctl, uint64_t every_ms)
{
    struct earlier last = {0};
    return live_view_run(ctl, every_ms, draw_top, &last) == RC_OK ? EXIT_OK : no_answer(ctl);
}

static int top_arguments(const struct ctl *ctl, int64_t *seconds)
{
    int64_t limit = flag_int(ctl->flags, "limit");
    *seconds = TOP_SECONDS;
    if (ctl->args.n > (size_t)flag_bool(ctl->flags, "watch"))
        return cli_fail(EXIT_BAD_ARGS,
                        "top command accepts no arguments other than the --watch interval");
    if (ctl->args.n == 1 && (go_int_parse(ctl->args.v[0], 10, seconds, NULL) != RC_OK ||
                             *seconds < 1 || *seconds > TOP_SECONDS_MAX))
        return cli_fail(EXIT_BAD_ARGS,
                        "the --watch interval must be a whole number of seconds from 1 to %d",
                        TOP_SECONDS_MAX);
    if (limit < 1 || limit > TOP_LINES_MAX)
        return cli_fail(EXIT_BAD_ARGS, "--limit must be between 1 and %d", TOP_LINES_MAX);
    return EXIT_OK;
}

/* On a terminal, suggest `top --cluster`, because a reader may mistake one member's figures for
 * those of the whole cluster. */
static void point_to_members(struct ctl *ctl)
{
    const struct pb_member_list_request ask = {0};
    struct pb_member_list_response list;
    bool people = ctl->format == FORMAT_SIMPLE || ctl->format == FORMAT_TABLE;
    if (people && isatty(STDOUT_FILENO) && ctl_try(ctl, METHOD_MEMBER_LIST, &ask, &list) == RC_OK &&
        list.members_n > 1)
        printf("\n"
               "This server is one of %zu members; use top --cluster to see all of them.\n",
               list.members_n);
}

static int top_cluster(struct ctl *ctl)
{
    if (ctl->args.n > 0 || flag_bool(ctl->flags, "watch"))
        return cli_fail(EXIT_BAD_ARGS, "top --cluster accepts neither arguments nor --watch: on a "
                                       "terminal it already refreshes every second");
    return cmd_member_top(ctl);
}

int cmd_top(struct ctl *ctl)
{
    int64_t seconds;
    struct pb_top_response r;
    if (flag_bool(ctl->flags, "cluster"))
        return top_cluster(ctl);
    int code = top_arguments(ctl, &seconds);
    if (code == EXIT_OK)
        code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    (void)agreement_check_given(ctl);
    if (flag_bool(ctl->flags, "watch")) {
        if (ctl->format != FORMAT_SIMPLE && ctl->format != FORMAT_TABLE)
            return cli_fail(EXIT_BAD_ARGS,
                            "--watch requires --write-out=simple or --write-out=table");
        return top_again(ctl, (uint64_t)seconds * 1000);
    }
    if (ask_top(ctl, &ctl->arena, &r) != RC_OK)
        return no_answer(ctl);
    code = print_reply(ctl, &form_top, &r);
    point_to_members(ctl);
    return code;
}
