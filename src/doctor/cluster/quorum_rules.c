/* Rules about a cluster that has no quorum. Only the first cause that is found is reported. */
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "doctor/cluster/inner.h"
#include "setup/profile/refusals.h"

#define QUORUM_RULE                                                                                \
    "a cluster serves requests only while more than half of its voting members are running"

#define IF_MEMBERS_LOST                                                                            \
    "if the members are lost for good, see \"Recover from the loss of a quorum\" in "              \
    "docs/howto/replace-a-member.md"

/* The member does not answer, and nothing shows that it runs. */
static bool is_missing(const struct exam *e, const struct survey_member *m)
{
    if (m->server && m->server->waits)
        return true;
    return !m->answered && !exam_refuses_client(e, m) && !exam_listens_for_peers(m) &&
           (!m->server || m->server->reach == SURVEY_UNREACHABLE);
}

static bool has_two_histories(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    struct slice text = exam_find_error(e->r, " have different histories: ");
    if (text.n == 0)
        return false;
    /* The member's message goes on to say what to do. */
    const char *cause = say_text(e, text);
    const char *advice = strstr(cause, " Stop the members");
    if (!advice)
        advice = strstr(cause, " Do not delete a volume"); /* under the Helm chart */
    WORD(w->got, "%.*s", (int)(advice ? (size_t)(advice - cause) - 1 : strlen(cause)), cause);
    w->fix = mem_strdup(advice ? advice + 1 : "see docs/howto/troubleshooting.md");
    return true;
}

static const struct diag_rule history_rules[] = {
    {"history-conflict", has_two_histories, "a member reports that {got}",
     "all members of a cluster must have the same history", "{fix}", STATE},
};

/* A server that no service manager runs stays in the foreground, and would block the next command.
 */
static const char *separator_after(const char *start)
{
    if (!*start)
        return "";
    return strstr(start, "moat join") || strstr(start, "moat init") || strstr(start, "moat server")
               ? " & "
               : "; ";
}

static bool lacks_voters(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    AUTO(buf_fini) struct buf names = {0};
    struct buf fix = {0};
    const char *previous = "";
    size_t running = e->r->voters;
    bool may_be_lost = true;
    uint64_t hidden = 0;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (m->listed->is_learner || !is_missing(e, m))
            continue;
        running--;
        if (exam_is_hidden(e, m)) {
            hidden |= layout_bit(i);
            continue;
        }
        const char *start = say_start(e, m);
        buf_printf(&names, "%s%s (%s)", names.n ? ", " : "", say_name(e, m->listed), m->cause);
        if (strcmp(start, previous) != 0)
            buf_printf(&fix, "%s%s", separator_after(previous), start);
        previous = start;
        may_be_lost &= !exam_is_running(e, m);
    }
    if (running > e->r->voters / 2) {
        buf_fini(&fix);
        return false;
    }
    WORD(w->who, "%zu of %zu voting members can be reached, and a quorum needs %zu", running,
         e->r->voters, e->r->voters / 2 + 1);
    WORD(w->got, "%s", say_text(e, buf_slice(&names)));
    if (hidden)
        WORD(w->want,
             "; the state of %s is unknown, because outbound members can be asked only "
             "through a reachable member",
             say_members(e, hidden));
    buf_printf(&fix, "  # %s%s", say_start_note(previous),
               may_be_lost ? IF_MEMBERS_LOST
                           : "the other members still have contact with some of them");
    buf_append_u8(&fix, 0);
    w->fix = (char *)fix.p;
    return true;
}

static bool all_listen_for_peers(const struct survey_result *r)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (!exam_listens_for_peers(&r->members[i]))
            return false;
    return true;
}

static bool lacks_leader(const void *subject, struct rule_values *w)
{
    const struct exam *e = ((const struct subject *)subject)->e;
    const char *error = NULL;
    const struct survey_member *from = NULL;
    for (size_t i = 0; !error && i < e->r->members_n; i++) {
        from = &e->r->members[i];
        error = say_link_error(e, from);
    }
    WORD(w->who, "%s", e->r->has_leader ? "no quorum confirms the leader" : "there is no leader");
    WORD(w->got, "%s%s", error ? ": " : "", error ? error : "");
    if (!e->r->reference && !e->r->voters_answering && !all_listen_for_peers(e->r))
        return false;
    w->fix = mem_strdup(from ? say_open_peer_ports(e, from)
                             : "make the peer URLs reachable from every member");
    return true;
}

static const struct diag_rule quorum_rules[] = {
    {"no-quorum", lacks_voters, "the cluster has no quorum: {who}; down: {got}{want}", QUORUM_RULE,
     "{fix}", STATE, .last = true},
    {"no-leader", lacks_leader, "{who}, although enough members for a quorum are running{got}",
     "a quorum of the members must be able to reach each other to elect a leader", "{fix}", STATE},
};

/* ---- Without a member list ---- */

/* Return the commands for the members whose peer URLs a server's message names, as in
 * "ID (NAME, URL)" or "ID (URL)", and the beginning of a comment. */
static const char *say_start_missing(const struct exam *e, const char *message)
{
    const char *all = "";
    const char *previous = "";
    for (const char *at = strstr(message, "http"); at; at = strstr(at + 1, "http")) {
        struct slice url = slice_of(at, strcspn(at, "), "));
        if (at[url.n] != ')' || !memmem(url.p, url.n, "://", 3))
            continue;
        const struct pb_member listed = {.peer_urls = &url, .peer_urls_n = 1};
        const struct survey_member m = {.listed = &listed};
        const struct machine_server *local = exam_local_server(e, &m);
        const char *start = say_on_host(e, &m, "moat doctor");
        if (local && !local->running && *local->start)
            start = local->start;
        else if (!*say_on_host(e, &m, "") && e->context->machine)
            continue;
        if (strcmp(start, previous) != 0)
            all = say(e, "%s%s%s", all, separator_after(previous), start);
        previous = start;
    }
    return *all ? say(e, "%s  # %s", all, say_start_note(previous))
                : "start the missing members, and run `moat doctor` on their machines; ";
}

/* A moat member that has had no leader since its start does not list the members, but explains what
 * it is waiting for. etcd may hide the list from a user who cannot log in without a quorum. */
static bool is_waiting_for_quorum(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct survey_server *server = s->server;
    const char *why = server->list_error;
    const char *advice = strstr(why, "; start the missing");
    bool explained = strncmp(why, "no quorum: ", strlen("no quorum: ")) == 0;
    /* A learner that is cut off knows nothing about the quorum. */
    if (server->has_leader || server->status.is_learner ||
        (server->reach != SURVEY_ANSWERED && !explained))
        return false;
    why += explained ? strlen("no quorum: ") : 0;
    if (explained)
        WORD(w->got, "%.*s", (int)(advice ? (size_t)(advice - why) : strlen(why)), why);
    else
        WORD(w->got, "%s has no leader%s%s", server->url, server->is_moat ? ": " : "",
             server->is_moat ? why : "");
    for (size_t i = 0; server->diagnosis && i < server->diagnosis->peers_n; i++) {
        if (exam_sshd_error(s->e, &server->diagnosis->peers[i])) {
            w->fix = mem_printf("%s  # shows whose SSH port refuses that member",
                                say_on_url(s->e, server->url, "moat doctor"));
            return true;
        }
    }
    if (exam_explain_lone_outbound(s->e, w))
        return true;
    w->fix = mem_printf("%s" IF_MEMBERS_LOST, say_start_missing(s->e, why));
    return true;
}

static const struct diag_rule waiting_rules[] = {
    {"no-quorum", is_waiting_for_quorum, "the cluster has no quorum: {got}", QUORUM_RULE, "{fix}",
     STATE},
};

/* ---- In order ---- */

static bool report_refusal(const struct exam *e)
{
    static const struct diag_rule rule = {"peer-refused", .rule = PEER_REFUSED_RULE,
                                          .about = STATE};
    const char *cause = NULL;
    const char *fix = NULL;
    for (size_t i = 0; !cause && i < e->r->members_n; i++)
        cause = peer_refusal(e, &e->r->members[i], &fix);
    for (size_t i = 0; !cause && i < e->r->servers_n; i++)
        cause = peer_refusal_at(e, &e->r->servers[i], &fix);
    if (cause)
        rule_report_add(
            e->report, &rule, say_cluster(e),
            say(e, "members refuse each other, so the cluster has no quorum: %s", cause), fix);
    return cause != NULL;
}

/* A machine that refuses a connection is on, so its member is not lost. The absence of a quorum is
 * known only if some server has responded. */
static bool report_sshd_refusal(const struct exam *e)
{
    static const struct diag_rule rule = {"no-quorum", .rule = QUORUM_RULE, .about = STATE};
    const struct survey_server *first = NULL;
    const char *causes = "";
    bool responds = false;
    for (size_t i = 0; e->r->routed && i < e->r->servers_n; i++) {
        const struct survey_server *s = &e->r->servers[i];
        responds |= s->reach != SURVEY_UNREACHABLE;
        if (sshd_refusal_of(s->cause) == SSHD_NO_REFUSAL || outbound_is_url(slice_str(s->url)))
            continue;
        causes = say(e, "%s%s%s (%s)", causes, first ? ", " : "", s->url, s->cause);
        first = first ? first : s;
    }
    if (!first || !responds)
        return false;
    rule_report_add(
        e->report, &rule, say_cluster(e),
        say(e,
            "no quorum can be reached, and the SSH port of these members refuses connections: %s",
            causes),
        say_admit_at(e, first->url, first->cause));
    return true;
}

static void examine_without_quorum(const struct exam *e)
{
    const struct survey_result *r = e->r;
    if (report_sshd_refusal(e) || report_refusal(e))
        return;
    for (size_t i = 0; !r->reference && i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        if (!rule_apply(waiting_rules, ARRAY_LEN(waiting_rules), e->about,
                        &(struct subject){e, NULL, s}, say_cluster(e), e->report))
            return;
    }
    /* Nothing can be said about a cluster whose servers do not let this client in. */
    for (size_t i = 0; !r->reference && i < r->servers_n; i++)
        if (e->refuses_client[i] || r->servers[i].status_denied)
            return;
    if (r->members_n > 1 || r->reference || r->cluster_id != 0)
        (void)rule_apply(quorum_rules, ARRAY_LEN(quorum_rules), e->about, &(struct subject){.e = e},
                         say_cluster(e), e->report);
}

/* A new leader serves no read until a quorum has stored its first entry. If that quorum needs a
 * voter that is still joining, the rules about members name the cause. */
static bool awaits_joining_voter(const struct survey_result *r)
{
    size_t joining = 0;
    for (const struct survey_member *m = r->members; m < r->members + r->members_n; m++)
        joining += m->joining && !m->answered && !m->listed->is_learner;
    return r->has_leader && r->voters_answering <= r->voters / 2 &&
           r->voters_answering + joining > r->voters / 2;
}

void examine_availability(struct exam *e)
{
    e->split |= !rule_apply(history_rules, ARRAY_LEN(history_rules), e->about,
                            &(struct subject){.e = e}, say_cluster(e), e->report);
    size_t before = e->report->n;
    if (e->split)
        return;
    if (!e->has_quorum && !awaits_joining_voter(e->r))
        examine_without_quorum(e);
    else if (e->r->members_n > 0 && e->r->members[0].listed->id != 0) /* not merely assumed */
        examine_members(e);
    e->member_trouble = e->report->n > before;
}
