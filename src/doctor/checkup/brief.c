#include "doctor/checkup/brief.h"

#include "core/base/text.h"
#include "core/crypto/x509.h"
#include "core/diag/cert_text.h"
#include "core/diag/pem_file.h"
#include "doctor/cluster/options.h"

#include <inttypes.h>

#define LINE_BYTES_MAX 240u /* servers choose the length of names and causes */

/* Append one line, whatever the text contains. */
static void add_line(struct buf *out, const char *label, const char *text)
{
    char shown[LINE_BYTES_MAX];
    text_show(slice_str(text), shown, sizeof(shown));
    size_t n = strlen(shown);
    bool cut = n + TEXT_SHOWN_MAX >= sizeof(shown) && strcmp(shown, text) != 0;
    buf_printf(out, "%s:%*s%s%s\n", label, (int)(strlen("Not known ") - strlen(label)), "", shown,
               cut ? "..." : "");
}

static const char *plural(size_t n)
{
    return n == 1 ? "" : "s";
}

static const char *name_of(struct arena *a, const struct pb_member *m)
{
    return m->name.n > 0 ? arena_string(a, m->name) : arena_printf(a, "%" PRIx64, m->id);
}

/* ---- Who this is ---- */

static bool should_run(const struct rule_report *r, const struct machine_server *s)
{
    for (size_t i = 0; i < r->n; i++)
        if (strcmp(r->v[i].rule->id, "server-stopped") == 0 && strcmp(r->v[i].where, s->where) == 0)
            return true;
    return false;
}

/* Returns NULL for a configuration that nobody uses, such as the package's file on a client. */
static const char *role_of(const struct checkup *d, const struct machine_server *s)
{
    const struct survey_member *m = d->result ? cluster_member_of(d->result, &d->machine, s) : NULL;
    if (!s->running)
        return m || should_run(&d->report, s) ? "stopped" : NULL;
    if (!m || !d->result->reference)
        return "running, role unknown";
    if (m->listed->is_learner)
        return slice_is(survey_learner_mark(d->result, m->listed), "standby") ? "standby"
                                                                              : "learner";
    if (!m->answered)
        return "voting member, no answer";
    return m->server->is_leader ? "leader" : m->server->has_leader ? "follower" : "voting member";
}

static void print_roles(const struct brief *b, struct arena *a, struct buf *out)
{
    const struct machine *m = &b->checkup->machine;
    AUTO(buf_fini) struct buf lines = {0};
    AUTO(buf_fini) struct buf members = {0};
    for (size_t i = 0; i < m->server_count; i++) {
        const char *role = role_of(b->checkup, &m->servers[i]);
        if (role)
            buf_printf(&members, "%s%s (%s%s)", members.n > 0 ? ", " : "", m->servers[i].name,
                       m->servers[i].etcd ? "etcd, " : "", role);
    }
    if (members.n > 0)
        add_line(&lines, "Member", arena_string(a, buf_slice(&members)));
    buf_append_slice(&lines, buf_slice(&b->services));
    struct slice rest = buf_slice(&lines);
    for (size_t i = 1; rest.n > 0 && i <= BRIEF_ROLES_MAX; i++) {
        struct slice line = slice_take_until(&rest, '\n');
        if (i == BRIEF_ROLES_MAX && rest.n > 0)
            add_line(out, "Others", "`moat doctor --verbose` lists this machine's other services");
        else
            buf_printf(out, "%.*s\n", (int)line.n, line.p);
    }
}

/* A certificate that doctor has found beside a server's files is not the user's own. */
static void print_user(const struct brief *b, struct arena *a, struct buf *out)
{
    const char *user = connect_given(b->choice, "user");
    const char *path = connect_given(b->choice, "cert");
    AUTO(pem_file_fini) struct pem_file file = {0};
    char name[256];
    char date[128];
    if (text_is_set(user)) {
        add_line(out, "User",
                 arena_printf(a, "%.*s, with a password", (int)strcspn(user, ":"), user));
        return;
    }
    if (!text_is_set(path) || connect_origin(b->choice, "cert") == CONNECT_FALLBACK)
        return;
    pem_file_read(&file, path, ROLE_CERT);
    if (sk_X509_num(file.certs) <= 0)
        return;
    X509 *cert = sk_X509_value(file.certs, 0);
    const bool valid = cert_text_seconds_until(X509_get0_notAfter(cert), b->checkup->now_s) > 0;
    x509_common_name(cert, name, sizeof(name));
    cert_text_date(X509_get0_notAfter(cert), b->checkup->now_s, date, sizeof(date));
    add_line(out, "User",
             arena_printf(a, "%s, certificate %s %s%s", *name ? name : "no name",
                          valid ? "expires" : "expired", date,
                          connect_uses_route(b->choice) ? ", over SSH" : ""));
}

/* ---- The cluster ---- */

static void print_cluster(const struct checkup *d, struct arena *a, struct buf *out)
{
    const struct survey_result *r = d->result;
    AUTO(buf_fini) struct buf silent = {0};
    AUTO(buf_fini) struct buf notes = {0};
    const char *leader = r->has_leader ? "leader unknown" : "no leader";
    size_t answering = 0;
    if (!r->reference) {
        add_line(out, "Cluster", "no server has reported the members");
        return;
    }
    if (d->summary.verdict >= SWITCH_IS_REVERSIBLE)
        buf_append_str(&notes, "; the switch from etcd is in progress");
    for (const struct survey_member *m = r->members; m < r->members + r->members_n; m++) {
        const char *name = name_of(a, m->listed);
        answering += m->answered;
        if (r->has_leader &&
            (m->listed->id == r->leader || (!r->leader && m->answered && m->server->is_leader)))
            leader = arena_printf(a, "leader %s", name);
        if (!m->answered && survey_is_catching_up(m))
            buf_printf(&notes, "; %s is %s", name, m->cause);
        else if (!m->answered)
            buf_printf(&silent, "%s%s", silent.n > 0 ? ", " : "; no answer from ", name);
        else if (m->listed->is_learner)
            buf_printf(&notes, "; %s does not vote", name);
    }
    add_line(out, "Cluster",
             arena_printf(a, "%zu of %zu member%s up, %s%s%s", answering, r->members_n,
                          plural(r->members_n), leader, arena_string(a, buf_slice(&silent)),
                          arena_string(a, buf_slice(&notes))));
}

/* ---- The verdict ---- */

/* Return what keeps a report without findings from meaning that all is right, or NULL. */
static const char *find_doubt(const struct brief *b, struct arena *a)
{
    const struct checkup *d = b->checkup;
    const struct survey_result *r = d->result;
    bool reads = false;
    if (b->pending)
        return arena_printf(a, "%s could not be examined within %.3g s", b->pending,
                            (double)b->limit_ms / 1000);
    if (d->unexamined || d->failure.rc != RC_OK)
        return "the cluster could not be examined";
    if (b->has_unknown_service)
        return "a hub or tunnel on this machine could not be examined";
    if (b->has_proxy && !r)
        return "the cluster behind this machine's proxy was not examined; pass --endpoints";
    for (size_t i = 0; r && i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (!m->answered && !m->listed->is_learner && !survey_is_catching_up(m))
            return arena_printf(a, "the member %s could not be examined", name_of(a, m->listed));
        if (m->answered && m->server->status_denied)
            return "this user may not see the members' alarms";
        reads |= m->answered && m->server->reads == SURVEY_YES;
    }
    return r && !reads ? "no member has confirmed that the cluster has a quorum" : NULL;
}

/* Errors come before warnings, and the cluster's present state before settings. */
static unsigned weight_of(const struct rule_finding *f)
{
    return (f->rule->warning ? 0 : 2U) + ((f->rule->about & CLUSTER_RULE_STATE) != 0);
}

static const struct rule_finding *find_worst(const struct rule_report *r, size_t *errors)
{
    const struct rule_finding *worst = NULL;
    for (size_t i = 0; i < r->n; i++) {
        *errors += !r->v[i].rule->warning;
        if (!worst || weight_of(&r->v[i]) > weight_of(worst))
            worst = &r->v[i];
    }
    return worst;
}

/* Omit the reasons that are already part of the text `said`. */
static void print_unchecked(const struct rule_report *r, const char *said, struct arena *a,
                            struct buf *out)
{
    const struct rule_scope *first = NULL;
    size_t n = 0;
    for (size_t i = 0; i < r->scope_n; i++)
        if (r->scope[i].why_not && !strstr(said, r->scope[i].why_not) &&
            strcmp(r->scope[i].what, CHECKUP_ANY_CLUSTER) != 0 && n++ == 0)
            first = &r->scope[i];
    if (first)
        add_line(out, "Not known",
                 arena_printf(a, "%s (%s)%s", first->what, first->why_not,
                              n > 1
                                  ? arena_printf(a, ", and %zu other check%s", n - 1, plural(n - 1))
                                  : ""));
}

void brief_add_service(void *brief, const char *kind, const char *description, bool known)
{
    struct brief *b = brief;
    add_line(&b->services, kind, description);
    b->has_unknown_service |= !known;
    b->has_proxy |= strcmp(kind, "Proxy") == 0;
}

bool brief_print(const struct brief *b, struct buf *out)
{
    AUTO(arena_fini) struct arena a = {0};
    const struct checkup *d = b->checkup;
    size_t errors = 0;
    const struct rule_finding *worst = find_worst(&d->report, &errors);
    const size_t warnings = d->report.n - errors;
    const char *doubt = find_doubt(b, &a);
    if (d->report.n == 1 && strcmp(worst->rule->id, CHECKUP_NO_CLUSTER) == 0) {
        add_line(out, "Unknown",
                 "no server, client directory, hub or tunnel was found on this machine");
        print_unchecked(&d->report, "", &a, out);
        add_line(out, "Next", "run `moat init` or `moat join TOKEN`, or pass --endpoints");
        return false;
    }
    const char *counts = arena_printf(&a, "%zu error%s and %zu warning%s found", errors,
                                      plural(errors), warnings, plural(warnings));
    if (errors > 0)
        add_line(out, "Error", counts);
    else if (doubt)
        add_line(out, "Unknown", doubt);
    else
        add_line(out, worst ? "Warning" : "OK", worst ? counts : "no problems found");
    print_roles(b, &a, out);
    print_user(b, &a, out);
    if (d->result)
        print_cluster(d, &a, out);
    if (worst)
        add_line(out, "Problem", arena_printf(&a, "%s: %s", worst->where, worst->cause));
    if (b->pending && errors > 0)
        add_line(out, "Not known", doubt);
    else
        print_unchecked(&d->report, worst ? worst->cause : "", &a, out);
    if (worst || doubt)
        add_line(out, "Next", "run `moat doctor` for the details and fixes");
    return !worst && !doubt;
}
