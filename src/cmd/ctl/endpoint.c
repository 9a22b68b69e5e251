/* endpoint - the etcdctl commands endpoint health, status and hashkv. Each endpoint is queried
 * separately. */
#include "cmd/ctl/agreement.h"
#include "cmd/ctl/gojson.h"
#include "cmd/ctl/print.h"
#include "core/cli/table.h"
#include "core/text/gotext.h"
#include "core/text/json_write.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The response of one endpoint. */
struct answer {
    struct slice endpoint;
    bool answered;
    struct pb_status_response status;
    struct pb_hash_kv_response hash;
    bool healthy;
    struct slice took; /* duration of the health check, as text */
    struct slice error;
    struct slice explain; /* explanation that a moat server added to the error */
};

struct answers {
    struct answer *v;
    size_t n;
};

static struct slice move_to_arena(struct ctl *ctl, struct buf *text)
{
    struct slice s = arena_copy(&ctl->arena, buf_slice(text));
    buf_fini(text);
    return s;
}

static struct slice status_text(struct ctl *ctl)
{
    struct buf text = {0};
    client_status_print(&ctl->calls.status, &text);
    return move_to_arena(ctl, &text);
}

/* Call `one` for each target, with a separate client for each. */
static int query_endpoints(struct ctl *ctl, struct answers *all,
                           void (*one)(struct ctl *, struct answer *))
{
    AUTO(buf_fini) struct buf answers = {0};
    struct ctl_targets targets;
    int code = ctl_targets_list(ctl, &targets);
    for (; code == EXIT_OK && all->n < targets.n; all->n++) {
        struct answer a = {.endpoint = targets.urls[all->n]};
        ctl->calls.client = ctl_client(ctl, &targets.urls[all->n], 1, &code);
        if (!ctl->calls.client)
            return code;
        buf_clear(&ctl->calls.status.explain);
        one(ctl, &a);
        a.explain = arena_copy(&ctl->arena, buf_slice(&ctl->calls.status.explain));
        buf_append(&answers, &a, sizeof(a));
        if (a.answered)
            ctl_targets_answered(ctl, &targets, all->n);
        client_free(ctl->calls.client);
        ctl->calls.client = NULL;
    }
    all->v = arena_alloc(&ctl->arena, answers.n + sizeof(*all->v));
    if (answers.n > 0)
        memcpy(all->v, answers.p, answers.n);
    return code;
}

static void explain_failures(const struct ctl *ctl, const struct answers *all)
{
    for (const struct answer *a = all->v; a < all->v + all->n; a++)
        if (a->error.n > 0 && a->explain.n > 0)
            ctl_explain(ctl, "%.*s: %.*s", (int)a->endpoint.n, (const char *)a->endpoint.p,
                        (int)a->explain.n, (const char *)a->explain.p);
}

/* Return whether the endpoints that answered belong to the same cluster. With --cluster, the
 * queried endpoints come from a member list, which a server in --endpoints supplied. The check
 * therefore includes the servers in --endpoints too. */
static bool is_one_cluster(struct ctl *ctl, const struct answers *all)
{
    const struct slice *given = ctl->settings.endpoints;
    size_t given_n = ctl->settings.endpoints_n;
    struct slice *endpoints = arena_alloc(&ctl->arena, (all->n + given_n) * sizeof(*endpoints));
    size_t n = 0;
    for (size_t i = 0; i < all->n; i++)
        if (all->v[i].answered)
            endpoints[n++] = all->v[i].endpoint;
    for (size_t i = 0; i < given_n; i++) {
        size_t k = 0;
        while (k < all->n && !slice_eq(all->v[k].endpoint, given[i]))
            k++;
        if (k == all->n)
            endpoints[n++] = given[i];
    }
    return agreement_check(ctl, endpoints, n);
}

static void print_box(const struct ctl *ctl, struct text_table *b)
{
    struct buf out = {0};
    if (ctl->format == FORMAT_TABLE)
        table_draw_within(b, table_terminal_width(), &out);
    else
        table_lines(b, &out);
    table_fini(b);
    print_buf(&out);
}

/* Print a JSON array with one object per endpoint that answered. Each object has the field
 * "Endpoint", and the response in a field called `name`. */
static void print_json(const struct answers *all, const char *name, const struct wire_message *m)
{
    struct buf out = {0};
    struct json_writer w = {&out, JSON_GO};
    json_begin_array(&w, NULL);
    for (size_t i = 0; i < all->n; i++) {
        const struct answer *a = &all->v[i];
        const void *reply = m == &wire_status_response ? (const void *)&a->status : &a->hash;
        if (!a->answered)
            continue;
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "Endpoint", BYTES(a->endpoint));
        gojson_message(m, reply, false, json_next(&w, name));
        json_end(&w);
    }
    json_end_or_null(&w);
    buf_append_u8(&out, '\n');
    print_buf(&out);
}

static void print_quoted_end(struct slice endpoint)
{
    print_quoted("Endpoint", endpoint);
}

/* ---- endpoint status ---- */

static void ask_status(struct ctl *ctl, struct answer *a)
{
    const struct pb_status_request request = {0};
    a->answered = ctl_try(ctl, METHOD_STATUS, &request, &a->status) == RC_OK;
    if (a->answered)
        return;
    struct slice why = status_text(ctl);
    fprintf(stderr, "Failed to get the status of endpoint %.*s (%.*s)\n", (int)a->endpoint.n,
            (const char *)a->endpoint.p, (int)why.n, (const char *)why.p);
}

static uint64_t member_of(const struct pb_status_response *r)
{
    return r->header ? r->header->member_id : 0;
}

static void status_cells(const struct answer *a, struct text_table *b)
{
    const struct pb_status_response *r = &a->status;
    const struct pb_downgrade_info *d = r->downgrade_info;
    buf_append_slice(table_cell(b), a->endpoint);
    buf_printf(table_cell(b), "%" PRIx64, member_of(r));
    buf_append_slice(table_cell(b), r->version);
    buf_append_slice(table_cell(b), r->storage_version);
    go_size((uint64_t)r->db_size, table_cell(b));
    go_size((uint64_t)r->db_size_in_use, table_cell(b));
    buf_printf(table_cell(b), "%" PRId64 "%%",
               r->db_size > 0 ? 100 - r->db_size_in_use * 100 / r->db_size : 0);
    go_size((uint64_t)r->db_size_quota, table_cell(b));
    buf_append_str(table_cell(b), r->leader == member_of(r) ? "true" : "false");
    buf_append_str(table_cell(b), r->is_learner ? "true" : "false");
    buf_printf(table_cell(b), "%" PRIu64, r->raft_term);
    buf_printf(table_cell(b), "%" PRIu64, r->raft_index);
    buf_printf(table_cell(b), "%" PRIu64, r->raft_applied_index);
    struct buf *errors = table_cell(b);
    for (size_t i = 0; i < r->errors_n; i++) {
        buf_append_str(errors, i ? ", " : "");
        buf_append_slice(errors, r->errors[i]);
    }
    buf_append_slice(table_cell(b), d ? d->target_version : SLICE_LIT(""));
    buf_append_str(table_cell(b), d && d->enabled ? "true" : "false");
}

static void status_box(const struct ctl *ctl, const struct answers *all)
{
    static const char *const head[] = {
        "endpoint",
        "ID",
        "version",
        "storage version",
        "db size",
        "in use",
        "percentage not in use",
        "quota",
        "is leader",
        "is learner",
        "raft term",
        "raft index",
        "raft applied index",
        "errors",
        "downgrade target version",
        "downgrade enabled",
    };
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].answered)
            status_cells(&all->v[i], &b);
    }
    print_box(ctl, &b);
}

static void status_fields(const struct ctl *ctl, const struct answer *a)
{
    const struct pb_status_response *r = &a->status;
    const struct pb_downgrade_info *d = r->downgrade_info;
    print_header(ctl, r->header);
    print_quoted("Version", r->version);
    print_quoted("StorageVersion", r->storage_version);
    printf("\"DBSize\" : %" PRId64 "\n\"DBSizeInUse\" : %" PRId64 "\n\"DBSizeQuota\" : %" PRId64
           "\n",
           r->db_size, r->db_size_in_use, r->db_size_quota);
    printf("\"Leader\" : %" PRIu64 "\n", r->leader);
    print_bool("IsLearner", r->is_learner);
    printf("\"RaftIndex\" : %" PRIu64 "\n\"RaftTerm\" : %" PRIu64
           "\n\"RaftAppliedIndex\" : %" PRIu64 "\n\"Errors\" : [",
           r->raft_index, r->raft_term, r->raft_applied_index);
    for (size_t i = 0; i < r->errors_n; i++) {
        printf(i ? " " : "");
        print_slice(r->errors[i]);
    }
    printf("]\n");
    print_quoted_end(a->endpoint);
    print_quoted("DowngradeTargetVersion", d ? d->target_version : SLICE_LIT(""));
    print_bool("DowngradeEnabled", d && d->enabled);
    printf("\n");
}

static bool all_answered(const struct answers *all)
{
    bool fine = true;
    for (size_t i = 0; i < all->n; i++)
        fine &= all->v[i].answered;
    return fine;
}

int cmd_endpoint_status(struct ctl *ctl)
{
    struct answers all = {0};
    ctl->all_members = true;
    int code = ctl_setup(ctl);
    if (code == EXIT_OK)
        code = query_endpoints(ctl, &all, ask_status);
    if (code != EXIT_OK)
        return code;
    if (ctl->format == FORMAT_PROTOBUF)
        return print_unsupported("protobuf");
    if (ctl->format == FORMAT_JSON)
        print_json(&all, "Status", &wire_status_response);
    else if (ctl->format != FORMAT_FIELDS)
        status_box(ctl, &all);
    for (size_t i = 0; ctl->format == FORMAT_FIELDS && i < all.n; i++) {
        if (all.v[i].answered)
            status_fields(ctl, &all.v[i]);
    }
    (void)is_one_cluster(ctl, &all);
    return all_answered(&all) ? EXIT_OK : EXIT_ERROR;
}

/* ---- endpoint hashkv ---- */

static void ask_hash(struct ctl *ctl, struct answer *a)
{
    const struct pb_hash_kv_request request = {.revision = flag_int(ctl->flags, "rev")};
    a->answered = ctl_try(ctl, METHOD_HASH_KV, &request, &a->hash) == RC_OK;
    if (a->answered)
        return;
    a->error = status_text(ctl);
    fprintf(stderr, "Failed to get the hash of endpoint %.*s (%.*s)\n", (int)a->endpoint.n,
            (const char *)a->endpoint.p, (int)a->error.n, (const char *)a->error.p);
}

static void hash_box(const struct ctl *ctl, const struct answers *all)
{
    static const char *const head[] = {"endpoint", "hash", "hash_revision"};
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < all->n; i++) {
        if (!all->v[i].answered)
            continue;
        buf_append_slice(table_cell(&b), all->v[i].endpoint);
        buf_printf(table_cell(&b), "%" PRIu32, all->v[i].hash.hash);
        buf_printf(table_cell(&b), "%" PRId64, all->v[i].hash.hash_revision);
    }
    print_box(ctl, &b);
}

int cmd_endpoint_hashkv(struct ctl *ctl)
{
    struct answers all = {0};
    ctl->all_members = true;
    int code = ctl_setup(ctl);
    if (code == EXIT_OK)
        code = query_endpoints(ctl, &all, ask_hash);
    if (code != EXIT_OK)
        return code;
    if (ctl->format == FORMAT_PROTOBUF)
        return print_unsupported("protobuf");
    if (ctl->format == FORMAT_JSON)
        print_json(&all, "HashKV", &wire_hash_kv_response);
    else if (ctl->format != FORMAT_FIELDS)
        hash_box(ctl, &all);
    struct slice error = {0};
    for (size_t i = 0; i < all.n; i++) {
        const struct answer *a = &all.v[i];
        if (!a->answered)
            error = a->error;
        if (!a->answered || ctl->format != FORMAT_FIELDS)
            continue;
        print_header(ctl, a->hash.header);
        print_quoted_end(a->endpoint);
        printf("\"Hash\" : %" PRIu32 "\n\"HashRevision\" : %" PRId64 "\n\n", a->hash.hash,
               a->hash.hash_revision);
    }
    explain_failures(ctl, &all);
    return error.n ? cli_fail(EXIT_ERROR, "%.*s", (int)error.n, (const char *)error.p) : EXIT_OK;
}

/* ---- endpoint health ---- */

static struct slice alarm_text(struct ctl *ctl, const struct pb_alarm_response *r)
{
    struct buf text = {0};
    buf_append_str(&text, "Active Alarm(s): ");
    for (size_t i = 0; i < r->alarms_n; i++) {
        int32_t kind = r->alarms[i].alarm;
        buf_append_str(&text, kind == PB_ALARM_TYPE_NOSPACE   ? "NOSPACE "
                              : kind == PB_ALARM_TYPE_CORRUPT ? "CORRUPT "
                                                              : "UNKNOWN ");
    }
    return move_to_arena(ctl, &text);
}

static void ask_health(struct ctl *ctl, struct answer *a)
{
    const struct pb_range_request request = {.key = SLICE_INIT("health")};
    const struct pb_alarm_request list = {.action = PB_ALARM_ACTION_GET};
    struct pb_range_response response;
    struct pb_alarm_response alarms;
    struct buf took = {0};
    uint64_t start = blocking_now_ns();
    enum rc rc = ctl_try(ctl, METHOD_RANGE, &request, &response);
    go_duration((int64_t)(blocking_now_ns() - start), &took);
    a->took = move_to_arena(ctl, &took);
    a->healthy = rc == RC_OK || client_status_is(&ctl->calls.status, ETCD_PERMISSION_DENIED);
    a->answered = a->healthy;
    if (!a->healthy) {
        a->error = status_text(ctl);
    } else if (ctl_try(ctl, METHOD_ALARM, &list, &alarms) != RC_OK) {
        a->healthy = false;
        a->error = SLICE_LIT("Unable to fetch the alarm list");
    } else if (alarms.alarms_n > 0) {
        a->healthy = false;
        a->error = alarm_text(ctl, &alarms);
    }
}

static void health_box(const struct ctl *ctl, const struct answers *all)
{
    static const char *const head[] = {"endpoint", "health", "took", "error"};
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < all->n; i++) {
        buf_append_slice(table_cell(&b), all->v[i].endpoint);
        buf_append_str(table_cell(&b), all->v[i].healthy ? "true" : "false");
        buf_append_slice(table_cell(&b), all->v[i].took);
        buf_append_slice(table_cell(&b), all->v[i].error);
    }
    print_box(ctl, &b);
}

static void health_json(const struct answers *all)
{
    struct buf out = {0};
    struct json_writer w = {&out, JSON_GO};
    json_begin_array(&w, NULL);
    for (size_t i = 0; i < all->n; i++) {
        const struct answer *a = &all->v[i];
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "endpoint", BYTES(a->endpoint), "health", BOOL(a->healthy), "took",
                 BYTES(a->took));
        if (a->error.n > 0)
            JSON_PUT(&w, "error", BYTES(a->error));
        json_end(&w);
    }
    json_end_or_null(&w);
    buf_append_u8(&out, '\n');
    print_buf(&out);
}

static void health_line(const struct answer *a)
{
    if (a->error.n == 0)
        printf("%.*s is healthy: successfully committed proposal: took = %.*s\n",
               (int)a->endpoint.n, (const char *)a->endpoint.p, (int)a->took.n,
               (const char *)a->took.p);
    else
        fprintf(stderr, "%.*s is unhealthy: failed to commit proposal: %.*s\n", (int)a->endpoint.n,
                (const char *)a->endpoint.p, (int)a->error.n, (const char *)a->error.p);
}

static void health_fields(const struct answer *a)
{
    print_quoted_end(a->endpoint);
    print_bool("Health", a->healthy);
    printf("\"Took\" : %.*s\n\"Error\" : %.*s\n\n", (int)a->took.n, (const char *)a->took.p,
           (int)a->error.n, (const char *)a->error.p);
}

int cmd_endpoint_health(struct ctl *ctl)
{
    struct answers all = {0};
    ctl->all_members = true;
    int code = ctl_setup(ctl);
    if (code == EXIT_OK)
        code = query_endpoints(ctl, &all, ask_health);
    if (code != EXIT_OK)
        return code;
    if (ctl->format == FORMAT_PROTOBUF)
        return print_unsupported("protobuf");
    if (ctl->format == FORMAT_JSON)
        health_json(&all);
    else if (ctl->format == FORMAT_TABLE)
        health_box(ctl, &all);
    bool failed = false;
    for (size_t i = 0; i < all.n; i++) {
        failed |= all.v[i].error.n > 0;
        if (ctl->format == FORMAT_SIMPLE)
            health_line(&all.v[i]);
        else if (ctl->format == FORMAT_FIELDS)
            health_fields(&all.v[i]);
    }
    explain_failures(ctl, &all);
    /* etcdctl reports success even if the healthy endpoints belong to different clusters, and
     * scripts may rely on that. So fail only if the program was not invoked as etcdctl. */
    if (!is_one_cluster(ctl, &all) && strcmp(ctl->caller->name, "etcdctl") != 0)
        failed = true;
    return failed ? cli_fail(EXIT_ERROR, "unhealthy cluster") : EXIT_OK;
}
