/* /health, /livez, /readyz: etcd 3.7's, byte for byte where tools parse them. */
#include "api/inner.h"
#include "env/metrics.h"

#include <stdio.h>

static bool has_leader(const struct api *a)
{
    return quorum_leader(a->quorum) != 0;
}

bool api_lacks_space(const struct api *a)
{
    return !member_has_room(a->member) || state_has_alarm(a->state, PB_ALARM_TYPE_NOSPACE);
}

static bool is_corrupt(const struct api *a)
{
    return a->damaged || state_has_alarm(a->state, PB_ALARM_TYPE_CORRUPT);
}

/* NULL: none. */
static const char *trouble(const struct api *a)
{
    if (member_is_unproven(a->member))
        return "INITIAL CORRUPT CHECK PENDING";
    return a->opt.trouble ? a->opt.trouble(a->opt.around) : NULL;
}

void serve_health(void *arg, struct rpc_http_request *req)
{
    const struct api *a = arg;
    struct rpc_http_reply out = {.content_type = "text/plain; charset=utf-8"};
    bool serializable = form_has(&req->form, "serializable", SLICE_LIT("true"));
    const char *other = serializable ? NULL : trouble(a);
    const char *reason = "";
    if (api_lacks_space(a) && !form_has(&req->form, "exclude", SLICE_LIT("NOSPACE")))
        reason = "ALARM NOSPACE";
    else if (is_corrupt(a) && !form_has(&req->form, "exclude", SLICE_LIT("CORRUPT")))
        reason = "ALARM CORRUPT";
    else if (!serializable && !has_leader(a))
        reason = "RAFT NO LEADER";
    else if (other)
        reason = other;
    out.status = reason[0] ? 503 : 200;
    buf_printf(&out.body, "{\"health\":\"%s\",\"reason\":\"%s\"}", reason[0] ? "false" : "true",
               reason);
    if (reason[0]) {
        env_count(a->opt.env, health_failures, 1);
        buf_append_str(&out.body, "\n"); /* Go's http.Error ends in one */
    } else {
        env_count(a->opt.env, health_success, 1);
    }
    rpc_http_answer(req, &out);
}

/* Run a named check: NULL when it passes, else the reason. */
struct check {
    const char *name;
    const char *(*run)(const struct api *a);
};

static const char *check_pass(const struct api *a)
{
    (void)a; /* reading here needs nobody else */
    return NULL;
}

static const char *check_corruption(const struct api *a)
{
    return is_corrupt(a) ? "alarm activated: CORRUPT" : NULL;
}

static const char *check_learner(const struct api *a)
{
    return api_is_learner(a) ? "not supported for learner" : NULL;
}

static const char *check_linearizable(const struct api *a)
{
    return has_leader(a) ? trouble(a) : etcd_error_text(ETCD_NO_LEADER);
}

static const struct check checks[] = {
    {"data_corruption", check_corruption},
    {"linearizable_read", check_linearizable},
    {"non_learner", check_learner},
    {"serializable_read", check_pass},
};
_Static_assert(ARRAY_LEN(checks) == HEALTH_CHECKS, "struct api counts each");

#define LIVEZ_FIRST 3u /* /livez has those from here on */

/* The checks, the paths that run them, and what they test. */
struct asked {
    enum health_type type;
    size_t first;
    size_t n;
    bool all; /* of the type: some may be excluded */
};

static void run_checks(struct api *a, struct asked asked, struct rpc_http_request *req)
{
    struct rpc_http_reply out = {.content_type = "text/plain; charset=utf-8", .nosniff = true};
    struct buf report = {0};
    bool ok = true;
    for (size_t i = asked.first; i < asked.first + asked.n; i++) {
        if (asked.all && form_has(&req->form, "exclude", slice_str(checks[i].name)))
            continue;
        const char *why = checks[i].run(a);
        struct health_count *count = &a->health[asked.type][i];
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

void serve_readyz(void *arg, struct rpc_http_request *req)
{
    run_checks(arg, (struct asked){HEALTH_READYZ, 0, HEALTH_CHECKS, true}, req);
}

void serve_livez(void *arg, struct rpc_http_request *req)
{
    run_checks(arg, (struct asked){HEALTH_LIVEZ, LIVEZ_FIRST, HEALTH_CHECKS - LIVEZ_FIRST, true},
               req);
}

/* A path of its own for each check: /readyz/linearizable_read … */
void serve_one_check(void *arg, struct rpc_http_request *req)
{
    const uint8_t *slash = memrchr(req->path.p, '/', req->path.n);
    struct slice name = slice_skip(req->path, (size_t)(slash - req->path.p) + 1);
    enum health_type type =
        slice_has_prefix(req->path, SLICE_LIT("/livez/")) ? HEALTH_LIVEZ : HEALTH_READYZ;
    size_t i = 0;
    while (!slice_eq(slice_str(checks[i].name), name)) /* api_routes names no other */
        i++;
    run_checks(arg, (struct asked){type, i, 1, false}, req);
}

/* ---- Counted ---- */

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

void health_metrics(const struct api *a, struct buf *out)
{
    char labels[128];
    metric_family(out, "etcd_server_healthcheck", METRIC_GAUGE,
                  "The result of each kind of healthcheck.");
    for (unsigned type = 0; type < HEALTH_TYPES; type++) {
        for (size_t i = 0; i < HEALTH_CHECKS; i++) {
            labels_of(labels, sizeof(labels), type, i, NULL);
            if (was_run(&a->health[type][i]))
                metric_sample(out, "etcd_server_healthcheck", labels, a->health[type][i].passed);
        }
    }
    metric_family(out, "etcd_server_healthchecks_total", METRIC_COUNTER,
                  "The total number of each kind of healthcheck.");
    for (unsigned type = 0; type < HEALTH_TYPES; type++) {
        for (size_t i = 0; i < HEALTH_CHECKS; i++) {
            const struct health_count *c = &a->health[type][i];
            labels_of(labels, sizeof(labels), type, i, "success");
            if (c->success)
                metric_sample(out, "etcd_server_healthchecks_total", labels, c->success);
            labels_of(labels, sizeof(labels), type, i, "error");
            if (c->error)
                metric_sample(out, "etcd_server_healthchecks_total", labels, c->error);
        }
    }
}
