#include "cmd/ctl/user_usage.h"

#include "cmd/ctl/print.h"
#include "core/base/text.h"
#include "core/cli/table.h"
#include "core/text/binary_size.h"
#include "core/text/gotext.h"

#include <inttypes.h>
#include <stdio.h>

/* Properties of each kind of limit, indexed by enum pb_limit_kind. */
static const struct {
    /* the limit's name in an access file (the YAML list of users and their rights) */
    const char *name;
    const char *field;
    bool bytes;
    bool rate;
} kinds[] = {
    [PB_LIMIT_KIND_BYTES] = {"bytes", "Bytes", .bytes = true},
    [PB_LIMIT_KIND_KEYS] = {"keys", "Keys"},
    [PB_LIMIT_KIND_WRITES] = {"writes", "Writes", .rate = true},
    [PB_LIMIT_KIND_WRITE_BYTES] = {"write-bytes", "WriteBytes", .bytes = true, .rate = true},
    [PB_LIMIT_KIND_READS] = {"reads", "Reads", .rate = true},
    [PB_LIMIT_KIND_WATCHES] = {"watches", "Watches"},
    [PB_LIMIT_KIND_LEASES] = {"leases", "Leases"},
    [PB_LIMIT_KIND_CONNECTIONS] = {"connections", "Connections"},
};

/* Return the user's current usage for one kind of limit. Rates are per second. */
static double usage_of(const struct pb_user_usage *u, size_t kind)
{
    const uint64_t amounts[] = {
        [PB_LIMIT_KIND_BYTES] = u->bytes,
        [PB_LIMIT_KIND_KEYS] = u->keys,
        [PB_LIMIT_KIND_WRITES] = u->recent_writes,
        [PB_LIMIT_KIND_WRITE_BYTES] = u->recent_write_bytes,
        [PB_LIMIT_KIND_READS] = u->recent_reads,
        [PB_LIMIT_KIND_WATCHES] = u->watches,
        [PB_LIMIT_KIND_LEASES] = u->leases,
        [PB_LIMIT_KIND_CONNECTIONS] = u->connections,
    };
    double amount = (double)amounts[kind];
    return kinds[kind].rate && u->window_ms > 1000 ? amount * 1000 / (double)u->window_ms : amount;
}

static const struct pb_limit *find_limit(const struct pb_limit *limits, size_t n, size_t kind)
{
    for (size_t i = 0; i < n; i++)
        if ((size_t)limits[i].kind == kind && !limits[i].unlimited)
            return &limits[i];
    return NULL;
}

/* ---- Human-readable output ---- */

static void append_amount(size_t kind, uint64_t amount, struct buf *out)
{
    if (kinds[kind].bytes)
        binary_size_append(out, amount);
    else
        buf_printf(out, "%" PRIu64, amount);
}

static void append_usage(const struct pb_user_usage *u, size_t kind, struct buf *out)
{
    const struct pb_limit *limit = find_limit(u->limits, u->limits_n, kind);
    double used = usage_of(u, kind);
    if (kinds[kind].rate && !kinds[kind].bytes && used > 0 && used < 10)
        buf_printf(out, "%.1f", used);
    else
        append_amount(kind, used < (double)INT64_MAX ? (uint64_t)(used + 0.5) : UINT64_MAX, out);
    if (!limit)
        return;
    buf_append_str(out, " of ");
    append_amount(kind, limit->value, out);
}

/* A name is quoted if it has characters that are invisible or could control a terminal. */
static void append_name(struct slice name, struct buf *out)
{
    AUTO(buf_fini) struct buf quoted = {0};
    go_quote(name, &quoted);
    bool plain = name.n > 0 && quoted.n == name.n + 2 && !memchr(name.p, ' ', name.n);
    buf_append_slice(out, plain ? name : buf_slice(&quoted));
}

static void append_excess(const struct pb_user_usage *u, struct buf *out)
{
    const struct {
        uint64_t count;
        const char *what;
    } parts[] = {{u->waiting, "waiting"},
                 {u->delayed, "delayed"},
                 {u->refused, "refused"},
                 {u->reported, "reported"}};
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        if (parts[i].count > 0)
            buf_printf(out, "%s%" PRIu64 " %s", out->n ? ", " : "", parts[i].count, parts[i].what);
    if (out->n == 0)
        buf_append_str(out, "-");
    if (u->report_only)
        buf_append_str(out, " (not enforced)");
}

void user_usage_table(const struct ctl *ctl, const struct pb_user_usage *users, size_t n,
                      struct buf *out)
{
    static const char *const head[] = {"user",          "bytes",     "keys",    "writes/s",
                                       "write-bytes/s", "reads/s",   "watches", "leases",
                                       "connections",   "over_limit"};
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < n; i++) {
        append_name(users[i].name, table_cell(&b));
        for (size_t kind = 0; kind < ARRAY_LEN(kinds); kind++)
            append_usage(&users[i], kind, table_cell(&b));
        append_excess(&users[i], table_cell(&b));
    }
    if (ctl->format == FORMAT_TABLE)
        table_draw_within(&b, table_terminal_width(), out);
    else
        table_columns_within(&b, table_terminal_width(), out);
    table_fini(&b);
}

/* ---- Machine-readable output ---- */

static void put_limits(struct json_writer *w, const char *name, const struct pb_limit *limits,
                       size_t n)
{
    json_begin_object(w, name);
    for (size_t kind = 0; kind < ARRAY_LEN(kinds); kind++) {
        const struct pb_limit *limit = find_limit(limits, n, kind);
        if (limit)
            json_put_value(w, kinds[kind].name, U64(limit->value));
    }
    json_end(w);
}

void user_usage_json(struct json_writer *w, const struct pb_user_usage *users, size_t n)
{
    json_begin_array(w, "users");
    for (const struct pb_user_usage *u = users; n > 0; u++, n--) {
        json_begin_object(w, NULL);
        JSON_PUT(w, "name", BYTES(u->name));
        json_begin_object(w, "usage");
        for (size_t kind = 0; kind < ARRAY_LEN(kinds); kind++)
            JSON_PUT_RAW(w, kinds[kind].name, "%.*f", kinds[kind].rate ? 1 : 0, usage_of(u, kind));
        json_end(w);
        put_limits(w, "limits", u->limits, u->limits_n);
        JSON_PUT(w, "enforce", BOOL(!u->report_only));
        json_begin_object(w, "total");
        JSON_PUT(w, "writes", U64(u->writes), "write-bytes", U64(u->write_bytes), "reads",
                 U64(u->reads));
        json_end(w);
        JSON_PUT(w, "waiting", U64(u->waiting), "delayed", U64(u->delayed), "refused",
                 U64(u->refused), "reported", U64(u->reported));
        json_end(w);
    }
    json_end(w);
}

/* The field names start with "User" to distinguish them from the other fields that `top` prints. */
void user_usage_fields(const struct pb_user_usage *u)
{
    print_quoted("User", u->name);
    for (size_t kind = 0; kind < ARRAY_LEN(kinds); kind++) {
        const struct pb_limit *limit = find_limit(u->limits, u->limits_n, kind);
        printf("\"User%s\" : %.*f\n", kinds[kind].field, kinds[kind].rate ? 1 : 0,
               usage_of(u, kind));
        if (limit)
            printf("\"User%sLimit\" : %" PRIu64 "\n", kinds[kind].field, limit->value);
    }
    print_bool("UserEnforce", !u->report_only);
    printf("\"UserWaiting\" : %" PRIu64 "\n\"UserDelayed\" : %" PRIu64 "\n", u->waiting,
           u->delayed);
    printf("\"UserRefused\" : %" PRIu64 "\n\"UserReported\" : %" PRIu64 "\n", u->refused,
           u->reported);
}

/* ---- The `limits` command ---- */

static void append_settings(const struct pb_limits_document *d, struct buf *out)
{
    size_t listed = 0;
    buf_append_str(out, "default limits: ");
    for (size_t kind = 0; kind < ARRAY_LEN(kinds); kind++) {
        const struct pb_limit *limit = find_limit(d->defaults, d->defaults_n, kind);
        if (!limit)
            continue;
        buf_printf(out, "%s%s ", listed++ ? ", " : "", kinds[kind].name);
        append_amount(kind, limit->value, out);
        buf_append_str(out, kinds[kind].rate ? "/s" : "");
    }
    buf_printf(out, "%s\nenforce: %s\ntenants: %s\naudit: %s\n\n", listed ? "" : "none",
               d->mode == PB_LIMIT_MODE_REPORT ? "false" : "true", d->tenants ? "true" : "false",
               d->audit ? "true" : "false");
}

static void limits_simple(const struct ctl *ctl, const void *reply)
{
    const struct pb_limits_usage_response *r = reply;
    struct buf out = {0};
    if (r->settings)
        append_settings(r->settings, &out);
    if (r->auth_enabled)
        user_usage_table(ctl, r->users, r->users_n, &out);
    else
        buf_append_str(&out, "Authentication is disabled, so limits have no effect and usage is "
                             "not counted.\n");
    print_buf(&out);
}

static void limits_fields(const struct ctl *ctl, const void *reply)
{
    const struct pb_limits_usage_response *r = reply;
    print_header(ctl, r->header);
    print_bool("AuthEnabled", r->auth_enabled);
    for (size_t i = 0; i < r->users_n; i++)
        user_usage_fields(&r->users[i]);
}

static void limits_json(const void *reply, struct buf *out)
{
    const struct pb_limits_usage_response *r = reply;
    const struct pb_limits_document *d = r->settings;
    struct json_writer w = json_begin(out, JSON_GO);
    JSON_PUT(&w, "member_id", U64(r->header ? r->header->member_id : 0), "auth_enabled",
             BOOL(r->auth_enabled));
    if (d) {
        put_limits(&w, "default", d->defaults, d->defaults_n);
        JSON_PUT(&w, "enforce", BOOL(d->mode != PB_LIMIT_MODE_REPORT), "tenants", BOOL(d->tenants),
                 "audit", BOOL(d->audit));
    }
    user_usage_json(&w, r->users, r->users_n);
    json_finish(&w);
}

/* Call LimitsUsage until all pages of results are read. Append a struct pb_user_usage to `users`
 * for each user. If the command line names a user, append only that user. */
static enum rc ask_pages(struct ctl *ctl, struct pb_limits_usage_response *page, struct buf *users)
{
    struct pb_limits_usage_request request = {0};
    for (;;) {
        enum rc rc = ctl_try(ctl, METHOD_LIMITS_USAGE, &request, page);
        if (rc != RC_OK)
            return rc;
        for (size_t i = 0; i < page->users_n; i++)
            if (ctl->args.n == 0 || slice_eq(page->users[i].name, ctl_arg(ctl, 0)))
                buf_append(users, &page->users[i], sizeof(page->users[i]));
        struct slice last = page->users_n ? page->users[page->users_n - 1].name : request.after;
        if (!page->more || slice_cmp(last, request.after) <= 0)
            return RC_OK;
        request.after = last;
    }
}

int cmd_limits(struct ctl *ctl)
{
    static const struct print_form form = {&wire_limits_usage_response,
                                           limits_simple,
                                           limits_fields,
                                           limits_simple,
                                           limits_json,
                                           true};
    AUTO(buf_fini) struct buf users = {0};
    struct pb_limits_usage_response r;
    char name[TEXT_QUOTED_MAX];
    if (ctl->args.n > 1)
        return cli_fail(EXIT_BAD_ARGS, "limits command accepts at most one user name; to change "
                                       "limits, use `moat access apply`");
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    if (ask_pages(ctl, &r, &users) != RC_OK)
        return ctl->calls.status.code == GRPC_UNIMPLEMENTED
                   ? cli_fail(EXIT_ERROR, "the server does not support limits: it is etcd, or "
                                          "moat 0.2 or older")
                   : ctl_call_failed(ctl, EXIT_ERROR, NULL);
    r.users = (struct pb_user_usage *)(void *)users.p;
    r.users_n = users.n / sizeof(*r.users);
    if (ctl->args.n == 1 && r.users_n == 0)
        return cli_fail(EXIT_ERROR,
                        r.settings
                            ? "user %s does not exist; run `moat ctl limits` to see all users"
                            : "showing the usage of user %s requires the role root or "
                              "moat:inspect",
                        text_quote(ctl_arg(ctl, 0), name));
    return print_reply(ctl, &form, &r);
}
