/* Facts about members and servers that several rules need. */
#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/text/address.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"
#include "net/io/address.h"
#include "setup/profile/refusals.h"

#include <inttypes.h>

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

static bool url_is_own(const char *url)
{
    struct fetch_endpoint at;
    fetch_endpoint_parse(slice_str(url), &at);
    bool own = !at.path && io_host_is_own(at.host);
    fetch_endpoint_fini(&at);
    return own;
}

bool url_has_own_ip(struct slice url)
{
    struct fetch_endpoint at;
    fetch_endpoint_parse(url, &at);
    bool own = !at.path && ip_is_address(at.host) && io_host_is_own(at.host);
    fetch_endpoint_fini(&at);
    return own;
}

static bool list_has(struct slice list, struct slice item)
{
    while (list.n > 0)
        if (slice_eq(item, slice_take_until(&list, ',')))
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
                         !url_is_own(m->server->url) &&
                         !list_has(slice_str(s->client_urls), slice_str(m->server->url));
        if (survey_may_be_named(m, s->name) && !elsewhere &&
            list_has(slice_str(s->peer_urls), m->listed->peer_urls[0]))
            return s;
    }
    return NULL;
}

const struct disk_facts *exam_disk(const struct exam *e, const struct survey_member *m)
{
    return &e->conditions.disks[m - e->r->members];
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
        /* Outbound members at different sites may have the same LAN address. */
        if (s->id != 0 && layout_is_outbound(m->listed))
            continue;
        for (size_t k = 0; k < m->listed->client_urls_n; k++)
            if (slice_is(m->listed->client_urls[k], s->url))
                return m;
    }
    return NULL;
}

struct slice survey_learner_mark(const struct survey_result *r, const struct pb_member *m)
{
    const struct pb_range_response *marks = r->learner_marks;
    char key[sizeof(SURVEY_LEARNER_PREFIX) + 16];
    WORD(key, SURVEY_LEARNER_PREFIX "%" PRIx64, m->id);
    for (size_t i = 0; marks && m->is_learner && i < marks->kvs_n; i++)
        if (slice_is(marks->kvs[i].key, key))
            return marks->kvs[i].value;
    return (struct slice){0};
}

bool exam_stays_learner(const struct exam *e, const struct survey_member *m)
{
    return m->listed->is_learner && !slice_is(survey_learner_mark(e->r, m->listed), "waiting");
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
    if (e->r->switching) /* a swapped member keeps etcd's service */
        return true;
    for (size_t i = 0; i < e->r->servers_n; i++)
        if (*e->r->servers[i].release)
            return !e->r->servers[i].is_moat;
    const struct machine *machine = e->context->machine;
    return machine && machine->server_count > 0 && machine->servers[0].etcd;
}

bool exam_has_members_file(const struct exam *e)
{
    return e->r->reference && metric_find_count(e->r->reference->metrics, "moat_members_file") > 0;
}

struct slice exam_find_error(const struct survey_result *r, const char *part)
{
    for (size_t i = 0; i < r->servers_n; i++)
        for (size_t k = 0; k < r->servers[i].status.errors_n; k++)
            if (text_contains(r->servers[i].status.errors[k], part))
                return r->servers[i].status.errors[k];
    return (struct slice){0};
}

bool exam_refuses_client(const struct exam *e, const struct survey_member *m)
{
    return m->server && e->refuses_client[m->server - e->r->servers];
}

bool exam_port_is_closed(const struct survey_member *m)
{
    const struct doctor_link *link = m->peer_link;
    const char *why = link ? link->tries[link->secure ? PROBE_TLS : PROBE_PLAIN].why : "";
    /* For an outbound member, the port was that of the member that should have relayed. */
    return !layout_is_outbound(m->listed) && strcasestr(m->server ? m->cause : why, "refused");
}

bool exam_is_seen_by_peers(const struct exam *e, const struct survey_member *m)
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

bool exam_is_running(const struct exam *e, const struct survey_member *m)
{
    /* Peers remember a member for some seconds, but a closed client port shows its end at once. */
    const bool stopped = exam_port_is_closed(m) && sshd_refusal_of(m->cause) == SSHD_NO_REFUSAL;
    return m->answered || exam_is_seen_by_peers(e, m) ||
           (!stopped && exam_disk(e, m)->state != SEEN_DISK_UNKNOWN);
}

bool exam_listens_for_peers(const struct survey_member *m)
{
    return m->peer_link && (m->peer_link->tries[PROBE_TLS].reply != PROBE_REPLY_NONE ||
                            m->peer_link->tries[PROBE_PLAIN].reply != PROBE_REPLY_NONE);
}

bool exam_has_user(const struct survey_result *r, const char *name)
{
    for (size_t i = 0; r->users && i < r->users->users_n; i++)
        if (slice_is(r->users->users[i], name))
            return true;
    return false;
}
