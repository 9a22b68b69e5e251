/* The names, places and commands in findings about a cluster. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/gotext.h"
#include "core/text/outbound.h"
#include "doctor/cluster/inner.h"
#include "etcd/review/edit.h"

#include <inttypes.h>

const char *say(const struct exam *e, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    AUTO(mem_free_at) char *text = mem_vprintf(format, args);
    va_end(args);
    return arena_string(e->texts, slice_str(text));
}

const char *say_text(const struct exam *e, struct slice text)
{
    size_t max = text.n * TEXT_SHOWN_MAX + 1;
    char *shown = arena_alloc(e->texts, max);
    text_show(text, shown, max);
    return shown;
}

const char *say_quoted(const struct exam *e, struct slice word)
{
    AUTO(buf_fini) struct buf out = {0};
    rule_append_shell_word(&out, say_text(e, word));
    return arena_string(e->texts, buf_slice(&out));
}

const char *say_name(const struct exam *e, const struct pb_member *m)
{
    return m->name.n > 0 ? say_text(e, m->name) : say(e, "%" PRIx64, m->id);
}

const char *say_place(const struct exam *e, const struct survey_member *m)
{
    return say(e, "member %s", say_name(e, m->listed));
}

const char *say_members(const struct exam *e, uint64_t set)
{
    const char *names = "";
    for (; set != 0; set &= set - 1) {
        const char *separator = !*names ? "" : set & (set - 1) ? ", " : " and ";
        names = say(e, "%s%s%s", names, separator,
                    say_name(e, e->r->members[__builtin_ctzll(set)].listed));
    }
    return names;
}

const char *say_outbound_name(const struct exam *e, struct slice url)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    fetch_endpoint_parse(url, &at);
    const char *suffix = at.host ? strcasestr(at.host, OUTBOUND_SUFFIX) : NULL;
    return say_text(e, suffix ? slice_of(at.host, (size_t)(suffix - at.host)) : url);
}

const char *say_cluster(const struct exam *e)
{
    return e->r->cluster_id ? say(e, "cluster %" PRIx64, e->r->cluster_id) : "the cluster";
}

const char *say_size(const struct exam *e, int64_t bytes)
{
    AUTO(buf_fini) struct buf out = {0};
    go_size((uint64_t)bytes, &out);
    return arena_string(e->texts, buf_slice(&out));
}

/* Prefer an endpoint that the user gave, and among those one that has a leader. */
static const struct survey_server *best_endpoint(const struct survey_result *r)
{
    const struct survey_server *best = &r->servers[0];
    int best_score = 0;
    for (size_t i = 0; i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        int score = 4 * (s->reads == SURVEY_YES) +
                    2 * (s->reach == SURVEY_ANSWERED && !s->status.is_learner) + s->given;
        if (score > best_score) {
            best = s;
            best_score = score;
        }
    }
    return best;
}

static const char *say_client_at(const struct exam *e, const char *command, const char *urls)
{
    const char *flags = e->context->ctl_flags ? e->context->ctl_flags : "";
    const char *quoted = say_quoted(e, slice_str(urls));
    if (e->context->endpoints == ENDPOINTS_BY_VARIABLE)
        return say(e, "ETCDCTL_ENDPOINTS=%s %s%s", quoted, command, flags);
    return say(e, "%s --endpoints %s%s", command, quoted, flags);
}

const char *say_client(const struct exam *e, const char *command)
{
    const struct survey_server *s = best_endpoint(e->r);
    if (e->context->endpoints != ENDPOINTS_BY_FLAG && s == &e->r->servers[0])
        return say(e, "%s%s", command, e->context->ctl_flags ? e->context->ctl_flags : "");
    return say_client_at(e, command, s->url);
}

const char *say_ctl_at(const struct exam *e, const char *urls)
{
    return say_client_at(e, "moat ctl", urls);
}

const char *say_ctl(const struct exam *e)
{
    return say_client(e, "moat ctl");
}

const char *say_on_host(const struct exam *e, const struct survey_member *m, const char *command)
{
    struct fetch_endpoint at;
    if (m->listed->peer_urls_n == 0 || url_is_loopback(m->listed->peer_urls[0]) ||
        exam_local_server(e, m) || (e->context->machine && url_has_own_ip(m->listed->peer_urls[0])))
        return command;
    /* Its name does not resolve, and its LAN address may be a stranger's at the reader's site. */
    if (outbound_is_url(m->listed->peer_urls[0]))
        return say(e, "on the machine of %s, run: %s",
                   say_quoted(e, slice_str(say_outbound_name(e, m->listed->peer_urls[0]))),
                   command);
    fetch_endpoint_parse(m->listed->peer_urls[0], &at);
    const char *login = say_quoted(e, slice_str(say(e, "root@%s", at.host)));
    const char *text = say(e, "ssh %s %s", login, command);
    fetch_endpoint_fini(&at);
    return text;
}

const char *say_on_url(const struct exam *e, const char *url, const char *command)
{
    struct slice peer_url = slice_str(url);
    const struct pb_member listed = {.peer_urls = &peer_url, .peer_urls_n = 1};
    return say_on_host(e, &(struct survey_member){.listed = &listed}, command);
}

const char *say_fix_on_host(const struct exam *e, const struct survey_member *m, const char *fix)
{
    const char *ssh = say_on_host(e, m, "");
    if (!*ssh || !edit_is_command(fix))
        return fix;
    /* If this line is pasted here by mistake, no part of the fix may run. */
    const char *quoted = say_quoted(e, slice_str(fix));
    return say(e, "%s%s%s", ssh, layout_is_outbound(m->listed) ? "sh -c " : "", quoted);
}

const char *say_replace(const struct exam *e, const struct survey_member *m)
{
    if (exam_has_members_file(e))
        return say(e, "restart %s with an empty data directory", say_place(e, m));
    if (e->context->invites && m->listed->name.n > 0 && !m->unlisted_name)
        return say(e, "moat invite --member%s --replace %s",
                   exam_stays_learner(e, m) ? " --standby" : "", say_quoted(e, m->listed->name));
    return say(e, "%s member remove %" PRIx64, say_ctl(e), m->listed->id);
}

#define FIND_MEMBERS "find / -name setup.json -not -path '/proc/*' 2>/dev/null"

/* The members of a cluster are usually all run in the same way. */
static bool runs_as_service(const struct exam *e)
{
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct machine_server *local = exam_local_server(e, &e->r->members[i]);
        if (local && strcmp(local->start, "systemctl restart moat.service") == 0)
            return true;
    }
    return false;
}

const char *say_start(const struct exam *e, const struct survey_member *m)
{
    const struct machine_server *local = exam_local_server(e, m);
    bool remote = *say_on_host(e, m, "");
    /* A server keeps running after its machine has lost the address. */
    if (local && *local->start && (!local->running || strstr(local->start, " --address ")))
        return local->start;
    if (!exam_port_is_closed(m) && !remote)
        return "ps -o pid,stat,args -C moat,etcd"; /* shows a process that is stopped or hung */
    if (remote && exam_port_is_closed(m) && exam_is_etcd(e))
        return say_on_host(e, m, "systemctl start etcd");
    if (remote && exam_port_is_closed(m) && runs_as_service(e))
        return say_on_host(e, m, "systemctl start moat");
    if (remote || !e->context->machine)
        return say_on_host(e, m, "moat doctor");
    /* The member belongs on this machine, but its configuration is in none of the usual places. */
    if (e->context->invites)
        return FIND_MEMBERS;
    return say(e, "start %s again with the command that started it before", say_place(e, m));
}

const char *say_start_note(const char *start)
{
    if (strstr(start, FIND_MEMBERS))
        return "finds each member's directory; start the member with `moat join --dir DIR`, or the "
               "first member with `moat init --dir DIR`; ";
    if (slice_has_suffix(slice_str(start), SLICE_LIT("moat doctor")))
        return "prints the command that starts a stopped member; ";
    return "";
}

const char *say_doctor_there(const struct exam *e, const struct survey_member *m)
{
    const char *ssh = say_on_host(e, m, "");
    return *ssh ? say(e, "%smoat doctor  # examines the member's settings; ", ssh) : "";
}

const char *say_invite_again(const struct exam *e)
{
    return say(e,
               "moat invite --user %s  # on the CA's machine, with the user's --read and --write "
               "rights or --root; then run the printed `moat join` here",
               say_quoted(e, slice_str(e->r->cert_user)));
}

const char *say_link_error(const struct exam *e, const struct survey_member *m)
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

/* Return the fix for one of the member's links that an outbound member must open, or NULL. A broken
 * link is preferred to one that was not reported, and a link to a reachable member to a LAN link.
 */
static const char *say_open_to_outbound(const struct exam *e, const struct survey_member *m)
{
    const bool outbound = layout_is_outbound(m->listed);
    const struct survey_member *best = NULL;
    int best_score = 0;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *other = &e->r->members[i];
        const struct pb_peer_link *link = peer_link_of(m, other->listed->id);
        int score = 1 + !layout_is_outbound(other->listed) + 2 * (link && !link->connected);
        if (other != m && score > best_score) {
            best = other;
            best_score = score;
        }
    }
    if (!best || (!outbound && !layout_is_outbound(best->listed)))
        return NULL;
    return outbound ? say_open_outbound_link(e, m, best) : say_open_outbound_link(e, best, m);
}

const char *say_open_peer_ports(const struct exam *e, const struct survey_member *from)
{
    AUTO(buf_fini) struct buf test = {0};
    AUTO(buf_fini) struct buf all = {0};
    if (exam_has_finding(e, "release-lacks-outbound"))
        return "upgrade each member that runs a release before " OUTBOUND_RELEASE;
    const char *outbound_fix = say_open_to_outbound(e, from);
    if (outbound_fix)
        return outbound_fix;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *to = &e->r->members[i];
        const char *error = exam_sshd_error(e, peer_link_of(from, to->listed->id));
        if (error)
            return say_admit(e, to, error);
    }
    if (e->r->routed)
        return say(e,
                   "%s  # shows which members it cannot reach; every member must reach the SSH "
                   "port of every %s member",
                   say_on_host(e, from, "moat doctor"), e->layout.outbound ? "reachable" : "other");
    buf_append_str(&test, "curl -gksS -m 3");
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct pb_member *m = e->r->members[i].listed;
        if (m->peer_urls_n == 0 || layout_is_outbound(m))
            continue;
        buf_printf(&all, " %s", say_text(e, m->peer_urls[0]));
        if (m != from->listed && (slice_has_prefix(m->peer_urls[0], SLICE_LIT("http://")) ||
                                  slice_has_prefix(m->peer_urls[0], SLICE_LIT("https://"))))
            buf_printf(&test, " -o /dev/null %s", say_quoted(e, m->peer_urls[0]));
    }
    const char *command = arena_string(e->texts, buf_slice(&test));
    const char *ssh = say_on_host(e, from, "");
    return say(e,
               "%s%s  # a timeout or a refused connection shows a blocked port, and a TLS error an "
               "open one; make these peer URLs reachable from every member:%s",
               ssh, *ssh ? say_quoted(e, slice_str(command)) : command,
               arena_string(e->texts, buf_slice(&all)));
}
