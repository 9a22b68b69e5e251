/* Rules about availability: the quorum, and each member's part in it. */
#include "core/base/mem.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"

#include <inttypes.h>

/* etcd rejects requests when a member is this far behind (maxGapBetweenApplyAndCommitIndex). */
#define LAG_ENTRIES_MAX 5000u
/* Members that have run for less time may still be connecting to each other. */
#define SETTLE_S 15

/* ---- Facts ---- */

static bool contains(struct slice text, const char *part)
{
    return text.n > 0 && memmem(text.p, text.n, part, strlen(part));
}

/* Return the first error in any member's status that contains the text, or an empty slice. */
static struct slice find_error(const struct survey_result *r, const char *part)
{
    for (size_t i = 0; i < r->servers_n; i++)
        for (size_t k = 0; k < r->servers[i].status.errors_n; k++)
            if (contains(r->servers[i].status.errors[k], part))
                return r->servers[i].status.errors[k];
    return (struct slice){0};
}

/* Return true if a member that has answered is connected to m. */
static bool is_seen_by_peers(const struct exam *e, const struct survey_member *m)
{
    for (size_t i = 0; i < e->r->servers_n; i++) {
        const struct survey_server *s = &e->r->servers[i];
        const char *series =
            say(e, "etcd_network_active_peers{Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"}", s->id,
                m->listed->id);
        if (metric_find_count(s->metrics, series) > 0)
            return true;
    }
    return false;
}

static bool refuses_client(const struct exam *e, const struct survey_member *m)
{
    return m->server && e->refuses_client[m->server - e->r->servers];
}

static bool is_refusing_connections(const struct survey_member *m)
{
    const struct doctor_link *link = m->peer_link;
    const char *why = link ? link->tries[link->secure ? PROBE_TLS : PROBE_PLAIN].why : "";
    return strcasestr(m->server ? m->cause : why, "refused") != NULL;
}

static bool listens_for_peers(const struct survey_member *m)
{
    return m->peer_link && (m->peer_link->tries[PROBE_TLS].reply != PROBE_REPLY_NONE ||
                            m->peer_link->tries[PROBE_PLAIN].reply != PROBE_REPLY_NONE);
}

/* The member does not answer, and nothing shows that it runs. */
static bool is_missing(const struct exam *e, const struct survey_member *m)
{
    return !m->answered && !refuses_client(e, m) && !listens_for_peers(m) &&
           (!m->server || m->server->reach == SURVEY_UNREACHABLE);
}

/* Return the learner's mark, or an empty slice. */
static struct slice mark_of(const struct exam *e, const struct survey_member *m)
{
    const struct pb_range_response *marks = e->r->learner_marks;
    const char *key = say(e, SURVEY_LEARNER_PREFIX "%" PRIx64, m->listed->id);
    for (size_t i = 0; marks && m->listed->is_learner && i < marks->kvs_n; i++)
        if (slice_is(marks->kvs[i].key, key))
            return marks->kvs[i].value;
    return (struct slice){0};
}

static const char *say_start(const struct exam *e, const struct survey_member *m)
{
    if (!is_refusing_connections(m))
        return say_on_host(e, m, "moat doctor");
    return say_on_host(e, m, exam_is_etcd(e) ? "systemctl start etcd" : "systemctl start moat");
}

/* ---- One member of a cluster that has a quorum ---- */

static bool has_lost_data(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (find_error(s->e->r, say(s->e, "member %" PRIx64 " has lost data", s->member->listed->id))
            .n == 0)
        return false;
    w->fix = mem_printf("%s  # only if its current data directory cannot be put back",
                        say_replace(s->e, s->member));
    return true;
}

static bool is_refused_by_peers(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const char *fix;
    if (s->member->answered && s->server->has_leader && s->server->reads != SURVEY_NO)
        return false;
    const char *cause = peer_refusal(s->e, s->member, &fix);
    if (!cause)
        return false;
    WORD(w->got, "%s", cause);
    WORD(w->want, "%s", s->e->has_quorum ? "" : ", so the cluster has no quorum");
    w->fix = mem_strdup(fix);
    return true;
}

static bool has_never_started(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct pb_member *m = s->member->listed;
    if (s->member->answered || m->name.n > 0 || m->client_urls_n > 0)
        return false;
    WORD(w->got, "%s", m->peer_urls_n > 0 ? say_text(s->e, m->peer_urls[0]) : "");
    WORD(w->want, "%s",
         listens_for_peers(s->member)
             ? "; the server at that URL has not joined, and may have founded its own cluster"
             : "");
    w->fix = mem_printf("%s member remove %" PRIx64 "  # or start it with an empty data directory "
                        "and --initial-cluster-state existing",
                        say_ctl(s->e), m->id);
    return true;
}

static bool has_wrong_url(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->member->answered || !s->server || s->server->reach != SURVEY_ANSWERED)
        return false;
    WORD(w->got, "%s", s->server->url);
    WORD(w->want, "member %" PRIx64 " of cluster %" PRIx64, s->server->id,
         s->server->status.header->cluster_id);
    WORD(w->who, "%s", say_name(s->e, s->member->listed));
    return true;
}

static bool is_unreachable_from_here(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->member->answered || !s->server || s->server->reach != SURVEY_UNREACHABLE)
        return false;
    WORD(w->got, "%s (%s)", s->server->url, s->member->cause);
    WORD(w->who, "%s", say_name(s->e, s->member->listed));
    /* Peers notice a silent failure only after some seconds, but a closed port at once. */
    return is_seen_by_peers(s->e, s->member) &&
           (is_refusing_connections(s->member) || listens_for_peers(s->member));
}

static bool is_down(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->member->answered || !s->server || s->server->reach != SURVEY_UNREACHABLE)
        return false;
    WORD(w->got, "%s (%s)", s->server->url, s->member->cause);
    w->fix = mem_printf("%s  # if the member is lost for good: %s", say_start(s->e, s->member),
                        say_replace(s->e, s->member));
    return true;
}

static bool is_not_ready(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->member->answered || !s->server || s->server->status_denied)
        return false;
    WORD(w->got, "%s", s->member->cause);
    w->fix = mem_printf("%s  # if it has not caught up in a few minutes",
                        say_on_host(s->e, s->member, "moat doctor"));
    return true;
}

static const char *first_link_error(const struct exam *e, const struct survey_member *m)
{
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct pb_member *other = e->r->members[i].listed;
        const struct pb_peer_link *link = peer_link_of(m, other->id);
        if (link && !link->connected && link->error.n > 0)
            return say(e, "%s cannot connect to %s: %s", say_name(e, m->listed), say_name(e, other),
                       say_text(e, link->error));
    }
    return NULL;
}

static char *open_peer_ports(const struct exam *e)
{
    struct buf fix = {0};
    buf_append_str(&fix, "make these peer URLs reachable from every member:");
    for (size_t i = 0; i < e->r->members_n; i++)
        if (e->r->members[i].listed->peer_urls_n > 0)
            buf_printf(&fix, " %s", say_text(e, e->r->members[i].listed->peer_urls[0]));
    buf_append_u8(&fix, 0);
    return (char *)fix.p;
}

static bool is_isolated(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || s->server->has_leader)
        return false;
    const char *error = first_link_error(s->e, s->member);
    WORD(w->got, "%s%s", error ? ": " : "", error ? error : "");
    w->fix = open_peer_ports(s->e);
    return true;
}

static bool is_behind(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || s->server->reads == SURVEY_YES ||
        (s->server->reads != SURVEY_NO && s->member->lag < LAG_ENTRIES_MAX))
        return false;
    WORD(w->got, "%" PRIu64, s->member->lag);
    WORD(w->want, "%s", s->server->reads == SURVEY_NO ? ", and reads through it time out" : "");
    w->fix = mem_printf("%s member top --once  # shows whether its disk or link is slow; if the "
                        "lag stays: %s",
                        say_ctl(s->e), say_replace(s->e, s->member));
    return true;
}

static bool has_settled(const struct exam *e, const struct survey_member *m)
{
    int64_t started_s =
        m->answered ? metric_find_count(m->server->metrics, "process_start_time_seconds") : 0;
    return started_s > 0 && e->r->now_s - started_s > SETTLE_S && m->server->has_leader;
}

/* The cluster works as long as neither end of the broken link is the leader. */
static bool has_broken_link(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    for (size_t i = 0; has_settled(s->e, s->member) && i < s->e->r->members_n; i++) {
        const struct survey_member *other = &s->e->r->members[i];
        const struct pb_peer_link *link = peer_link_of(s->member, other->listed->id);
        const struct pb_peer_link *back = peer_link_of(other, s->member->listed->id);
        if (!link || link->connected || link->error.n == 0 || !has_settled(s->e, other) ||
            (other < s->member && back && !back->connected))
            continue;
        WORD(w->who, "%s", say_name(s->e, other->listed));
        WORD(w->got, "%s", say_text(s->e, link->error));
        w->fix = open_peer_ports(s->e);
        return true;
    }
    return false;
}

static bool is_idle_learner(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->listed->is_learner || !s->e->r->learner_marks || mark_of(s->e, s->member).n > 0)
        return false;
    w->fix = mem_printf("%s member promote %" PRIx64, say_ctl(s->e), s->member->listed->id);
    return true;
}

#define REFUSED_RULE                                                                               \
    {                                                                                              \
        "peer-refused", is_refused_by_peers, "members refuse each other{want}: {got}",             \
            "all members must accept each other's peer certificates and belong to one cluster",    \
            "{fix}", STATE, .last = true                                                           \
    }

static const struct diag_rule member_rules[] = {
    {"member-data-lost", has_lost_data,
     "the member has lost data: its data directory is empty, restored or an older copy",
     "a member that has lost data must not vote or count towards the quorum", "{fix}", STATE,
     .last = true},
    REFUSED_RULE,
    {"member-not-started", has_never_started,
     "the member was added with the peer URL {got}, but has never started{want}",
     "an added voter counts towards the quorum even before it starts", "{fix}", STATE,
     .last = true},
    {"member-url-wrong", has_wrong_url,
     "its advertised client URL {got} leads to another server, {want}",
     "clients that read the member list connect to the advertised client URLs",
     "on member {who}, set --advertise-client-urls to an address of its own machine", STATE,
     .warning = true, .last = true},
    {"member-unreachable", is_unreachable_from_here,
     "the member is connected to its peers, but does not answer this machine at {got}",
     "clients must be able to reach every member, so that they can fail over",
     "on member {who}, add that URL to --listen-client-urls, and open its port for this machine",
     STATE, .warning = true, .last = true},
    {"member-down", is_down, "the member is down or unreachable: {got}",
     "each member that is down brings the cluster closer to losing its quorum", "{fix}", STATE,
     .last = true},
    {"member-not-ready", is_not_ready, "the member runs, but does not serve requests: {got}",
     "a member serves clients only after it has caught up with the leader", "{fix}", STATE,
     .last = true},
    {"member-isolated", is_isolated,
     "the member has no leader, although the other members have one{got}",
     "every member must be able to reach the peer URLs of the others", "{fix}", STATE,
     .last = true},
    {"member-lag", is_behind, "the member lags behind the leader by {got} entries{want}",
     "a member must keep up with the leader to serve reads and to take over", "{fix}", STATE,
     .last = true},
    {"peer-link-down", has_broken_link, "the member cannot connect to member {who}: {got}",
     "every member must be able to reach the peer URLs of the others", "{fix}", THOROUGH,
     .warning = true},
    {"learner-not-promoted", is_idle_learner,
     "the member is a learner and has not been promoted, so it does not vote",
     "a learner adds no fault tolerance until it is promoted", "{fix}",
     THOROUGH | CLUSTER_RULE_TRANSIENT, .warning = true},
};

static const struct diag_rule refused_rules[] = {REFUSED_RULE};

/* ---- The whole cluster ---- */

static bool has_two_histories(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    struct slice text = find_error(e->r, " have different histories: ");
    if (text.n == 0)
        return false;
    /* The member's message goes on to say what to do. */
    const char *cause = say_text(e, text);
    const char *advice = strstr(cause, " Stop the members");
    WORD(w->got, "%.*s", (int)(advice ? (size_t)(advice - cause) - 1 : strlen(cause)), cause);
    w->fix = mem_strdup(advice ? advice + 1 : "see docs/howto/troubleshooting.md");
    return true;
}

static const struct diag_rule history_rules[] = {
    {"history-conflict", has_two_histories, "a member reports that {got}",
     "all members of a cluster must have the same history", "{fix}", STATE},
};

static bool lacks_voters(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    AUTO(buf_fini) struct buf names = {0};
    struct buf fix = {0};
    const char *previous = "";
    size_t running = e->r->voters;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (m->listed->is_learner || !is_missing(e, m))
            continue;
        const char *start = say_start(e, m);
        buf_printf(&names, "%s%s (%s)", names.n ? ", " : "", say_name(e, m->listed), m->cause);
        if (strcmp(start, previous) != 0)
            buf_printf(&fix, "%s%s", fix.n ? "; " : "", start);
        previous = start;
        running--;
    }
    if (running > e->r->voters / 2) {
        buf_fini(&fix);
        return false;
    }
    WORD(w->who, "%zu of %zu voting members can be reached, and a quorum needs %zu", running,
         e->r->voters, e->r->voters / 2 + 1);
    WORD(w->got, "%s", say_text(e, buf_slice(&names)));
    buf_append_str(&fix, "  # if they are lost for good, see \"Recover from the loss of a quorum\" "
                         "in docs/howto/replace-a-member.md");
    buf_append_u8(&fix, 0);
    w->fix = (char *)fix.p;
    return true;
}

static bool all_listen_for_peers(const struct survey_result *r)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (!listens_for_peers(&r->members[i]))
            return false;
    return true;
}

static bool lacks_leader(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    const char *error = NULL;
    for (size_t i = 0; !error && i < e->r->members_n; i++)
        error = first_link_error(e, &e->r->members[i]);
    WORD(w->who, "%s", e->r->has_leader ? "no quorum confirms the leader" : "there is no leader");
    WORD(w->got, "%s%s", error ? ": " : "", error ? error : "");
    if (!e->r->reference && !e->r->voters_answering && !all_listen_for_peers(e->r))
        return false;
    w->fix = open_peer_ports(e);
    return true;
}

static const struct diag_rule quorum_rules[] = {
    {"no-quorum", lacks_voters, "the cluster has no quorum: {who}; down: {got}",
     "a cluster serves requests only while more than half of its voting members are running",
     "{fix}", STATE, .last = true},
    {"no-leader", lacks_leader, "{who}, although enough members for a quorum are running{got}",
     "a quorum of the members must be able to reach each other to elect a leader", "{fix}", STATE},
};

static bool has_even_voters(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    const struct survey_result *r = e->r;
    const struct survey_member *follower = NULL;
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (m->listed->is_learner && (!r->learner_marks || slice_is(mark_of(e, m), "waiting")))
            return false; /* the cluster is growing */
        if (!m->listed->is_learner && m->listed->id != r->leader)
            follower = m;
    }
    if (r->voters % 2 != 0 || !follower)
        return false;
    WORD(w->who, "%zu", r->voters);
    WORD(w->got, "%zu", r->voters - 1);
    if (e->context->invites)
        w->fix = mem_strdup("moat invite --member");
    else if (r->voters > 2)
        w->fix = mem_printf("%s member remove %" PRIx64 "  # removes %s; or add another member",
                            say_ctl(e), follower->listed->id, say_name(e, follower->listed));
    else
        w->fix = mem_strdup("add a third member as in docs/howto/replace-a-member.md");
    return true;
}

static const struct diag_rule size_rules[] = {
    {"voters-even", has_even_voters,
     "the cluster has {who} voting members, and tolerates no more failures than with {got}",
     "a cluster should have an odd number of voting members", "{fix}",
     THOROUGH | CLUSTER_RULE_TRANSIENT, .warning = true},
};

/* ---- In order ---- */

/* A member is left out if it is joining, or if its problem has been reported already. */
static bool is_exempt(const struct exam *e, const struct survey_member *m)
{
    const struct machine_server *local = exam_local_server(e, m);
    bool unmarked = m->listed->is_learner && !e->r->learner_marks && m->listed->name.n == 0;
    return refuses_client(e, m) || unmarked ||
           (slice_is(mark_of(e, m), "waiting") && (m->answered || m->listed->name.n == 0)) ||
           (local && !local->running && !m->answered && exam_has_finding(e, "server-stopped"));
}

static void examine_without_quorum(struct exam *e)
{
    const struct survey_result *r = e->r;
    bool visible = false;
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        visible |=
            !refuses_client(e, m) && !(m->server && m->server->status_denied && !m->answered);
        if (!rule_apply(refused_rules, ARRAY_LEN(refused_rules), e->about,
                        &(struct subject){e, m, m->server}, say_cluster(e), e->report))
            return;
    }
    for (size_t i = 0; i < r->servers_n; i++)
        visible = visible && !(e->refuses_client[i] && !r->reference);
    if (visible)
        (void)rule_apply(quorum_rules, ARRAY_LEN(quorum_rules), e->about, &(struct subject){.e = e},
                         say_cluster(e), e->report);
}

void examine_availability(struct exam *e)
{
    const struct survey_result *r = e->r;
    const struct subject cluster = {.e = e};
    e->split |= !rule_apply(history_rules, ARRAY_LEN(history_rules), e->about, &cluster,
                            say_cluster(e), e->report);
    if (e->split || r->members_n == 0)
        return;
    size_t before = e->report->n;
    if (!e->has_quorum)
        examine_without_quorum(e);
    for (size_t i = 0; e->has_quorum && i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (!is_exempt(e, m))
            (void)rule_apply(member_rules, ARRAY_LEN(member_rules), e->about,
                             &(struct subject){e, m, m->server}, say_place(e, m), e->report);
    }
    e->member_trouble = e->report->n > before;
    if (e->has_quorum && !e->member_trouble)
        (void)rule_apply(size_rules, ARRAY_LEN(size_rules), e->about, &cluster, say_cluster(e),
                         e->report);
}
