/* Rules about reaching the servers from this machine: TLS, the endpoints and the login. */
#include "core/base/mem.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/membership.h"
#include "doctor/cluster/metric.h"
#include "pki/trust/route.h"
#include "setup/profile/refusals.h"
#include "setup/profile/renew.h"

#include <inttypes.h>

/* ---- TLS ---- */

static bool is_reported(const struct exam *e, const struct rule_finding *f)
{
    for (size_t i = 0; i < e->report->n; i++)
        if (strcmp(e->report->v[i].rule->id, f->rule->id) == 0 &&
            (strcmp(e->report->v[i].cause, f->cause) == 0 ||
             strcmp(e->report->v[i].where, f->where) == 0))
            return true;
    return false;
}

static bool is_about_server(const struct rule_finding *f, const struct survey_server *s)
{
    return strcmp(f->where, DOCTOR_SERVED_CHAIN) == 0 || strcmp(f->where, s->url) == 0;
}

/* Return true if a finding of `moat doctor tls` belongs in this report. */
static bool is_relevant(const struct exam *e, const struct survey_server *s,
                        const struct rule_finding *f)
{
    const struct survey_member *m = exam_member_at(e, s);
    const char *id = f->rule->id;
    if (strcmp(id, "link-unreachable") == 0 || strcmp(id, "link-silent") == 0)
        return false; /* the rules about members know more */
    if (s->reach == SURVEY_UNREACHABLE)
        return strcmp(id, "link-unprotected") != 0;
    /* The connection works, so only what will stop working is of interest. */
    return strncmp(id, "cert-", 5) == 0 &&
           !(is_about_server(f, s) && m && exam_knows_settings(e, m));
}

/* The rules about settings and about the client directory have other words for the same faults. */
static bool has_known_cause(const struct exam *e, const struct survey_server *s,
                            const struct rule_finding *f)
{
    const struct survey_member *m = exam_member_at(e, s);
    if (strncmp(f->rule->id, "name-", strlen("name-")) == 0 && m && exam_knows_settings(e, m))
        return m->answered || exam_has_finding(e, "url-not-covered");
    return is_reported(e, f) ||
           (!is_about_server(f, s) && exam_has_finding(e, "client-cert-expired"));
}

static const char *say_tls_fix(const struct exam *e, const struct survey_server *s,
                               const struct rule_finding *f)
{
    bool plain = strcmp(f->rule->id, "link-plaintext") == 0;
    const char *rest = strstr(s->url, "://");
    if (strcmp(f->rule->id, "link-refused") == 0 && e->context->invites)
        return say_invite_again(e);
    if ((!plain && strcmp(f->rule->id, "link-encrypted") != 0) || !s->given ||
        strncmp(s->url, "unix", strlen("unix")) == 0)
        return f->fix;
    const char *url = say(e, "http%s://%s", plain ? "" : "s", rest ? rest + 3 : s->url);
    return say(e, "%s endpoint status  # %s", say_ctl_at(e, url), f->fix);
}

static void add_tls_finding(const struct exam *e, const struct survey_server *s,
                            const struct rule_finding *f)
{
    bool served = strcmp(f->where, DOCTOR_SERVED_CHAIN) == 0;
    if (has_known_cause(e, s, f))
        return;
    if (e->context->inferred && !(served && strncmp(f->rule->id, "cert-", strlen("cert-")) == 0))
        rule_report_skipped(e->report, say(e, "the server at %s", s->url),
                            "%s; pass --endpoints, --cacert, --cert and --key", f->cause);
    else
        rule_report_add(e->report, f->rule, served ? s->url : f->where, f->cause,
                        say_tls_fix(e, s, f));
}

/* If no member accepts the client directory, the servers' certificate chains are not at fault. */
static bool examine_lockout(const struct exam *e, const struct survey_server *s)
{
    static const struct diag_rule rule = {
        "client-locked-out", .rule = "a client directory must have the CAs that the cluster uses"};
    const struct profile *p = e->context->identity;
    struct err why = {0};
    if (!p || e->r->reference || s->reach != SURVEY_UNREACHABLE || !renew_is_unknown_ca(s->cause) ||
        renew_explain(p, s->cause, &why) == RC_OK)
        return false;
    for (size_t i = 0; i < e->r->servers_n; i++)
        if (e->r->servers[i].reach != SURVEY_UNREACHABLE) /* a member without a quorum */
            return false;
    if (!exam_has_finding(e, rule.id))
        rule_report_add(e->report, &rule, p->dir, why.text, say_invite_again(e));
    return true;
}

/* A member's sshd refuses a revoked certificate before TLS can. */
static bool examine_revoked_login(const struct exam *e, const struct survey_server *s)
{
    static const struct diag_rule rule = {"link-refused",
                                          .rule = "a client certificate must not be revoked"};
    if (s->reach != SURVEY_UNREACHABLE || !strstr(s->cause, "refuses the login: revoked"))
        return false;
    rule_report_add(e->report, &rule, s->url, s->cause, say_invite_again(e));
    return true;
}

/* Returns true if TLS explains why the server did not answer. */
static bool examine_tls(const struct exam *e, const struct survey_server *s, X509_STORE **system)
{
    const struct survey_result *r = e->r;
    struct rule_report found = {0};
    struct fetch_endpoint at;
    bool explained = false;
    if (!s->link->url || (s->reach != SURVEY_UNREACHABLE && !(e->about & THOROUGH)))
        return false;
    if (!*system && !r->cacert && s->link->tries[PROBE_TLS].chain && s->reach == SURVEY_UNREACHABLE)
        *system = pem_file_system_cas_new();
    fetch_endpoint_parse(slice_str(s->url), &at);
    doctor_examine_tls(&(struct doctor_case){.cert = s->link->secure ? r->cert : NULL,
                                             .key = s->link->secure ? r->key : NULL,
                                             .cacert = s->link->secure ? r->cacert : NULL,
                                             .link = s->link,
                                             .host = at.host,
                                             .system = *system,
                                             .now_s = r->now_s},
                       &found);
    for (size_t i = 0; i < found.n; i++) {
        if (!is_relevant(e, s, &found.v[i]))
            continue;
        explained |= !found.v[i].rule->warning && s->reach == SURVEY_UNREACHABLE;
        add_tls_finding(e, s, &found.v[i]);
    }
    rule_report_fini(&found);
    fetch_endpoint_fini(&at);
    return explained;
}

/* ---- A member that was removed ---- */

/* `moat join` creates the user NAME-admin for a member, and the member's removal revokes that user.
 * A member that is still in the cluster would have the revocation list, and would reject the user
 * too. */
static const struct machine_server *find_removed_member(const struct exam *e)
{
    const struct machine *machine = e->context->machine;
    for (size_t i = 0; e->context->invites && machine && i < machine->server_count; i++) {
        const struct machine_server *local = &machine->servers[i];
        bool accepted = !local->running;
        bool is_first = machine->server_count == 1 && strcmp(e->r->cert_user, "root") == 0 &&
                        strstr(local->peer_urls, "https://");
        if (!is_first && strcmp(e->r->cert_user, say(e, "%s-admin", local->name)) != 0)
            continue;
        for (size_t k = 0; k < e->r->servers_n; k++) {
            const struct survey_server *s = &e->r->servers[k];
            accepted |= s->reach != SURVEY_UNREACHABLE && !s->has_leader &&
                        strstr(local->client_urls, s->url);
        }
        return accepted ? local : NULL;
    }
    return NULL;
}

static void withdraw_finding(struct exam *e, size_t i)
{
    struct rule_report *r = e->report;
    struct rule_report withdrawn = {.v = mem_alloc(sizeof(*r->v)), .n = 1};
    withdrawn.v[0] = r->v[i];
    memmove(&r->v[i], &r->v[i + 1], (--r->n - i) * sizeof(*r->v));
    e->earlier_n -= i < e->earlier_n;
    rule_report_fini(&withdrawn);
}

static bool is_unlisted(const struct exam *e, const struct machine_server *local)
{
    for (size_t i = 0; i < e->r->servers_n; i++) /* a running learner has its own rule */
        if (e->r->servers[i].status.is_learner && strstr(local->client_urls, e->r->servers[i].url))
            return false;
    for (size_t i = 0; i < e->r->members_n; i++)
        if (survey_may_be_named(&e->r->members[i], local->name))
            return false;
    return e->r->reference && e->r->reference->is_leader;
}

/* Replace the findings about the consequences of a removal with one about the removal. */
static void examine_removal(struct exam *e)
{
    static const struct diag_rule rule = {
        "member-removed", .rule = "a removed member can return only with a new member token"};
    const struct machine_server *local = e->about & THOROUGH ? find_removed_member(e) : NULL;
    bool revoked = false;
    for (size_t i = 0; local && i < e->report->n; i++)
        revoked |= strcmp(e->report->v[i].rule->id, "link-refused") == 0 &&
                   strstr(e->report->v[i].cause, "revoked");
    if (!local || (!revoked && !is_unlisted(e, local)))
        return;
    for (size_t i = e->report->n; i-- > 0;) {
        const struct rule_finding *f = &e->report->v[i];
        if (strcmp(f->rule->id, "link-refused") == 0 ||
            (strcmp(f->rule->id, "server-stopped") == 0 && strcmp(f->where, local->where) == 0))
            withdraw_finding(e, i);
    }
    const char *name = say_quoted(e, slice_str(local->name));
    const char *dir = strstr(local->start, " --dir ");
    const char *proof = revoked
                            ? say(e, "has revoked the certificate of its user %s", e->r->cert_user)
                            : "no longer lists it";
    rule_report_add(
        e->report, &rule, local->where,
        say(e, "the member %s has %sbeen removed from the cluster, which %s", local->name,
            local->running || !revoked ? "" : "probably ", proof),
        say(e,
            "moat leave%s  # to join again afterwards, run `moat invite --member` on the CA's "
            "machine. If `moat ctl member list` there still shows %s with this machine's address, "
            "start the member instead: %s",
            dir ? dir : "", name, local->start));
    e->split = e->member_trouble = true;
}

/* ---- One cluster ---- */

/* Two single servers with equal flags differ in nothing but their processes. */
static bool are_twins(const struct survey_server *a, const struct survey_server *b)
{
    const struct survey_server *both[] = {a, b};
    double started[2];
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        char id[24];
        WORD(id, "%" PRIx64, a->id);
        /* Behind a proxy, the metrics may be those of another process than the status. */
        if (both[i]->id != a->id ||
            !slice_is(metric_find_label(both[i]->metrics, "etcd_server_id", "server_id"), id) ||
            metric_find(both[i]->metrics, "process_start_time_seconds", &started[i]) != RC_OK)
            return false;
    }
    return started[0] != started[1];
}

static bool differ(const struct survey_server *a, const struct survey_server *b, struct buf *why)
{
    if (a->reach != SURVEY_ANSWERED || b->reach != SURVEY_ANSWERED)
        return false;
    /* A member's client URL that leads to another cluster has a rule of its own. */
    if (!(a->given && b->given) && a->status.header->cluster_id != b->status.header->cluster_id)
        return false;
    if (!(a->given && b->given) && a->id == b->id)
        return false;
    if (!membership_differs(&(struct membership){&a->status, &a->list},
                            &(struct membership){&b->status, &b->list}, why) &&
        are_twins(a, b))
        buf_printf(why, "are different servers with the same member ID (%" PRIx64 ")", a->id);
    return why->n > 0;
}

static bool is_split(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    const struct survey_server *servers = e->r->servers;
    AUTO(buf_fini) struct buf why = {0};
    for (size_t b = 1; b < e->r->servers_n; b++)
        for (size_t a = 0; a < b; a++) {
            if (!differ(&servers[a], &servers[b], &why))
                continue;
            WORD(w->got, "%s and %s %s", servers[a].url, servers[b].url,
                 say_text(e, buf_slice(&why)));
            WORD(w->who, "%s", servers[a].url);
            return true;
        }
    return false;
}

static const struct diag_rule split_rules[] = {
    {"endpoints-split", is_split, "the endpoints do not belong to the same cluster: {got}",
     "all endpoints must be members of one cluster; otherwise clients see different data",
     "list only the members of one cluster as endpoints, such as {who}; to join single servers "
     "into one cluster, follow \"From single servers to a cluster\" in "
     "docs/howto/manual-cluster.md",
     STATE},
};

/* ---- Each endpoint ---- */

static bool is_stray(const struct subject *s, struct rule_values *w)
{
    WORD(w->got, "%s", s->server->cause);
    /* An unknown endpoint may be another address of a member that is down. */
    return s->server->given && !exam_member_at(s->e, s->server) && !s->e->member_trouble &&
           !exam_is_stopped(s->e, s->server->url);
}

static bool is_other_service(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct survey_server *server = s->server;
    bool other = server->reach == SURVEY_NOT_READY
                     ? strstr(server->cause, "unknown service") != NULL
                     : server->reach == SURVEY_UNREACHABLE && !server->link->secure &&
                           server->link->tries[PROBE_PLAIN].reply == PROBE_REPLY_EXPECTED;
    return other && is_stray(s, w);
}

static bool lacks_port(const char *url)
{
    struct fetch_endpoint at;
    fetch_endpoint_parse(slice_str(url), &at);
    bool lacks = at.port && !*at.port;
    fetch_endpoint_fini(&at);
    return lacks;
}

static bool is_dead(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->server->reach != SURVEY_UNREACHABLE || !is_stray(s, w))
        return false;
    /* If no endpoint answers, the first one stands for all. */
    if (!s->e->r->reference && exam_has_finding(s->e, "endpoint-unreachable"))
        return false;
    size_t dead = 0;
    for (size_t i = 0; !s->e->r->reference && i < s->e->r->servers_n; i++)
        dead += s->e->r->servers[i].reach == SURVEY_UNREACHABLE;
    WORD(w->want, "%s", dead > 1 ? say(s->e, ", nor at %zu more", dead - 1) : "");
    struct slice url = slice_str(s->server->url);
    if (lacks_port(s->server->url))
        w->fix = mem_printf("add the port to the endpoint: %s:2379", s->server->url);
    else if (s->e->r->routed && sshd_refusal_of(s->server->cause) != SSHD_NO_REFUSAL)
        w->fix = mem_strdup(say_admit_at(s->e, s->server->url, s->server->cause));
    else if (s->e->r->reference)
        w->fix =
            mem_printf("%s member list  # use these client URLs as the endpoints", say_ctl(s->e));
    else if (!s->e->r->routed && s->e->context->client_dir &&
             route_read(s->e->context->client_dir, s->e->texts).active)
        w->fix = mem_strdup("moat join --ssh  # the cluster has moved to port 22");
    else if (url_is_loopback(url))
        w->fix = mem_strdup("start the server, or correct the endpoint");
    else
        w->fix = mem_printf("%s  # examines the server's machine; or correct the endpoint",
                            say_on_url(s->e, s->server->url, "moat doctor"));
    return true;
}

static bool is_not_ready(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    WORD(w->want, "%s",
         s->server->waits
             ? "resolve the cause that the server reports"
             : "start the other members, and run `moat doctor` on each of their machines");
    return s->server->reach == SURVEY_NOT_READY && !s->server->status_denied &&
           !s->server->under_repair && !s->server->suspended && is_stray(s, w);
}

static bool has_dead_url(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct survey_member *m = exam_member_at(s->e, s->server);
    if (!m || !m->answered || s->server->reach != SURVEY_UNREACHABLE ||
        layout_is_outbound(m->listed))
        return false;
    WORD(w->who, "%s", say_name(s->e, m->listed));
    WORD(w->got, "%s", s->server->cause);
    WORD(w->want, "%s", m->server->url);
    /* Through a tunnel or from another machine, a loopback URL says nothing. */
    return s->server->given ||
           url_is_loopback(slice_str(m->server->url)) == url_is_loopback(slice_str(s->server->url));
}

static const struct diag_rule endpoint_rules[] = {
    {"endpoint-foreign", is_other_service,
     "the server at this endpoint does not serve etcd's v3 API: {got}",
     "every endpoint must be the client URL of a running member",
     "use the member's client URL (usually port 2379), not its peer or metrics URL", STATE,
     .last = true},
    {"endpoint-unreachable", is_dead, "no server answers at this endpoint{want}: {got}",
     "every endpoint must be the client URL of a running member", "{fix}", STATE},
    {"endpoint-not-ready", is_not_ready,
     "the server accepts connections, but does not report its status: {got}",
     "a member serves clients only after it has reached a quorum and caught up", "{want}", STATE},
    {"client-url-dead", has_dead_url,
     "member {who} advertises this client URL, but answers only at {want}: {got}",
     "clients that read the member list connect to the advertised client URLs",
     "on member {who}, set --advertise-client-urls to {want}, or add {file} to "
     "--listen-client-urls and open its port",
     STATE, .warning = true},
};

void examine_access(struct exam *e)
{
    const struct survey_result *r = e->r;
    bool *refuses = arena_zalloc(e->texts, r->servers_n * sizeof(*refuses));
    X509_STORE *system = NULL;
    e->refuses_client = refuses;
    e->split = !rule_apply(split_rules, ARRAY_LEN(split_rules), e->about, &(struct subject){.e = e},
                           "the endpoints", e->report);
    for (size_t i = 0; i < r->servers_n; i++)
        refuses[i] = examine_revoked_login(e, &r->servers[i]) ||
                     examine_lockout(e, &r->servers[i]) || examine_tls(e, &r->servers[i], &system);
    if (system)
        pem_file_system_cas_free(system);
    examine_removal(e);
}

/* The client directory keeps the endpoint of a removed member until its next daily renewal. */
static bool is_outdated(const struct exam *e, const struct survey_server *s)
{
    return e->context->invites && e->context->endpoints == ENDPOINTS_BY_DEFAULT &&
           e->r->reference && s->reach == SURVEY_UNREACHABLE && !exam_member_at(e, s);
}

void examine_endpoints(struct exam *e)
{
    for (size_t i = 0; i < e->r->servers_n; i++) {
        const struct survey_server *s = &e->r->servers[i];
        const struct survey_member *m = exam_member_at(e, s);
        if (m && m->joining) /* the rules about members know more */
            continue;
        /* The client directory of an outbound member has that member's loopback URL. */
        if (is_outdated(e, s) && url_is_loopback(slice_str(s->url)) && e->layout.outbound)
            rule_report_skipped(e->report, s->url, "%s", s->cause);
        else if (is_outdated(e, s))
            rule_report_skipped(e->report, s->url,
                                "no member has this URL any more; `moat join --renew` removes it "
                                "from the client directory");
        else if (!e->refuses_client[i] && !(e->split && !s->given))
            (void)rule_apply(endpoint_rules, ARRAY_LEN(endpoint_rules), e->about,
                             &(struct subject){e, NULL, s}, s->url, e->report);
    }
}
