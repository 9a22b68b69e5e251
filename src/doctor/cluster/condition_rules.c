/* Rules about the disks, sshd and links that the members measure. The cluster hides one such fault
 * from its clients, so these findings may be the only sign of it. */
#include "core/base/mem.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"
#include "server/sshd/check.h"

#include <inttypes.h>

static const char *name_at(const struct exam *e, size_t i)
{
    return say_name(e, e->r->members[i].listed);
}

static const char *say_moved_if(const struct exam *e, bool is_cause)
{
    const struct move_facts *m = &e->conditions.move;
    if (!m->why || !is_cause)
        return "";
    return say(e, "; the leader has therefore moved from %s to %s", name_at(e, m->from),
               name_at(e, m->to));
}

/* ---- Disks ---- */

static bool has_disk(const struct subject *s, enum seen_disk state, const char *command,
                     struct rule_values *w)
{
    const struct exam *e = s->e;
    const struct move_facts *move = &e->conditions.move;
    if (exam_disk(e, s->member)->state != state)
        return false;
    WORD(w->got, "%.0f ms", exam_disk(e, s->member)->sync_s * 1000);
    WORD(w->want, "%s", say_moved_if(e, move->for_disk && &e->r->members[move->from] == s->member));
    w->fix = mem_strdup(say_on_host(e, s->member, command));
    return true;
}

static bool is_hung(const void *subject, struct rule_values *w)
{
    return has_disk(subject, SEEN_DISK_HUNG, "dmesg --level err,warn", w);
}

/* data_rules.c reports the members whose own status says that their disk is full. */
static bool is_full(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return (!s->member->answered || s->server->status_denied) &&
           has_disk(s, SEEN_DISK_FULL, "df -h", w);
}

static bool is_slow(const void *subject, struct rule_values *w)
{
    return has_disk(subject, SEEN_DISK_SLOW, "vmstat 1 5", w);
}

static const struct diag_rule disk_rules[] = {
    {"disk-hung", is_hung, "the member's disk does not respond{want}",
     "a member that cannot store writes does not count towards the quorum",
     "{fix}  # shows I/O errors; repair the disk, or replace the member", MEASURED},
    {"disk-full", is_full, "the member's disk is full, so the member cannot store writes{want}",
     DISK_FULL_RULE, "{fix}" DISK_FULL_ADVICE, MEASURED},
    {"disk-slow", is_slow, "the member's disk is slow: a sync takes {got}{want}",
     "writes wait for a slow disk whenever the quorum needs its member",
     "{fix}  # shows the disk's load; stop other programs that use the disk, or move the data "
     "directory to a faster one",
     MEASURED, .warning = true},
};

/* ---- sshd ---- */

/* The examination of this machine is more recent than the server's last check, and more exact. */
static bool has_examined_sshd(const struct exam *e, const struct survey_member *m)
{
    bool examined =
        exam_has_finding(e, "sshd-unprepared") || exam_has_finding(e, "sshd-host-key-changed");
    for (size_t i = 0; i < e->report->scope_n; i++) {
        const struct rule_scope *s = &e->report->scope[i];
        examined |= !s->why_not && strcmp(s->what, MACHINE_SSHD_LOGIN) == 0;
    }
    return examined && exam_local_server(e, m);
}

static bool fails_own_login(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->member->answered || has_examined_sshd(s->e, s->member))
        return false;
    const enum own_sshd_state state =
        own_sshd_state_find(metric_find_label(s->server->metrics, OWN_SSHD_METRIC, "state"));
    if (state <= OWN_SSHD_OK)
        return false;
    WORD(w->got, "%s", own_sshd_state_text(state));
    w->fix = mem_strdup(say_on_host(s->e, s->member, "moat doctor"));
    return true;
}

static const struct diag_rule sshd_rule = {"sshd-refuses-members",
                                           fails_own_login,
                                           "the member cannot log in to its own sshd: {got}",
                                           MACHINE_SSHD_RULE,
                                           "{fix}  # run as root, it prints the repair",
                                           MEASURED};

void examine_machines(const struct exam *e)
{
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        const struct subject s = {e, m, m->server};
        (void)rule_apply(disk_rules, ARRAY_LEN(disk_rules), e->about, &s, say_place(e, m),
                         e->report);
        (void)rule_apply(&sshd_rule, 1, e->about, &s, say_place(e, m), e->report);
    }
}

/* ---- Links ---- */

struct link_subject {
    const struct exam *e;
    const struct link_facts *link;
};

static bool is_outbound_at(const struct exam *e, size_t i)
{
    return e->layout.outbound & layout_bit(i);
}

/* Only an outbound member can reach the other end, so it becomes `from`. */
static struct link_facts as_dialed(const struct exam *e, struct link_facts l)
{
    const size_t from = l.from;
    if (is_outbound_at(e, l.to) && !is_outbound_at(e, from)) {
        l.from = l.to;
        l.to = from;
    }
    return l;
}

static const char *say_ping(const struct exam *e, const struct link_facts *l)
{
    const struct pb_member *to = e->r->members[l->to].listed;
    struct fetch_endpoint at;
    fetch_endpoint_parse(to->peer_urls_n > 0 ? to->peer_urls[0] : SLICE_LIT("localhost"), &at);
    const char *host = say_quoted(e, slice_str(at.path ? "localhost" : at.host));
    if (is_outbound_at(e, l->to))
        host = say_lan_host(e, &e->r->members[l->to]);
    const char *command = say(e, "ping -q -c 50 -i 0.2 -- %s", host);
    const char *ssh = say_on_host(e, &e->r->members[l->from], "");
    fetch_endpoint_fini(&at);
    if (*ssh && !is_outbound_at(e, l->from))
        command = say_quoted(e, slice_str(command));
    return say(e, "%s%s", ssh, command);
}

static const char *say_test_port(const struct exam *e, const struct link_facts *l)
{
    if (is_outbound_at(e, l->from))
        return say_open_outbound_link(e, &e->r->members[l->from], &e->r->members[l->to]);
    bool reversed = l->state == SEEN_LINK_DOWN && !e->r->members[l->from].answered;
    const struct pb_member *to = e->r->members[reversed ? l->from : l->to].listed;
    const char *ssh = say_on_host(e, &e->r->members[reversed ? l->to : l->from], "");
    if (e->r->routed)
        return say_open_peer_ports(e, &e->r->members[reversed ? l->to : l->from]);
    if (to->peer_urls_n == 0 || !slice_has_prefix(to->peer_urls[0], SLICE_LIT("http")))
        return "make the peer URLs of the two members reachable from each other";
    const char *command = say(e, "curl -gksS -m 3 %s", say_quoted(e, to->peer_urls[0]));
    return say(e, "%s%s  # if it cannot connect, fix the route or the firewall", ssh,
               *ssh ? say_quoted(e, slice_str(command)) : command);
}

static bool has_link(const struct link_subject *s, enum seen_link state, struct rule_values *w)
{
    const struct exam *e = s->e;
    const struct link_facts *l = s->link;
    const struct move_facts *move = &e->conditions.move;
    if (l->state != state)
        return false;
    const struct link_facts dialed = as_dialed(e, *l);
    WORD(w->who, state == SEEN_LINK_ONE_WAY ? "from %s to %s" : "between %s and %s",
         name_at(e, l->from), name_at(e, l->to));
    WORD(w->want, "%s",
         say_moved_if(e, (move->from == l->from && move->peer == l->to) ||
                             (move->from == l->to && move->peer == l->from)));
    const struct pb_peer_link *connection =
        peer_link_of(&e->r->members[dialed.from], e->r->members[dialed.to].listed->id);
    if (state < SEEN_LINK_DOWN)
        WORD(w->got, "a round trip takes %.0f ms, and one in twenty %.0f ms or more",
             l->round_trip_s * 1000, l->high_s * 1000);
    else if (connection && !connection->connected && connection->error.n > 0)
        WORD(w->got, " (%s)", say_text(e, connection->error));
    w->fix = mem_strdup(state < SEEN_LINK_DOWN ? say_ping(e, &dialed) : say_test_port(e, &dialed));
    return true;
}

static bool is_down(const void *subject, struct rule_values *w)
{
    return has_link(subject, SEEN_LINK_DOWN, w);
}

static bool is_one_way(const void *subject, struct rule_values *w)
{
    return has_link(subject, SEEN_LINK_ONE_WAY, w);
}

static bool is_lossy(const void *subject, struct rule_values *w)
{
    return has_link(subject, SEEN_LINK_LOSSY, w);
}

static bool is_slower_than_detour(const void *subject, struct rule_values *w)
{
    return has_link(subject, SEEN_LINK_SLOW, w);
}

static const struct diag_rule link_rules[] = {
    {"peer-link-down", is_down, "the link {who} is down{got}{want}", PEER_LINK_RULE, "{fix}",
     MEASURED, .warning = true},
    {"peer-link-down", is_one_way,
     "the link works in one direction only: messages {who} do not arrive{got}{want}",
     PEER_LINK_RULE, "{fix}", MEASURED, .warning = true},
    {"peer-link-lossy", is_lossy, "the link {who} loses or delays packets: {got}{want}",
     "each lost packet delays all messages that follow it on the link",
     "{fix}  # measures the loss; look for congestion or faulty hardware on that route", MEASURED,
     .warning = true},
    {"peer-link-slow", is_slower_than_detour,
     "the link {who} is much slower than the route through another member: {got}{want}",
     "a direct link should not take twice as long as a detour",
     "{fix}  # measures the delay; check the routing and any tunnel between the two machines",
     MEASURED, .warning = true},
};

void examine_links(const struct exam *e, const bool *failed)
{
    for (size_t a = 0; a < e->r->members_n; a++) {
        for (size_t b = a + 1; b < e->r->members_n; b++) {
            const struct link_subject s = {e, conditions_link(&e->conditions, a, b)};
            if (!failed[a] && !failed[b] && s.link->state > SEEN_LINK_UP)
                (void)rule_apply(link_rules, ARRAY_LEN(link_rules), e->about, &s,
                                 say_place(e, &e->r->members[s.link->from]), e->report);
        }
    }
}

/* ---- Facts that are not findings ---- */

void exam_record_conditions(const struct exam *e)
{
    size_t known = 0;
    for (size_t i = 0; i < e->conditions.n; i++)
        known += e->conditions.disks[i].state != SEEN_DISK_UNKNOWN;
    if (known > 1)
        rule_report_checked(e->report, "the disks and links of %zu members", known);
}

char *cluster_describe_move(const struct survey_result *r)
{
    AUTO(arena_fini) struct arena texts = {0};
    const struct exam e = {.r = r, .texts = &texts};
    const struct move_facts m = conditions_read(r, &texts).move;
    if (!m.why)
        return NULL;
    return mem_printf("The leader moved from %s to %s %" PRIu64 " s ago, because %s%s.",
                      name_at(&e, m.from), name_at(&e, m.to), m.age_s, m.why,
                      m.peer < r->members_n ? say(&e, " %s", name_at(&e, m.peer)) : "");
}
