/* Rules and advice for clusters with outbound members. Such a member is asked through a reachable
 * member, so its silence may say nothing about it, and only the outbound member can open a link. */
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "doctor/cluster/inner.h"

/* ---- Members that cannot be asked ---- */

static bool responds(const struct survey_server *s)
{
    return s && s->reach != SURVEY_UNREACHABLE;
}

static bool has_reachable_member(const struct exam *e)
{
    for (size_t i = 0; i < e->r->members_n; i++)
        if (!layout_is_outbound(e->r->members[i].listed) && responds(e->r->members[i].server))
            return true;
    return false;
}

bool exam_is_hidden(const struct exam *e, const struct survey_member *m)
{
    if (!layout_is_outbound(m->listed) || !m->server || responds(m->server) ||
        has_reachable_member(e) || exam_local_server(e, m))
        return false;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *other = &e->r->members[i];
        if (other->answered && other->server->metrics.n > 0 &&
            !conditions_link(&e->conditions, i, (size_t)(m - e->r->members))->between_sites)
            return false; /* a member on its LAN knows */
    }
    return true;
}

bool exam_lacks_relay(const struct exam *e, const struct survey_member *m)
{
    /* A connection outlasts a silent failure by some seconds, but the reports end at once. */
    return layout_is_outbound(m->listed) && m->server && !responds(m->server) &&
           exam_is_seen_by_peers(e, m) && exam_disk(e, m)->state != SEEN_DISK_UNKNOWN;
}

bool exam_expects_relay(const struct exam *e)
{
    return e->context->identity && has_reachable_member(e);
}

static bool runs_outbound_member(const struct machine *machine)
{
    for (size_t i = 0; machine && i < machine->server_count; i++)
        if (machine->servers[i].running &&
            outbound_in_list(slice_str(machine->servers[i].peer_urls)))
            return true;
    return false;
}

bool exam_explain_lone_outbound(const struct exam *e, struct rule_values *w)
{
    const struct survey_server *first = NULL;
    const char *down = "";
    size_t responding = 0;
    for (size_t i = 0; i < e->r->servers_n; i++) {
        const struct survey_server *s = &e->r->servers[i];
        if (outbound_is_url(slice_str(s->url)))
            continue;
        responding += responds(s);
        if (responds(s))
            continue;
        down = say(e, "%s%s%s (%s)", down, first ? ", " : "", s->url, s->cause);
        first = first ? first : s;
    }
    if (!first || responding != 1 || !runs_outbound_member(e->context->machine))
        return false;
    WORD(w->got, "this machine's member is outbound, and no reachable member answers: %s", down);
    w->fix = mem_printf("%s  # prints the command that starts a stopped member; if that member "
                        "runs, check this machine's network",
                        say_on_url(e, first->url, "moat doctor"));
    return true;
}

/* ---- Links ---- */

const char *say_lan_host(const struct exam *e, const struct survey_member *m)
{
    for (size_t i = 0; i < m->listed->client_urls_n; i++) {
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
        fetch_endpoint_parse(m->listed->client_urls[i], &at);
        if (at.host && !outbound_is_host(slice_str(at.host)))
            return say_quoted(e, slice_str(at.host));
    }
    return "LAN-ADDRESS";
}

const char *say_open_outbound_link(const struct exam *e, const struct survey_member *from,
                                   const struct survey_member *to)
{
    const char *name = say_name(e, from->listed);
    const char *other = say_name(e, to->listed);
    const char *port = e->r->routed ? "SSH port" : "peer port";
    const char *error = exam_sshd_error(e, peer_link_of(from, to->listed->id));
    if (layout_is_outbound(to->listed))
        return say(e,
                   "let %s (%s) and %s (%s) reach each other's %s on their LAN, as they did "
                   "before; check the firewalls of both machines. If an address has changed, run "
                   "there: moat join --address NEW-ADDRESS",
                   name, say_lan_host(e, from), other, say_lan_host(e, to), port);
    if (error)
        return say_admit(e, to, error);
    const char *test = "moat doctor";
    if (!e->r->routed && to->listed->peer_urls_n > 0)
        test = say(e, "curl -gksS -m 3 %s", say_quoted(e, to->listed->peer_urls[0]));
    return say(e,
               "%s  # only the outbound member %s can open this link, so its site must be allowed "
               "to connect to the %s of %s",
               say_on_host(e, from, test), name, port, other);
}

/* ---- Releases ---- */

static bool is_too_old(const struct survey_server *s)
{
    return s && s->is_moat && *s->release && strverscmp(s->release, "moat " OUTBOUND_RELEASE) < 0;
}

static bool has_announced_old_protocol(const struct exam *e, const struct survey_member *m)
{
    for (size_t i = 0; !m->answered && i < e->r->members_n; i++) {
        const struct pb_peer_link *link = peer_link_of(&e->r->members[i], m->listed->id);
        if (link && link->protocol != 0 && link->protocol < OUTBOUND_PROTOCOL)
            return true;
    }
    return false;
}

static void report_old_release(const struct exam *e, const char *where)
{
    static const struct diag_rule rule = {
        "release-lacks-outbound",
        .rule = "with outbound members, every member must run release " OUTBOUND_RELEASE
                " or later; a rollback of the only reachable member stops the cluster",
        .warning = true};
    rule_report_add(e->report, &rule, where,
                    "the member runs a release before " OUTBOUND_RELEASE
                    ", so it has no link to any outbound member",
                    "upgrade the member, as in docs/howto/upgrade.md");
}

void examine_outbound_releases(const struct exam *e)
{
    const struct survey_result *r = e->r;
    if (!(e->about & THOROUGH) ||
        (!e->layout.outbound && (r->reference || !runs_outbound_member(e->context->machine))))
        return;
    for (size_t i = 0; i < r->members_n; i++)
        if (is_too_old(r->members[i].server) || has_announced_old_protocol(e, &r->members[i]))
            report_old_release(e, say_place(e, &r->members[i]));
    /* A member that has had no leader since its start does not list the members. */
    for (size_t i = 0; r->members_n == 0 && i < r->servers_n; i++)
        if (is_too_old(&r->servers[i]))
            report_old_release(e, r->servers[i].url);
}
