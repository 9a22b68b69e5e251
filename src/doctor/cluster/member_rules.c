/* Rules about the members of a cluster that has a quorum. */
#include "core/base/mem.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"
#include "pki/trust/route.h"
#include "setup/profile/refusals.h"

#include <inttypes.h>

/* etcd rejects requests when a member is this far behind (maxGapBetweenApplyAndCommitIndex). */
#define LAG_ENTRIES_MAX 5000u

/* ---- Each member ---- */

static bool has_lost_data(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (exam_find_error(s->e->r,
                        say(s->e, "member %" PRIx64 " has lost data", s->member->listed->id))
            .n == 0)
        return false;
    w->fix = mem_printf("put its current data directory back; if that is impossible: %s",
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
    w->fix = mem_strdup(fix);
    return true;
}

static bool is_awaited_by_quorum(const struct exam *e, const struct survey_member *m)
{
    return !m->answered && !m->listed->is_learner && e->r->voters_answering <= e->r->voters / 2;
}

static bool holds_up_writes(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    WORD(w->got, "%s", s->member->cause);
    return survey_is_catching_up(s->member) && is_awaited_by_quorum(s->e, s->member);
}

static bool has_stalled(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->joining || s->member->answered)
        return false;
    WORD(w->got, "%s", s->member->cause);
    w->fix = mem_printf("%s  # if the member is not wanted: %s member remove %" PRIx64,
                        say_on_host(s->e, s->member, "moat doctor"), say_ctl(s->e),
                        s->member->listed->id);
    return true;
}

static bool has_never_started(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct pb_member *m = s->member->listed;
    if (s->member->answered || m->client_urls_n > 0)
        return false;
    WORD(w->got, "%s", m->peer_urls_n > 0 ? say_text(s->e, m->peer_urls[0]) : "");
    WORD(w->want, "%s",
         exam_listens_for_peers(s->member)
             ? "; the server at that URL has not joined, and may have founded its own cluster"
             : "");
    const char *remove = say(s->e, "%s member remove %" PRIx64, say_ctl(s->e), m->id);
    const char *start = say_start(s->e, s->member);
    /* Only a member of --initial-cluster has a name before its first start. */
    if (m->name.n > 0)
        w->fix = mem_printf("%s  # %sif the member is not wanted: %s", start, say_start_note(start),
                            remove);
    else
        w->fix = mem_printf("%s  # or start it with an empty data directory and "
                            "--initial-cluster-state existing",
                            remove);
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
    w->fix = mem_strdup(say_doctor_there(s->e, s->member));
    WORD(w->who, "%s", say_name(s->e, s->member->listed));
    return true;
}

static bool is_not_relayed(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!exam_lacks_relay(s->e, s->member))
        return false;
    WORD(w->got, "%s", s->member->cause);
    w->fix = mem_strdup(say_on_host(s->e, s->member, "moat doctor"));
    return true;
}

static bool is_behind_refusing_sshd(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct survey_member *m = s->member;
    if (!s->e->r->routed || m->answered || layout_is_outbound(m->listed) ||
        sshd_refusal_of(m->cause) == SSHD_NO_REFUSAL)
        return false;
    WORD(w->got, "%s", m->cause);
    w->fix = mem_strdup(say_admit(s->e, m, m->cause));
    return true;
}

static bool runs_behind_refusing_sshd(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return exam_is_running(s->e, s->member) && is_behind_refusing_sshd(subject, w);
}

static bool has_unusable_sshd(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct survey_member *m = s->member;
    if (!s->e->r->routed || m->answered || !s->server || layout_is_outbound(m->listed) ||
        !exam_is_seen_by_peers(s->e, m) ||
        !(exam_port_is_closed(m) || strstr(m->cause, "host key")))
        return false;
    WORD(w->got, "%s", m->cause);
    w->fix = mem_strdup(say_on_host(s->e, m, "moat join --ssh"));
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
    if (!exam_is_seen_by_peers(s->e, s->member) ||
        !(exam_port_is_closed(s->member) || exam_listens_for_peers(s->member)))
        return false;
    w->fix = mem_strdup(say_doctor_there(s->e, s->member));
    return true;
}

static bool is_down(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->member->answered || !s->server || s->server->reach != SURVEY_UNREACHABLE)
        return false;
    WORD(w->got, "%s (%s)", s->server->url, s->member->cause);
    const char *start = say_start(s->e, s->member);
    if (exam_is_running(s->e, s->member))
        w->fix = mem_printf("%s  # the other members still have contact with it", start);
    else
        w->fix = mem_printf("%s  # %sif the member is lost for good: %s", start,
                            say_start_note(start), say_replace(s->e, s->member));
    return true;
}

static bool is_learner_down(const void *subject, struct rule_values *w)
{
    return ((const struct subject *)subject)->member->listed->is_learner && is_down(subject, w);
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

static bool is_isolated(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || s->server->has_leader)
        return false;
    const char *error = say_link_error(s->e, s->member);
    WORD(w->got, "%s%s", error ? ": " : "", error ? error : "");
    w->fix = mem_strdup(say_open_peer_ports(s->e, s->member));
    return true;
}

static bool is_behind(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || s->server->reads == SURVEY_YES ||
        exam_disk(s->e, s->member)->state == SEEN_DISK_HUNG ||
        (s->server->reads != SURVEY_NO && s->member->lag < LAG_ENTRIES_MAX))
        return false;
    const char *error = say_link_error(s->e, s->member);
    WORD(w->who, "%" PRIu64, s->member->lag);
    WORD(w->want, "%s",
         s->server->reads == SURVEY_NO ? "reads through the member time out, and " : "");
    WORD(w->got, "%s%s", error ? ": " : "", error ? error : "");
    if (error)
        w->fix = mem_strdup(say_open_peer_ports(s->e, s->member));
    else
        w->fix = mem_printf("%s member top --once  # shows whether its disk or link is slow; if "
                            "the lag stays: %s",
                            say_ctl(s->e), say_on_host(s->e, s->member, "moat doctor"));
    return true;
}

static bool has_settled(const struct exam *e, const struct survey_member *m)
{
    int64_t started_s =
        m->answered ? metric_find_count(m->server->metrics, "process_start_time_seconds") : 0;
    return started_s > 0 && e->r->now_s - started_s > CONDITIONS_SETTLE_S && m->server->has_leader;
}

/* For members of earlier releases; condition_rules.c has the links that the members measure. */
static bool has_broken_link(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    for (size_t i = 0; has_settled(s->e, s->member) && i < s->e->r->members_n; i++) {
        const struct survey_member *other = &s->e->r->members[i];
        const struct pb_peer_link *link = peer_link_of(s->member, other->listed->id);
        const struct pb_peer_link *back = peer_link_of(other, s->member->listed->id);
        size_t own = (size_t)(s->member - s->e->r->members);
        const struct link_facts *measured = conditions_link(&s->e->conditions, own, i);
        if (measured->state >= SEEN_LINK_DOWN || measured->between_sites)
            continue;
        if (!link || link->connected || link->error.n == 0 || !has_settled(s->e, other) ||
            (other < s->member && back && !back->connected))
            continue;
        WORD(w->who, "%s", say_name(s->e, other->listed));
        WORD(w->got, "%s", say_text(s->e, link->error));
        w->fix = mem_strdup(say_open_peer_ports(s->e, s->member));
        return true;
    }
    return false;
}

static bool is_idle_learner(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->listed->is_learner || !s->e->r->learner_marks ||
        survey_learner_mark(s->e->r, s->member->listed).n > 0)
        return false;
    w->fix = mem_printf("%s member promote %" PRIx64, say_ctl(s->e), s->member->listed->id);
    return true;
}

static const struct diag_rule member_rules[] = {
    {"member-data-lost", has_lost_data,
     "the member has lost data: its data directory is empty, restored or an older copy",
     "a member that has lost data must not vote or count towards the quorum", "{fix}", STATE,
     .last = true},
    {"peer-refused", is_refused_by_peers, "members refuse each other: {got}", PEER_REFUSED_RULE,
     "{fix}", STATE, .last = true},
    {"member-not-ready", holds_up_writes,
     "writes fail, because the quorum needs this member, which is still {got}",
     "an added voter counts towards the quorum even before it has caught up",
     "wait until the member has caught up; next time, add the member with --learner", STATE,
     .last = true},
    {"member-not-ready", has_stalled, "the member began to join, but has {got}",
     "a member serves clients only after it has caught up with the leader", "{fix}", STATE,
     .last = true},
    {"member-not-started", has_never_started,
     "the member is listed with the peer URL {got}, but has never started{want}",
     "an added voter counts towards the quorum even before it starts", "{fix}", STATE,
     .last = true},
    {"member-url-wrong", has_wrong_url,
     "its advertised client URL {got} leads to another server, {want}",
     "clients that read the member list connect to the advertised client URLs",
     "{fix}on member {who}, set --advertise-client-urls to an address of its own machine", STATE,
     .warning = true, .last = true},
    {"member-unreachable", is_not_relayed,
     "the outbound member is connected to its peers, but no member relays this machine's "
     "connection to it: {got}",
     "administration reaches an outbound member through a member that has a link to it",
     "{fix}  # examines the member without the relay", STATE, .warning = true, .last = true},
    {"member-unreachable", runs_behind_refusing_sshd,
     "the member is running, but its SSH port refuses this machine: {got}",
     "clients must be able to reach every member, so that they can fail over", "{fix}", STATE,
     .warning = true, .last = true},
    {"member-down", is_behind_refusing_sshd,
     "the member's machine is on, but its SSH port refuses this machine, and no other member "
     "reports contact with it: {got}",
     "each member that is cut off brings the cluster closer to losing its quorum", "{fix}", STATE,
     .last = true},
    {"member-unreachable", has_unusable_sshd,
     "the member is connected to its peers, but this machine cannot use its sshd: {got}",
     "clients must be able to reach every member, so that they can fail over",
     "{fix}  # checks and repairs the setup of sshd, and publishes its host key", STATE,
     .warning = true, .last = true},
    {"member-unreachable", is_unreachable_from_here,
     "the member is connected to its peers, but does not answer this machine at {got}",
     "clients must be able to reach every member, so that they can fail over",
     "{fix}on member {who}, add that URL to --listen-client-urls, and open its port for this "
     "machine",
     STATE, .warning = true, .last = true},
    {"member-down", is_learner_down, "the learner is down or unreachable: {got}",
     "a learner does not count towards the quorum, but its copy of the data becomes stale while it "
     "is down or cut off",
     "{fix}", STATE, .last = true},
    {"member-down", is_down, "the member is down or unreachable: {got}",
     "each member that is down brings the cluster closer to losing its quorum", "{fix}", STATE,
     .last = true},
    {"member-not-ready", is_not_ready, "the member runs, but does not serve requests: {got}",
     "a member serves clients only after it has caught up with the leader", "{fix}", STATE,
     .last = true},
    {"member-isolated", is_isolated,
     "the member has no leader, although the other members have one{got}", PEER_LINK_RULE, "{fix}",
     STATE, .last = true},
    {"member-lag", is_behind, "{want}the member lags behind the leader by {who} entries{got}",
     "a member must keep up with the leader to serve reads and to take over", "{fix}", STATE,
     .last = true},
    {"peer-link-down", has_broken_link, "the member cannot connect to member {who}: {got}",
     PEER_LINK_RULE, "{fix}", THOROUGH, .warning = true},
    {"learner-not-promoted", is_idle_learner,
     "the member is a learner and has not been promoted, so it does not vote",
     "a learner adds no fault tolerance until it is promoted", "{fix}",
     THOROUGH | CLUSTER_RULE_TRANSIENT, .warning = true},
};

/* ---- The members together ---- */

static bool has_even_voters(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    const struct survey_result *r = e->r;
    const struct survey_member *follower = NULL;
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (m->listed->is_learner && (!r->learner_marks || m->joining ||
                                      slice_is(survey_learner_mark(e->r, m->listed), "waiting")))
            return false; /* the cluster is growing */
        if (!m->listed->is_learner && m->listed->id != r->leader)
            follower = m;
    }
    if (r->voters % 2 != 0 || !follower)
        return false;
    WORD(w->who, "%zu", r->voters);
    WORD(w->got, "%zu", r->voters - 1);
    if (exam_has_members_file(e))
        w->fix = mem_strdup("list an odd number of servers in the members file, and start them");
    else if (e->context->invites)
        w->fix = mem_strdup("moat invite --member");
    else if (r->voters > 2)
        w->fix = mem_printf("%s member remove %" PRIx64 "  # removes %s; or add another member",
                            say_ctl(e), follower->listed->id, say_name(e, follower->listed));
    else
        w->fix = mem_strdup("add a third member as in docs/howto/replace-a-member.md");
    return true;
}

static bool is_incomplete(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    WORD(w->got, "%zu", e->r->voters);
    WORD(w->want, "%zu", e->context->abandoned_size);
    return e->r->voters < e->context->abandoned_size;
}

static bool is_moving_to_ssh(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    if (!e->context->client_dir)
        return false;
    const struct route route = route_read(e->context->client_dir, e->texts);
    const char *fix = "";
    if (!route.pem || route.active)
        return false;
    for (const struct survey_member *m = e->r->members; m < e->r->members + e->r->members_n; m++) {
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
        if (m->listed->peer_urls_n > 0)
            fetch_endpoint_parse(m->listed->peer_urls[0], &at);
        if (at.host && !route_find_host(&route, at.host, e->texts, &(struct route_host){0}))
            fix = say(e, "%s%s%s", fix, *fix ? "; " : "", say_on_host(e, m, "moat join --ssh"));
    }
    w->fix =
        mem_strdup(*fix ? fix : "moat join --ssh  # on a member; shows what the move waits for");
    return true;
}

static const struct diag_rule size_rules[] = {
    {"ssh-move-unfinished", is_moving_to_ssh,
     "the move to port 22 has begun, but the members still connect to each other directly",
     "the client and peer ports must stay open until every member accepts connections through SSH",
     "{fix}", THOROUGH, .warning = true},
    {"cluster-incomplete", is_incomplete,
     "the cluster has only {got} of the {want} voting members that `moat init` was asked for, and "
     "the remaining tokens have expired",
     "a cluster needs three voting members to tolerate the failure of one",
     "moat invite --member  # once for each missing member", THOROUGH, .warning = true,
     .last = true},
    {"voters-even", has_even_voters,
     "the cluster has {who} voting members, but tolerates only as many failures as a cluster of "
     "{got}",
     "a cluster should have an odd number of voting members", "{fix}",
     THOROUGH | CLUSTER_RULE_TRANSIENT, .warning = true},
};

/* ---- In order ---- */

/* The member does not answer this machine, but works with one peer and is cut off from another.
 * This machine is then probably at the other end of the broken link, which examine_links reports.
 */
static bool is_behind_broken_link(const struct exam *e, const struct survey_member *m)
{
    bool works = false;
    bool broken = false;
    for (size_t i = 0; !m->answered && i < e->r->members_n; i++) {
        enum seen_link state =
            conditions_link(&e->conditions, (size_t)(m - e->r->members), i)->state;
        works |= state >= SEEN_LINK_UP && state < SEEN_LINK_DOWN;
        broken |= state >= SEEN_LINK_DOWN;
    }
    return works && broken;
}

/* A member is left out if it is joining, if it only waits for a quorum, or if its problem has been
 * reported already. */
static bool is_exempt(const struct exam *e, const struct survey_member *m)
{
    const struct machine_server *local = exam_local_server(e, m);
    bool unmarked = m->listed->is_learner && !e->r->learner_marks && m->listed->client_urls_n == 0;
    if (m->joining)
        return survey_is_catching_up(m) && !is_awaited_by_quorum(e, m);
    if (m->answered && !e->has_quorum)
        return true;
    return exam_refuses_client(e, m) || unmarked || is_behind_broken_link(e, m) ||
           exam_is_hidden(e, m) || (exam_lacks_relay(e, m) && !exam_expects_relay(e)) ||
           (m->listed->is_learner && exam_has_members_file(e)) ||
           (m->server && (m->server->under_repair || m->server->suspended)) ||
           (slice_is(survey_learner_mark(e->r, m->listed), "waiting") &&
            (m->answered || m->listed->client_urls_n == 0)) ||
           (local && !local->running && !m->answered && exam_has_finding(e, "server-stopped"));
}

void examine_members(struct exam *e)
{
    size_t before = e->report->n;
    bool *failed = arena_zalloc(e->texts, e->r->members_n * sizeof(*failed));
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (survey_is_catching_up(m) && !m->answered)
            rule_report_skipped(e->report, say_place(e, m), "it is joining, and is %s", m->cause);
        if (!is_exempt(e, m))
            failed[i] = !rule_apply(member_rules, ARRAY_LEN(member_rules), e->about,
                                    &(struct subject){e, m, m->server}, say_place(e, m), e->report);
        failed[i] |= exam_disk(e, m)->state == SEEN_DISK_UNKNOWN && !is_behind_broken_link(e, m);
    }
    examine_links(e, failed);
    if (e->report->n == before)
        (void)rule_apply(size_rules, ARRAY_LEN(size_rules), e->about, &(struct subject){.e = e},
                         say_cluster(e), e->report);
}
