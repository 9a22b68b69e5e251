/* Serves /health, /livez and /readyz. The parts that tools parse match etcd 3.7 byte for byte. */
#include "core/env/metrics.h"
#include "core/text/json_write.h"
#include "db/member/conflict.h"
#include "server/web/inner.h"

#include <stdio.h>

static bool has_leader(const struct api *a)
{
    return consensus_leader(a->consensus) != 0;
}

bool health_lacks_space(const struct api *a)
{
    return !member_has_room(a->member) || state_has_alarm(a->state, PB_ALARM_TYPE_NOSPACE);
}

static bool is_corrupt(const struct api *a)
{
    return state_has_alarm(a->state, PB_ALARM_TYPE_CORRUPT);
}

/* Return a moat-specific reason why this member is unhealthy, or NULL. */
static const char *moat_reason(const struct web *w)
{
    if (member_restriction(w->api->member))
        return member_restriction(w->api->member);
    if (member_is_unproven(w->api->member))
        return "INITIAL CORRUPT CHECK PENDING";
    return w->opt.unhealthy_reason ? w->opt.unhealthy_reason(w->opt.arg) : NULL;
}

/* ---- /health ---- */

static bool is_serializable(const struct rpc_http_request *req)
{
    return form_has(&req->form, "serializable", SLICE_LIT("true"));
}

/* Return a reason why /health fails that is known without a linearizable read, or NULL. */
static const char *known_reason(const struct web *w, const struct rpc_http_request *req)
{
    const struct api *a = w->api;
    if (health_lacks_space(a) && !form_has(&req->form, "exclude", SLICE_LIT("NOSPACE")))
        return "ALARM NOSPACE";
    if (is_corrupt(a) && !form_has(&req->form, "exclude", SLICE_LIT("CORRUPT")))
        return "ALARM CORRUPT";
    if (is_serializable(req))
        return NULL;
    if (*member_conflict(a->member))
        return readiness_is_suspended(a) ? "SUSPENDED" : "DATA CONFLICT";
    return has_leader(a) ? moat_reason(w) : "RAFT NO LEADER";
}

static void answer_health(void *arg, struct rpc_http_request *req, enum etcd_error read)
{
    struct web *w = arg;
    struct rpc_http_reply out = {.content_type = "text/plain; charset=utf-8"};
    struct api *a = w->api;
    AUTO(buf_fini) struct buf reason = {0};
    const char *known = known_reason(w, req);
    if (known)
        buf_append_str(&reason, known);
    else if (read != ETCD_OK)
        buf_printf(&reason, "RANGE ERROR:%s", etcd_error_text(read));
    bool healthy = reason.n == 0;
    /* Add any conflict between the members' data to the reason. Do so even if this member stays
     * healthy, which it does if a quorum has the same history as this member. */
    if (*member_warning(a->member))
        buf_printf(&reason, "%s%s", healthy ? "" : ": ", member_warning(a->member));
    out.status = healthy ? 200 : 503;
    JSON_WRITE(&out.body, JSON_PROTO, "health", STR(healthy ? "true" : "false"), "reason",
               BYTES(buf_slice(&reason)));
    buf_append_str(&out.body, healthy ? "" : "\n"); /* Go's http.Error ends in a newline */
    if (healthy)
        env_count(a->opt.env, health_success, 1);
    else
        env_count(a->opt.env, health_failures, 1);
    rpc_http_answer(req, &out);
}

/* Serve /health. With ?serializable=true, which is meant for liveness probes, the check passes even
 * while the member is catching up. */
void serve_health(void *arg, struct rpc_http_request *req)
{
    struct web *w = arg;
    if (is_serializable(req) || known_reason(w, req))
        answer_health(w, req, ETCD_OK);
    else
        probe_begin(w->api, req, answer_health, w);
}

/* ---- /livez and /readyz ---- */

/* The checks that a path runs. */
struct selection {
    enum health_type type;
    size_t first;
    size_t n;
    bool all;             /* the path selects all checks of the type, minus those in ?exclude */
    enum etcd_error read; /* the outcome of the linearizable read, if there was one */
};

/* A named health check. `run` returns NULL if the check passes, or else the reason for the
 * failure. */
struct check {
    const char *name;
    const char *(*run)(const struct web *w, const struct selection *selection);
};

#define NOT_CAUGHT_UP "the member has not caught up with the cluster yet"

static const char *check_corruption(const struct web *w, const struct selection *selection)
{
    (void)selection;
    return is_corrupt(w->api) ? "alarm activated: CORRUPT" : NULL;
}

static const char *check_linearizable(const struct web *w, const struct selection *selection)
{
    const struct api *a = w->api;
    if (*member_conflict(a->member))
        return member_conflict(a->member);
    if (member_restriction(a->member))
        return member_restriction(a->member);
    const char *known = has_leader(a) ? moat_reason(w) : etcd_error_text(ETCD_NO_LEADER);
    return known || selection->read == ETCD_OK ? known : etcd_error_text(selection->read);
}

static const char *check_learner(const struct web *w, const struct selection *selection)
{
    const struct api *a = w->api;
    (void)selection;
    if (api_is_learner(a))
        return "not supported for learner";
    return member_has_joined(a->member) || readiness_is_founding(a) ? NULL : NOT_CAUGHT_UP;
}

/* /livez passes while the member catches up: a restart would only make that take longer. */
static const char *check_serializable(const struct web *w, const struct selection *selection)
{
    return selection->type == HEALTH_LIVEZ || readiness_allows(w->api, true) ? NULL : NOT_CAUGHT_UP;
}

static const struct check checks[] = {
    {"data_corruption", check_corruption},
    {"linearizable_read", check_linearizable},
    {"non_learner", check_learner},
    {"serializable_read", check_serializable},
};
_Static_assert(ARRAY_LEN(checks) == HEALTH_CHECKS, "struct web counts each");

#define LINEARIZABLE_CHECK 1u
#define LIVEZ_FIRST        3u /* /livez runs only the checks from this index on */

/* Select the checks for a path: "/readyz", "/livez", or a single check such as
 * "/readyz/non_learner". */
static struct selection selection_of(struct slice path)
{
    bool live = slice_has_prefix(path, SLICE_LIT("/livez"));
    enum health_type type = live ? HEALTH_LIVEZ : HEALTH_READYZ;
    const uint8_t *slash = memrchr(path.p, '/', path.n);
    struct slice name = slice_skip(path, (size_t)(slash - path.p) + 1);
    size_t first = live ? LIVEZ_FIRST : 0;
    for (size_t i = first; i < HEALTH_CHECKS; i++)
        if (slice_eq(slice_str(checks[i].name), name))
            return (struct selection){.type = type, .first = i, .n = 1};
    return (struct selection){
        .type = type, .first = first, .n = HEALTH_CHECKS - first, .all = true};
}

static bool includes(const struct selection *selection, const struct rpc_http_request *req,
                     size_t i)
{
    return i >= selection->first && i < selection->first + selection->n &&
           !(selection->all && form_has(&req->form, "exclude", slice_str(checks[i].name)));
}

static void answer_checks(void *arg, struct rpc_http_request *req, enum etcd_error read)
{
    struct web *w = arg;
    struct rpc_http_reply out = {.content_type = "text/plain; charset=utf-8", .nosniff = true};
    struct selection selection = selection_of(req->path);
    struct buf report = {0};
    bool ok = true;
    selection.read = read;
    for (size_t i = 0; i < HEALTH_CHECKS; i++) {
        if (!includes(&selection, req, i))
            continue;
        const char *why = checks[i].run(w, &selection);
        struct health_count *count = &w->health[selection.type][i];
        ok = ok && !why;
        count->passed = !why;
        if (why) {
            count->error++;
            buf_printf(&report, "[-]%s failed: %s\n", checks[i].name, why);
        } else {
            count->success++;
            buf_printf(&report, "[+]%s ok\n", checks[i].name);
        }
    }
    out.status = ok ? 200 : 503;
    if (!ok || form_value(&req->form, "verbose").p)
        buf_append_slice(&out.body, buf_slice(&report));
    buf_append_str(&out.body, ok ? "ok\n" : "\n");
    buf_fini(&report);
    rpc_http_answer(req, &out);
}

void serve_checks(void *arg, struct rpc_http_request *req)
{
    struct web *w = arg;
    const struct selection selection = selection_of(req->path);
    if (includes(&selection, req, LINEARIZABLE_CHECK) && !check_linearizable(w, &selection))
        probe_begin(w->api, req, answer_checks, w);
    else
        answer_checks(w, req, ETCD_OK);
}

/* ---- Metrics ---- */

static void labels_of(char *out, size_t cap, unsigned type, size_t check, const char *status)
{
    static const char *const types[HEALTH_TYPES] = {"livez", "readyz"};
    snprintf(out, cap, "name=\"%s\"%s%s%s,type=\"%s\"", checks[check].name,
             status ? ",status=\"" : "", status ? status : "", status ? "\"" : "", types[type]);
}

static bool was_run(const struct health_count *c)
{
    return c->success + c->error > 0;
}

void health_metrics(const struct web *w, struct buf *out)
{
    char labels[128];
    metric_family(out, "etcd_server_healthcheck", METRIC_GAUGE,
                  "The result of each kind of healthcheck.");
    for (unsigned type = 0; type < HEALTH_TYPES; type++) {
        for (size_t i = 0; i < HEALTH_CHECKS; i++) {
            labels_of(labels, sizeof(labels), type, i, NULL);
            if (was_run(&w->health[type][i]))
                metric_sample(out, "etcd_server_healthcheck", labels, w->health[type][i].passed);
        }
    }
    metric_family(out, "etcd_server_healthchecks_total", METRIC_COUNTER,
                  "The total number of each kind of healthcheck.");
    for (unsigned type = 0; type < HEALTH_TYPES; type++) {
        for (size_t i = 0; i < HEALTH_CHECKS; i++) {
            const struct health_count *c = &w->health[type][i];
            labels_of(labels, sizeof(labels), type, i, "success");
            if (c->success)
                metric_sample(out, "etcd_server_healthchecks_total", labels, c->success);
            labels_of(labels, sizeof(labels), type, i, "error");
            if (c->error)
                metric_sample(out, "etcd_server_healthchecks_total", labels, c->error);
        }
    }
}
