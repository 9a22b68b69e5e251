/* Runs the rules in order, adds the findings that members report about their own settings, and
 * records what was checked. */
#include "doctor/cluster/rules.h"

#include "doctor/cluster/inner.h"
#include "doctor/cluster/questions.h"

/* ---- The members' own findings ---- */

static const char *copy(const struct exam *e, struct slice text)
{
    return arena_string(e->texts, text);
}

static bool was_found_locally(const struct exam *e, const struct survey_member *m,
                              const struct pb_finding *f)
{
    for (size_t i = 0; exam_local_server(e, m) && i < e->earlier_n; i++)
        if (slice_is(f->id, e->report->v[i].rule->id) && slice_is(f->cause, e->report->v[i].cause))
            return true;
    return false;
}

static void add_own_findings(const struct exam *e, const struct survey_member *m)
{
    const struct pb_diagnose_response *d = m->server ? m->server->diagnosis : NULL;
    if (!d || e->context->stranger || !d->header || d->header->member_id != m->listed->id)
        return;
    for (size_t i = 0; i < d->findings_n && i < CLUSTER_OWN_FINDINGS_MAX; i++) {
        const struct pb_finding *f = &d->findings[i];
        const struct diag_rule rule = {.id = say_text(e, f->id),
                                       .rule = say_text(e, f->rule),
                                       .warning = f->warning,
                                       .cis = f->cis.n > 0 ? say_text(e, f->cis) : NULL};
        if (!was_found_locally(e, m, f))
            rule_report_add(e->report, &rule,
                            say(e, "%s, %s", say_place(e, m), say_text(e, f->where)),
                            copy(e, f->cause), say_fix_on_host(e, m, copy(e, f->fix)));
    }
}

/* ---- What was checked ---- */

static const char *say_why_hidden(const struct exam *e, const struct survey_server *s)
{
    if (*s->login_error)
        return say(e, "%s: %s", s->url, s->login_error);
    if (e->r->auth == SURVEY_YES)
        return "this needs the role root; pass --user root, or root's certificate";
    return "the member did not report it in time";
}

static void record_member(const struct exam *e, const struct survey_member *m)
{
    const char *place = say_place(e, m);
    const struct survey_server *s = m->server;
    if (!m->answered) {
        rule_report_skipped(e->report, place, "%s",
                            s && s->status_denied ? say_why_hidden(e, s) : m->cause);
        return;
    }
    rule_report_checked(e->report, "%s at %s%s%s%s", place, s->url, *s->release ? " (" : "",
                        s->release, *s->release ? ")" : "");
    if (s->status_denied)
        rule_report_skipped(e->report, say(e, "the alarms of %s", place), "%s",
                            *s->login_error ? s->login_error : "this needs a login; pass --user");
    if (s->diagnosis)
        rule_report_checked(e->report, "the settings and peer connections of %s", place);
    else if (!exam_local_server(e, m))
        rule_report_skipped(e->report, say(e, "the settings of %s", place), "%s",
                            s->is_moat && e->r->auth == SURVEY_YES && !e->r->users
                                ? say_why_hidden(e, s)
                                : "run `moat doctor` on its machine");
}

static void record_hashes(const struct exam *e)
{
    static const char what[] = "that the members have the same data";
    const struct survey_result *r = e->r;
    const struct pb_hash_kv_response *first = NULL;
    size_t compared = 0;
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_server *s = r->members[i].answered ? r->members[i].server : NULL;
        first = first || !s ? first : s->hash;
        compared += s && s->hash && s->hash->compact_revision == first->compact_revision;
        if (s && *s->hash_error)
            rule_report_skipped(e->report, say(e, "the data of %s", say_place(e, &r->members[i])),
                                "%s", s->hash_error);
    }
    if (compared > 1)
        rule_report_checked(e->report, "the data hashes of %zu members", compared);
    else if (r->reference->status.db_size_in_use > QUESTIONS_HASH_BYTES_MAX)
        rule_report_skipped(e->report, what,
                            "the database is large; run %s endpoint hashkv --cluster", say_ctl(e));
    else if (r->members_n > 1)
        rule_report_skipped(e->report, what, "%s",
                            r->auth == SURVEY_YES && !r->users
                                ? say_why_hidden(e, r->reference)
                                : "fewer than two members reported comparable hashes");
}

static void record_other_clusters(const struct exam *e)
{
    const struct machine *machine = e->context->machine;
    for (size_t i = 0; machine && i < machine->server_count; i++) {
        const struct machine_server *s = &machine->servers[i];
        bool is_member = false;
        for (size_t k = 0; k < e->r->members_n; k++)
            is_member |= exam_local_server(e, &e->r->members[k]) == s;
        if (!is_member && s->running && *s->client_urls && e->r->members[0].listed->peer_urls_n > 0)
            rule_report_skipped(
                e->report, say(e, "the cluster of the server %s (%s)", s->name, s->where),
                "run moat doctor --endpoints %s", say_quoted(e, slice_str(s->client_urls)));
    }
}

static void record_scope(const struct exam *e)
{
    const struct survey_result *r = e->r;
    bool learners = false;
    bool clocks = false;
    if (!r->reference) {
        const struct survey_server *s = &r->servers[0];
        const char *why = "no server reported a member list";
        if (s->status_denied)
            why = *s->login_error ? s->login_error : "this needs a login; pass --user";
        rule_report_skipped(e->report, "the cluster's members and data", "%s", why);
        return;
    }
    rule_report_checked(e->report,
                        "%s: quorum, leader, number of voters, lag, alarms, quota, releases",
                        say_cluster(e));
    for (size_t i = 0; i < r->members_n; i++) {
        record_member(e, &r->members[i]);
        learners |= r->members[i].listed->is_learner;
        clocks |= r->members[i].answered && r->members[i].server->clock_known;
    }
    if (clocks)
        rule_report_checked(e->report, "the members' clocks");
    else
        rule_report_skipped(e->report, "the members' clocks", "no member reported its time");
    exam_record_conditions(e);
    record_hashes(e);
    record_other_clusters(e);
    if (r->auth != SURVEY_UNKNOWN)
        rule_report_checked(e->report, "authentication (%s)", r->auth == SURVEY_YES ? "on" : "off");
    else
        rule_report_skipped(e->report, "authentication", "this needs a quorum");
    if (learners && !r->learner_marks)
        rule_report_skipped(e->report, "whether the learners should be promoted", "%s",
                            say_why_hidden(e, r->reference));
}

/* A leader that has lost its quorum is still named for a moment, but no read succeeds. */
static bool has_quorum(const struct survey_result *r)
{
    bool timed_out = false;
    for (size_t i = 0; i < r->members_n; i++) {
        if (r->members[i].answered && r->members[i].server->reads == SURVEY_YES)
            return true;
        timed_out |= r->members[i].answered && r->members[i].server->reads == SURVEY_NO;
    }
    return r->has_leader && !timed_out;
}

void cluster_examine(const struct survey_result *r, const struct cluster_context *context,
                     struct rule_report *report)
{
    AUTO(arena_fini) struct arena texts = {0};
    struct exam e = {.r = r,
                     .context = context,
                     .report = report,
                     .texts = &texts,
                     .about = STATE | (r->depth >= SURVEY_METRICS ? MEASURED : 0) |
                              (r->depth == SURVEY_THOROUGH ? THOROUGH : 0),
                     .earlier_n = report->n,
                     .has_quorum = has_quorum(r),
                     .conditions = conditions_read(r, &texts)};
    if (r->servers_n == 0)
        return;
    e.layout = layout_read(r, &e.conditions);
    examine_access(&e);
    examine_damage(&e);
    examine_switch(&e);
    examine_machines(&e);
    examine_outbound_releases(&e);
    examine_availability(&e);
    examine_endpoints(&e);
    examine_learners(&e);
    examine_data(&e);
    for (size_t i = 0; i < r->members_n; i++)
        add_own_findings(&e, &r->members[i]);
    examine_security(&e);
    examine_ca_copies(&e);
    if (r->depth == SURVEY_THOROUGH)
        record_scope(&e);
}
