/* The names, places and commands in findings about a cluster. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/address.h"
#include "core/text/gotext.h"
#include "doctor/cluster/inner.h"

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

const char *say_ctl(const struct exam *e)
{
    const struct survey_server *s = best_endpoint(e->r);
    const char *flags = e->context->ctl_flags ? e->context->ctl_flags : "";
    const char *url = say_quoted(e, slice_str(s->url));
    if (e->context->endpoints != ENDPOINTS_BY_FLAG && s == &e->r->servers[0])
        return say(e, "moat ctl%s", flags);
    if (e->context->endpoints == ENDPOINTS_BY_VARIABLE)
        return say(e, "ETCDCTL_ENDPOINTS=%s moat ctl%s", url, flags);
    return say(e, "moat ctl --endpoints %s%s", url, flags);
}

bool url_is_loopback(struct slice url)
{
    struct fetch_endpoint at;
    uint8_t ip[16];
    fetch_endpoint_parse(url, &at);
    bool loopback = at.path || address_host_is_localhost(at.host) ||
                    (ip_parse(at.host, ip) == 4 && ip[0] == 127);
    fetch_endpoint_fini(&at);
    return loopback;
}

const char *say_on_host(const struct exam *e, const struct survey_member *m, const char *command)
{
    struct fetch_endpoint at;
    if (m->listed->peer_urls_n == 0 || url_is_loopback(m->listed->peer_urls[0]) ||
        exam_local_server(e, m))
        return command;
    fetch_endpoint_parse(m->listed->peer_urls[0], &at);
    const char *login = say_quoted(e, slice_str(say(e, "root@%s", at.host)));
    const char *text = say(e, "ssh %s %s", login, command);
    fetch_endpoint_fini(&at);
    return text;
}

const char *say_fix_on_host(const struct exam *e, const struct survey_member *m, const char *fix)
{
    static const char *const commands[] = {
        "sed ", "printf ",  "echo ",      "chmod ",       "chown ",  "mv ",
        "rm ",  "date ",    "df ",        "ls ",          "cp ",     "mkdir ",
        "{ ",   "install ", "systemctl ", "moat import ", "openssl "};
    const char *ssh = say_on_host(e, m, "");
    for (size_t i = 0; *ssh && i < ARRAY_LEN(commands); i++)
        if (strncmp(fix, commands[i], strlen(commands[i])) == 0)
            return say(e, "%s%s", ssh, say_quoted(e, slice_str(fix)));
    return fix;
}

const char *say_replace(const struct exam *e, const struct survey_member *m)
{
    if (e->context->invites && m->listed->name.n > 0)
        return say(e, "moat invite --member --replace %s", say_quoted(e, m->listed->name));
    return say(e, "%s member remove %" PRIx64, say_ctl(e), m->listed->id);
}

static bool list_has(struct slice list, struct slice item)
{
    while (list.n > 0)
        if (slice_eq(slice_take_until(&list, ','), item))
            return true;
    return false;
}

const struct machine_server *exam_local_server(const struct exam *e, const struct survey_member *m)
{
    const struct machine *machine = e->context->machine;
    for (size_t i = 0; machine && m->listed->peer_urls_n > 0 && i < machine->server_count; i++) {
        const struct machine_server *s = &machine->servers[i];
        /* Every single server has the same default name and peer URL. */
        bool elsewhere = url_is_loopback(m->listed->peer_urls[0]) && m->server &&
                         !url_is_loopback(slice_str(m->server->url)) &&
                         !list_has(slice_str(s->client_urls), slice_str(m->server->url));
        if ((m->listed->name.n == 0 || slice_is(m->listed->name, s->name)) && !elsewhere &&
            list_has(slice_str(s->peer_urls), m->listed->peer_urls[0]))
            return s;
    }
    return NULL;
}

bool exam_knows_settings(const struct exam *e, const struct survey_member *m)
{
    return (m->server && m->server->diagnosis) || exam_local_server(e, m);
}

const struct survey_member *exam_member_at(const struct exam *e, const struct survey_server *s)
{
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (m->server == s || (s->id != 0 && s->id == m->listed->id))
            return m;
        for (size_t k = 0; k < m->listed->client_urls_n; k++)
            if (slice_is(m->listed->client_urls[k], s->url))
                return m;
    }
    return NULL;
}

bool exam_has_finding(const struct exam *e, const char *id)
{
    for (size_t i = 0; i < e->report->n; i++)
        if (strcmp(e->report->v[i].rule->id, id) == 0)
            return true;
    return false;
}

bool exam_is_stopped(const struct exam *e, const char *url)
{
    const struct machine *machine = e->context->machine;
    for (size_t i = 0; machine && i < machine->server_count; i++)
        if (!machine->servers[i].running &&
            list_has(slice_str(machine->servers[i].client_urls), slice_str(url)))
            return exam_has_finding(e, "server-stopped");
    return false;
}

bool exam_is_etcd(const struct exam *e)
{
    for (size_t i = 0; i < e->r->servers_n; i++)
        if (*e->r->servers[i].release)
            return !e->r->servers[i].is_moat;
    const struct machine *machine = e->context->machine;
    return machine && machine->server_count > 0 && machine->servers[0].etcd;
}
