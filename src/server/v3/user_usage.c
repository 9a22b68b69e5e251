#include "server/v3/user_usage.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "server/v3/access.h"
#include "server/v3/postpone.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- One user ---- */

/* Return the user's activity as counted on this member. This is cheap, unlike add_state, which
 * measures stored data. */
static struct pb_user_usage load_of(struct api *a, struct slice name)
{
    struct user_load *u = user_load_find(&a->throttle.users, name);
    uint64_t recent[RATE_COUNT];
    if (!u)
        return (struct pb_user_usage){.name = name, .window_ms = 1000};
    uint64_t window_ms = user_load_recent(u, env_now_ns(a->opt.env), recent);
    return (struct pb_user_usage){.name = name,
                                  .watches = u->watches,
                                  .connections = u->connections,
                                  .writes = u->total[RATE_WRITES],
                                  .write_bytes = u->total[RATE_WRITE_BYTES],
                                  .reads = u->total[RATE_READS],
                                  .window_ms = window_ms,
                                  .recent_writes = recent[RATE_WRITES],
                                  .recent_write_bytes = recent[RATE_WRITE_BYTES],
                                  .recent_reads = recent[RATE_READS],
                                  .waiting = u->queues.waiting,
                                  .delayed = u->outcomes[OUTCOME_DELAYED],
                                  .refused = u->outcomes[OUTCOME_REFUSED],
                                  .reported = u->outcomes[OUTCOME_REPORTED]};
}

/* Add the values that are the same on all members: the user's stored data, leases and limits. */
static void add_state(struct api *a, struct arena *arena, struct pb_user_usage *out)
{
    const struct user_usage stored = limits_usage(a->state, out->name);
    const struct user_limits limits = limits_of(a->state, out->name);
    out->bytes = stored.bytes;
    out->keys = stored.keys;
    out->leases = stored.leases;
    out->limits = arena_zalloc(arena, LIMIT_KINDS * sizeof(*out->limits));
    for (size_t kind = 0; kind < LIMIT_KINDS; kind++)
        if (limits.max[kind] != LIMIT_NONE)
            out->limits[out->limits_n++] =
                (struct pb_limit){.kind = (int32_t)kind, .value = limits.max[kind]};
    out->report_only = out->limits_n > 0 && !limits.enforce;
}

/* ---- All users ---- */

/* Return the sorted names of all users, plus the names of connected certificates that have no user.
 * The caller frees the array. */
static struct slice *list_names(struct api *a, size_t *n)
{
    const struct user_loads *loads = &a->throttle.users;
    size_t users = limits_user_count(a->state);
    struct slice *names = mem_calloc(users + loads->by_name.n + 1, sizeof(*names));
    for (*n = 0; *n < users; ++*n)
        names[*n] = limits_user_name(a->state, *n);
    for (const struct user_load *u = NULL; (u = user_load_after(loads, u));)
        if (u->connections > 0 && !bsearch(&u->name, names, users, sizeof(*names), compare_slices))
            names[(*n)++] = u->name;
    if (*n > users)
        qsort(names, *n, sizeof(*names), compare_slices);
    return names;
}

static void list_page(struct api *a, struct arena *arena, struct slice after,
                      struct pb_limits_usage_response *out)
{
    size_t n;
    struct slice *names = list_names(a, &n);
    out->users = arena_alloc(arena, USER_USAGE_PAGE_MAX * sizeof(*out->users));
    for (size_t i = 0; i < n && !out->more; i++) {
        if (slice_cmp(names[i], after) <= 0)
            continue;
        out->more = out->users_n == USER_USAGE_PAGE_MAX;
        if (!out->more)
            out->users[out->users_n++] = load_of(a, names[i]);
    }
    free(names);
}

void serve_limits_usage(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_limits_usage_request r;
    struct pb_user_usage own;
    struct auth_who who;
    if (postpone_request(a, call, serve_limits_usage, message))
        return;
    if (!api_decode(call, &wire_limits_usage_request, message, &r))
        return;
    enum etcd_error e = access_caller(a, call, &who);
    if (e != ETCD_OK) {
        access_deny(a, call, e, NULL);
        return;
    }
    struct pb_response_header header = api_header(a);
    struct pb_limits_document settings = *limits_document(a->state);
    struct pb_limits_usage_response out = {.header = &header, .auth_enabled = access_has_users(a)};
    if (access_may(a, call, AUTH_INSPECT, (struct slice){0}, (struct slice){0})) {
        settings.users_n = 0;
        out.settings = &settings;
        list_page(a, &call->arena, r.after, &out);
    } else {
        own = load_of(a, who.user);
        out.users = &own;
        out.users_n = 1;
    }
    for (size_t i = 0; i < out.users_n; i++)
        add_state(a, &call->arena, &out.users[i]);
    api_reply(call, &wire_limits_usage_response, &out);
}

static uint64_t requests_per_hour(const struct pb_user_usage *u)
{
    return (u->recent_writes + u->recent_reads) * 3600000 / u->window_ms;
}

static int compare_descending(uint64_t a, uint64_t b)
{
    return (a < b) - (a > b);
}

static int compare_for_top(const void *a, const void *b)
{
    const struct pb_user_usage *x = a;
    const struct pb_user_usage *y = b;
    int order = compare_descending(x->waiting, y->waiting);
    if (order == 0)
        order = compare_descending(requests_per_hour(x), requests_per_hour(y));
    if (order == 0)
        order = compare_descending(x->refused + x->reported, y->refused + y->reported);
    if (order == 0)
        order = compare_descending(x->bytes, y->bytes);
    if (order == 0)
        order = compare_descending(x->connections, y->connections);
    return order != 0 ? order : slice_cmp(x->name, y->name);
}

void user_usage_top(struct api *a, struct arena *arena, size_t max, struct pb_top_response *out)
{
    size_t n;
    if (!access_has_users(a))
        return;
    struct slice *names = list_names(a, &n);
    struct pb_user_usage *users = arena_alloc(arena, (n + 1) * sizeof(*users));
    for (size_t i = 0; i < n; i++)
        users[i] = load_of(a, names[i]);
    free(names);
    out->users_total = n;
    if (n > USER_USAGE_PAGE_MAX) {
        qsort(users, n, sizeof(*users), compare_for_top);
        n = USER_USAGE_PAGE_MAX;
    }
    for (size_t i = 0; i < n; i++)
        add_state(a, arena, &users[i]);
    qsort(users, n, sizeof(*users), compare_for_top);
    out->users = users;
    out->users_n = n < max ? n : max;
}

/* ---- Metrics ---- */

void user_usage_metrics(const struct api *a, struct buf *out)
{
    static const char requests[] = "moat_limited_requests_total";
    static const char waiting[] = "moat_limited_requests_waiting";
    static const char *const outcomes[OUTCOME_COUNT] = {[OUTCOME_DELAYED] = "delayed",
                                                        [OUTCOME_REFUSED] = "refused",
                                                        [OUTCOME_REPORTED] = "reported"};
    const struct user_loads *loads = &a->throttle.users;
    uint64_t sum = 0;
    metric_family(out, requests, METRIC_COUNTER,
                  "Requests beyond a user's limit that were delayed, refused, or only reported.");
    for (size_t kind = 0; kind <= LIMIT_KINDS; kind++) {
        for (size_t o = 0; o < OUTCOME_COUNT; o++) {
            char labels[64];
            snprintf(labels, sizeof(labels), "limit=\"%s\",outcome=\"%s\"",
                     kind < LIMIT_KINDS ? limit_kind_name((enum pb_limit_kind)kind)
                                        : USER_LOAD_MEMORY,
                     outcomes[o]);
            metric_sample(out, requests, labels, loads->outcomes[kind][o]);
        }
    }
    for (const struct user_load *u = NULL; (u = user_load_after(loads, u));)
        sum += u->queues.waiting;
    metric_family(out, waiting, METRIC_GAUGE, "Requests that are waiting for a user's limit.");
    metric_sample(out, waiting, "", sum);
}
