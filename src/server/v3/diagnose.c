/* The method Diagnose of moatpb.Inspect: what a member knows about itself, for `moat doctor`.
 *
 * The member's files are examined on a worker thread. All calls that arrive meanwhile share the
 * result. */
#include "server/v3/access.h"
#include "server/v3/inner.h"
#include "server/v3/user_findings.h"

static void reply(struct api *a, struct rpc_call *call, const struct rule_report *report)
{
    struct pb_response_header header = api_header(a);
    struct clock *clock = a->opt.env->clock;
    struct pb_diagnose_response out = {.header = &header,
                                       .name = slice_str(a->opt.self.name),
                                       .time_ns = (int64_t)clock->wall_ns(clock),
                                       .quota_bytes = a->opt.quota_bytes,
                                       .findings_n = report->n};
    out.findings = arena_zalloc(&call->arena, report->n * sizeof(*out.findings));
    for (size_t i = 0; i < report->n; i++) {
        const struct rule_finding *f = &report->v[i];
        out.findings[i] = (struct pb_finding){.id = slice_str(f->rule->id),
                                              .warning = f->rule->warning,
                                              .where = slice_str(f->where),
                                              .cause = slice_str(f->cause),
                                              .rule = slice_str(f->rule->rule),
                                              .fix = slice_str(f->fix),
                                              .cis = slice_str(f->rule->cis ? f->rule->cis : "")};
    }
    if (a->opt.examiner)
        a->opt.examiner->describe(a->opt.examiner, &call->arena, &out);
    user_findings_add(a, &call->arena, &out);
    api_reply(call, &wire_diagnose_response, &out);
}

/* List the client connections. This requires root, because the role moat:inspect must not see other
 * users' addresses and certificates. */
static void reply_clients(struct api *a, struct rpc_call *call, struct slice ca_key_id)
{
    if (!access_allows(a, call, AUTH_ROOT, (struct slice){0}, (struct slice){0}))
        return;
    struct pb_response_header header = api_header(a);
    struct pb_client_links clients = {0};
    a->opt.examiner->list_clients(a->opt.examiner, ca_key_id, &call->arena, &clients);
    api_reply(call, &wire_diagnose_response,
              &(struct pb_diagnose_response){.header = &header, .clients = &clients});
}

void serve_diagnose(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_diagnose_request r;
    if (!api_decode(call, &wire_diagnose_request, message, &r))
        return;
    if (!a->opt.examiner) {
        reply(a, call, &(struct rule_report){0});
    } else if (r.clients_of_ca.n > 0) {
        reply_clients(a, call, r.clients_of_ca);
    } else if (a->diagnoses_n == API_DIAGNOSES_MAX) {
        rpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "moat: too many Diagnose requests",
                 "this member is still reading its files: check the disks that hold them");
    } else {
        a->diagnoses[a->diagnoses_n++] = call;
        a->opt.examiner->begin(a->opt.examiner);
    }
}

void api_examined(struct api *a, const struct rule_report *report)
{
    while (a->diagnoses_n > 0)
        reply(a, a->diagnoses[--a->diagnoses_n], report);
}

void api_stop_diagnoses(struct api *a)
{
    while (a->diagnoses_n > 0)
        rpc_fail_etcd(a->diagnoses[--a->diagnoses_n], ETCD_STOPPED, NULL);
}
