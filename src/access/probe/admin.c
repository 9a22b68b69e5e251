/* admin - tries the operations that do not name keys, each in a form that changes nothing. */
#include "access/probe/inner.h"
#include "wire/admin_roles.h"

static const char *const roles[ACCESS_MAY_COUNT] = {
    [ACCESS_MAY_ROOT] = "root",
    [ACCESS_MAY_SNAPSHOT] = ADMIN_ROLE_SNAPSHOT,
    [ACCESS_MAY_COMPACT] = ADMIN_ROLE_COMPACT,
    [ACCESS_MAY_INSPECT] = ADMIN_ROLE_INSPECT,
};

/* The server checks the permission before the revision, and no store reaches this revision. */
struct probe_answer probe_try_compact(struct probe_link *l)
{
    const struct pb_compaction_request request = {.revision = INT64_MAX};
    struct probe_answer a = probe_link_call(l, METHOD_COMPACT, &request, NULL);
    return a.error == ETCD_FUTURE_REV ? (struct probe_answer){OUTCOME_ALLOWED} : a;
}

enum probe_verdict probe_verdict_of(struct probe_answer a)
{
    static const enum probe_verdict verdicts[] = {[OUTCOME_ALLOWED] = PROBE_ALLOWED,
                                                  [OUTCOME_DENIED] = PROBE_DENIED,
                                                  [OUTCOME_UNSERVED] = PROBE_SKIPPED,
                                                  [OUTCOME_UNKNOWN] = PROBE_UNDECIDED};
    return verdicts[a.outcome];
}

static const char *cause_of(struct probe_run *p, enum access_may what)
{
    if (p->standing == STANDING_AUTH_OFF)
        return "authentication is disabled";
    if (p->standing == STANDING_HIDDEN)
        return "the responsible role is unknown";
    if (probe_has_role(p, "root"))
        return "role \"root\"";
    if (p->moat && probe_has_role(p, roles[what]))
        return probe_report_printf(p->report, "role \"%s\"", roles[what]);
    return "no role of the user explains this";
}

static void report_may(struct probe_run *p, enum access_may what, struct probe_answer a)
{
    const struct access_user *u = p->stated;
    bool allowed = a.outcome == OUTCOME_ALLOWED;
    bool given = u && access_user_may(u, what);
    struct probe_finding f = {access_may_name(what),
                              .verdict = probe_report_verdict(p->report, allowed, given)};
    if (given)
        f.line = u->may_line[u->may[what] ? what : ACCESS_MAY_ROOT];
    if (a.outcome == OUTCOME_UNSERVED) {
        f = (struct probe_finding){f.action, .verdict = PROBE_SKIPPED,
                                   .detail = "the server does not have this operation"};
    } else if (a.outcome == OUTCOME_UNKNOWN) {
        f = (struct probe_finding){f.action, .verdict = PROBE_UNDECIDED, .detail = a.why};
    } else if (allowed && !given && what == ACCESS_MAY_COMPACT && !p->moat &&
               p->root.outcome == OUTCOME_DENIED) {
        f.verdict = PROBE_INHERENT;
        f.detail = "this version of etcd lets every client discard the history of all keys";
    } else if (allowed && !given) {
        f.detail = cause_of(p, what);
    } else if (!allowed && given && !p->moat && !u->may[ACCESS_MAY_ROOT]) {
        f.detail = "etcd allows this only to root";
    }
    probe_report_add(p->report, &f);
}

/* An access file says nothing about these operations, except that with `tenants: true` a caller
 * that is not a user gets nothing. */
static void report_common(struct probe_run *p, const char *action, const char *target,
                          struct probe_answer a)
{
    struct probe_finding f = {action, target, probe_verdict_of(a),
                              .detail = a.outcome == OUTCOME_DENIED ? NULL : a.why};
    const struct access_model *m = p->opt->model;
    if (a.outcome == OUTCOME_ALLOWED && m && m->tenants && p->standing == STANDING_NO_USER) {
        f.verdict = p->moat ? PROBE_EXCESS : PROBE_INHERENT;
        f.detail = p->moat ? "`tenants: true` is not in effect" : "etcd cannot enforce `tenants`";
    }
    probe_report_add(p->report, &f);
}

static void report_untried(struct probe_run *p)
{
    static const char *const operations[][2] = {{"leases", "grant, revoke"},
                                                {"members", "add, remove"},
                                                {"alarms", "disarm"},
                                                {"auth", "change"},
                                                {"defrag", NULL}};
    for (size_t i = 0; i < ARRAY_LEN(operations); i++)
        probe_report_add(p->report,
                         &(struct probe_finding){operations[i][0], operations[i][1], PROBE_SKIPPED,
                                                 .detail = "there is no harmless form"});
}

void probe_admin(struct probe_run *p)
{
    struct probe_link *l = &p->link;
    const struct pb_alarm_request alarms = {.action = PB_ALARM_ACTION_GET};
    report_may(p, ACCESS_MAY_ROOT, p->root);
    report_may(p, ACCESS_MAY_SNAPSHOT,
               probe_link_call(l, METHOD_SNAPSHOT, &(struct pb_snapshot_request){0}, NULL));
    report_may(p, ACCESS_MAY_COMPACT, probe_try_compact(l));
    report_may(p, ACCESS_MAY_INSPECT,
               probe_link_call(l, METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, NULL));
    report_common(p, "status", NULL,
                  probe_link_call(l, METHOD_STATUS, &(struct pb_status_request){0}, NULL));
    report_common(
        p, "leases", "list",
        probe_link_call(l, METHOD_LEASE_LEASES, &(struct pb_lease_leases_request){0}, NULL));
    report_common(
        p, "members", "list",
        probe_link_call(l, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0}, NULL));
    report_common(p, "alarms", "list", probe_link_call(l, METHOD_ALARM, &alarms, NULL));
    report_untried(p);
}
