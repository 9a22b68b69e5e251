#include "server/v3/latency.h"

#include "wire/raft_request.h"

#include <stdio.h>

enum { TYPE_RANGE, TYPE_READONLY_TXN, TYPE_FIRST_WRITE };

/* The values of the label "type" are those of etcd 3.7. */
static const struct {
    const char *name;
    uint32_t field;
} types[] = {
    [TYPE_RANGE] = {"Range"},
    [TYPE_READONLY_TXN] = {"ReadonlyTxn"},
    {"Put", RAFT_REQUEST_PUT},
    {"Txn", RAFT_REQUEST_TXN},
    {"DeleteRange", RAFT_REQUEST_DELETE_RANGE},
    {"LeaseGrant", RAFT_REQUEST_LEASE_GRANT},
    {"LeaseRevoke", RAFT_REQUEST_LEASE_REVOKE},
    {"Compaction", RAFT_REQUEST_COMPACTION},
    {"Alarm", RAFT_REQUEST_ALARM},
    {"Authenticate", RAFT_REQUEST_AUTHENTICATE},
    {"AuthEnable", RAFT_REQUEST_AUTH_ENABLE},
    {"AuthDisable", RAFT_REQUEST_AUTH_DISABLE},
    {"AuthStatus", RAFT_REQUEST_AUTH_STATUS},
    {"AuthUserAdd", RAFT_REQUEST_AUTH_USER_ADD},
    {"AuthUserDelete", RAFT_REQUEST_AUTH_USER_DELETE},
    {"AuthUserChangePassword", RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD},
    {"AuthUserGrantRole", RAFT_REQUEST_AUTH_USER_GRANT_ROLE},
    {"AuthUserGet", RAFT_REQUEST_AUTH_USER_GET},
    {"AuthUserRevokeRole", RAFT_REQUEST_AUTH_USER_REVOKE_ROLE},
    {"AuthUserList", RAFT_REQUEST_AUTH_USER_LIST},
    {"AuthRoleAdd", RAFT_REQUEST_AUTH_ROLE_ADD},
    {"AuthRoleGrantPermission", RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION},
    {"AuthRoleGet", RAFT_REQUEST_AUTH_ROLE_GET},
    {"AuthRoleRevokePermission", RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION},
    {"AuthRoleDelete", RAFT_REQUEST_AUTH_ROLE_DELETE},
    {"AuthRoleList", RAFT_REQUEST_AUTH_ROLE_LIST},
    {"DowngradeInfoSet", RAFT_REQUEST_DOWNGRADE_INFO_SET},
};
_Static_assert(ARRAY_LEN(types) == METRICS_REQUEST_TYPES, "a histogram for each type");

static void observe(struct api *a, size_t type, uint64_t took_ns, bool success)
{
    env_observe_ns(a->opt.env, requests[type][success], took_ns);
}

void latency_write(struct api *a, uint32_t field, uint64_t begun_ns, bool success)
{
    size_t type = TYPE_FIRST_WRITE;
    while (type < ARRAY_LEN(types) && types[type].field != field)
        type++;
    if (type < ARRAY_LEN(types))
        observe(a, type, env_now_ns(a->opt.env) - begun_ns, success);
}

void latency_read(struct api *a, const struct wire_method *method, uint64_t begun_ns, bool success)
{
    bool is_txn = method == &wire_methods[METHOD_TXN];
    /* Count reads of users and roles as writes, because etcd sends them through the Raft log. */
    if (method->entry && method->repeatable)
        latency_write(a, method->entry, begun_ns, success);
    else if (is_txn || method == &wire_methods[METHOD_RANGE])
        observe(a, is_txn ? TYPE_READONLY_TXN : TYPE_RANGE, env_now_ns(a->opt.env) - begun_ns,
                success);
}

void latency_range(struct api *a, uint64_t begun_ns, uint64_t reading_ns, bool success)
{
    uint64_t now_ns = env_now_ns(a->opt.env);
    observe(a, TYPE_RANGE, now_ns - begun_ns, success);
    env_observe_ns(a->opt.env, ranges[success], now_ns - reading_ns);
}

/* Write the failure and success histograms. `type` is NULL for a metric without the "type"
 * label. */
static void write_pair(struct buf *out, const char *name, const char *type,
                       const struct metric_histogram pair[2])
{
    for (int success = 0; success < 2; success++) {
        char labels[80];
        snprintf(labels, sizeof(labels), type ? "success=\"%s\",type=\"%s\"" : "success=\"%s\"%s",
                 success ? "true" : "false", type ? type : "");
        if (metric_count(&pair[success]) > 0)
            metric_sample_histogram(out, name, labels, &pair[success]);
    }
}

void latency_metrics(const struct metrics *m, struct buf *out)
{
    static const char ranges[] = "etcd_server_range_duration_seconds";
    static const char requests[] = "etcd_server_request_duration_seconds";
    metric_family(out, ranges, METRIC_HISTOGRAM, "The latency distributions of txn.Range");
    write_pair(out, ranges, NULL, m->ranges);
    metric_family(out, requests, METRIC_HISTOGRAM,
                  "Response latency distribution in seconds for each type.");
    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        write_pair(out, requests, types[i].name, m->requests[i]);
}

/* ---- Applying ---- */

_Static_assert(RAFT_REQUEST_ALARM - RAFT_REQUEST_PUT + 1 == APPLY_KINDS, "a row for each");

void latency_apply(struct api *a, uint32_t field, uint64_t took_ns, bool success)
{
    if (took_ns > a->opt.apply_warn_ns) {
        env_count(a->opt.env, slow_applies, 1);
        log_warn(a->opt.env->log, "apply request took too long", "took", NS(took_ns),
                 "expected-duration", NS(a->opt.apply_warn_ns));
    }
    if (field < RAFT_REQUEST_PUT || field > RAFT_REQUEST_ALARM)
        return;
    struct metric_histogram *h = &a->applies[field - RAFT_REQUEST_PUT][success];
    h->buckets = &metric_buckets_apply;
    metric_observe_ns(h, took_ns);
}

void latency_slow_request(void *arg, const struct rpc_call *call, uint64_t took_ns)
{
    struct api *a = arg;
    log_warn(a->opt.env->log, "request stats", "method", STR(call->method->spec->path),
             "time spent", NS(took_ns), "expected-duration", NS(a->opt.request_warn_ns));
}

void latency_apply_metrics(const struct api *a, struct buf *out)
{
    static const char *const ops[APPLY_KINDS] = {
        "Put", "DeleteRange", "Txn", "Compaction", "LeaseGrant", "LeaseRevoke", "Alarm",
    };
    const char *name = "etcd_server_apply_duration_seconds";
    metric_family(out, name, METRIC_HISTOGRAM,
                  "The latency distributions of v2 apply called by backend.");
    for (size_t i = 0; i < APPLY_KINDS; i++) {
        for (int success = 0; success < 2; success++) {
            const struct metric_histogram *h = &a->applies[i][success];
            char labels[96];
            snprintf(labels, sizeof(labels), "op=\"%s\",success=\"%s\",version=\"v3\"", ops[i],
                     success ? "true" : "false");
            if (h->buckets) /* as in etcd, omit series without samples */
                metric_sample_histogram(out, name, labels, h);
        }
    }
}
