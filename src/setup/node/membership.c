#include "setup/node/membership.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "setup/node/host.h"
#include "setup/profile/renew.h"

enum rc membership_connect(struct connection *c, const struct profile *p, struct url_list urls,
                           bool local, struct err *err)
{
    const uint64_t timeout_ms = c->calls.timeout_ms ? c->calls.timeout_ms : CALLS_TIMEOUT_MS;
    /* A machine that is switched off must not use up the whole time of a request. */
    struct connect_settings to = {.endpoints = urls.v,
                                  .endpoints_n = urls.n,
                                  .tls = {.cacert = p->servers, .cert = p->cert, .key = p->key},
                                  .secure = true,
                                  .timeout_ms = timeout_ms / urls.n};
    if (!local || p->routed) /* the route has its own exception for this machine */
        to.ssh = (struct bastion_options){.url = p->ssh, .unattended = true};
    c->calls.retry = CALLS_RETRY_UNAVAILABLE;
    enum rc rc = connect_open(c, &to, err);
    if (rc == RC_OK)
        connect_route_outbound(c->loop.io, &to, p);
    c->calls.timeout_ms = timeout_ms;
    return rc;
}

struct slice membership_local_url(struct node *n)
{
    struct plan local = n->plan;
    local.address = host_is_loopback(local.address) ? local.address : "127.0.0.1";
    return slice_str(plan_url(n->s, &local, local.client_port));
}

/* An SSH login takes more round trips than the TLS handshake and the request together. */
static uint64_t with_login_ms(const struct node *n, uint64_t timeout_ms)
{
    return n->plan.ssh ? 2 * timeout_ms : timeout_ms;
}

/* A command makes many requests, and a login for each would exceed sshd's rate limit. */
static struct connection *share_route(struct node *n)
{
    if (!n->route)
        n->route = mem_zalloc(sizeof(*n->route));
    return n->route;
}

/* The shared loop runs only during requests. Send the ends of the closed connections now, because
 * the command may continue for long, and a rotation waits for connections with an old certificate.
 */
static void flush_route(struct connection *c)
{
    const uint64_t flush_ms = 50;
    const uint64_t deadline_ns = blocking_deadline(flush_ms);
    while (c->loop.io && blocking_now_ns() < deadline_ns)
        blocking_loop_wait(&c->loop, deadline_ns, -1);
}

static enum rc run_call(struct node *n, struct connection *c, struct membership_call call,
                        struct err *err)
{
    enum rc rc = calls_run_in(&c->calls, call.method, call.request, &n->s->arena, call.response);
    if (rc == RC_OK)
        return RC_OK;
    const struct err why =
        rc == RC_TIMEOUT && c->calls.lost.rc ? c->calls.lost : calls_failure(&c->calls);
    return err_set(err, calls_failed_with(&c->calls, ETCD_UNHEALTHY) ? RC_AGAIN : rc, "%s",
                   why.text);
}

enum rc membership_call(struct node *n, const struct slice *url, struct membership_call call,
                        struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(connect_close) struct connection unshared = {0};
    const struct slice own = slice_str(plan_url(n->s, &n->plan, n->plan.client_port));
    struct slice urls[PROFILE_ENDPOINTS_MAX] = {url ? *url : own};
    size_t others = 0;
    enum rc rc = profile_read(&p, n->client_dir, err);
    if (rc != RC_OK)
        return rc;
    for (size_t i = 0; !url && i < p.settings.endpoints_n && others < ARRAY_LEN(urls); i++)
        if (!slice_eq(p.settings.endpoints[i], own))
            urls[others++] = p.settings.endpoints[i];
    bool local = slice_eq(urls[0], own) || (url && slice_eq(*url, membership_local_url(n)));
    struct connection *c = p.routed ? share_route(n) : &unshared;
    c->calls.timeout_ms = with_login_ms(n, call.timeout_ms);
    rc = membership_connect(c, &p, (struct url_list){urls, others > 0 ? others : 1}, local, err);
    if (rc == RC_OK)
        rc = run_call(n, c, call, err);
    connect_close_client(c);
    if (p.routed)
        flush_route(c);
    return rc;
}

static enum rc renew_own_dir(struct node *n, uint64_t timeout_ms, struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    struct renew_result result;
    if (profile_read(&p, n->client_dir, NULL) != RC_OK || !p.routed)
        return renew_dir(n->client_dir, timeout_ms, &result, err);
    struct connection *c = share_route(n);
    enum rc rc =
        connect_open_loop(c, &(struct bastion_options){.url = p.ssh, .unattended = true}, err);
    if (rc == RC_OK)
        rc = renew_on(&p, &c->loop, timeout_ms, &result, err);
    flush_route(c);
    return rc;
}

/* A restore by hand changes the ID, and `member update` changes the URL. A name may have passed to
 * a replacement on another machine, so it never selects a member. */
static void find_self(struct node *n, struct membership *m)
{
    const struct plan *p = &n->plan;
    const struct slice url = slice_str(plan_url(n->s, p, p->peer_port));
    bool named = false;
    for (size_t i = 0; i < m->list.members_n; i++) {
        const struct pb_member *one = &m->list.members[i];
        if (one->id == p->member_id ||
            (!m->self && endpoints_contain(one->peer_urls, one->peer_urls_n, url)))
            m->self = one;
        named = named || slice_is(one->name, p->name);
    }
    m->removed = !m->self && !named;
}

struct membership membership_ask(struct node *n, uint64_t timeout_ms)
{
    struct membership m = {0};
    struct err why = {0};
    const struct pb_member_list_request request = {.linearizable = true};
    const struct membership_call list = {METHOD_MEMBER_LIST, &request, &m.list, timeout_ms};
    enum rc rc = renew_own_dir(n, with_login_ms(n, timeout_ms), &why);
    m.revoked = rc == RC_PERMISSION && strstr(why.text, "has been revoked");
    if (m.revoked || rc == RC_TIMEOUT)
        m.why = why;
    else if (membership_call(n, NULL, list, &m.why) == RC_OK)
        find_self(n, &m);
    else
        m.revoked = strstr(m.why.text, MEMBERSHIP_REVOKED);
    return m;
}

static bool ask_status(struct node *n, const struct slice *url, struct pb_status_response *out)
{
    const struct membership_call ask = {METHOD_STATUS, &(struct pb_status_request){0}, out,
                                        MEMBERSHIP_ASK_MS};
    return membership_call(n, url, ask, NULL) == RC_OK && out->header;
}

static bool is_outbound(const struct pb_member *m)
{
    return outbound_in_urls(m->peer_urls, m->peer_urls_n);
}

bool membership_has_outbound(const struct pb_member_list_response *list)
{
    for (size_t i = 0; i < list->members_n; i++)
        if (is_outbound(&list->members[i]))
            return true;
    return false;
}

/* A member that does not answer appears to have no links. */
static struct pb_diagnose_response ask_links(struct node *n, const struct pb_member *m)
{
    struct pb_diagnose_response seen;
    const struct membership_call ask = {METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &seen,
                                        MEMBERSHIP_ASK_MS};
    const bool answers =
        m->client_urls_n > 0 && membership_call(n, m->client_urls, ask, NULL) == RC_OK;
    return answers ? seen : (struct pb_diagnose_response){0};
}

static bool has_link(const struct pb_diagnose_response *seen, uint64_t to)
{
    for (size_t k = 0; k < seen->peers_n; k++)
        if (seen->peers[k].id == to && seen->peers[k].connected)
            return true;
    return false;
}

bool membership_is_linked(struct node *n, const struct pb_member *from, uint64_t to)
{
    const struct pb_diagnose_response seen = ask_links(n, from);
    return has_link(&seen, to);
}

/* Count the voters other than `self` to which the member is connected, including the member. */
static size_t count_links(struct node *n, const struct pb_member_list_response *list, uint64_t self,
                          const struct pb_member *m)
{
    const struct pb_diagnose_response seen = ask_links(n, m);
    size_t count = 1;
    for (const struct pb_member *to = list->members; to < list->members + list->members_n; to++)
        count += to->id != self && !to->is_learner && has_link(&seen, to->id);
    return count;
}

struct other_voters membership_count(struct node *n, const struct pb_member_list_response *list,
                                     uint64_t self)
{
    struct other_voters v = {.down = ""};
    const bool has_outbound = membership_has_outbound(list);
    for (const struct pb_member *m = list->members; m && m < list->members + list->members_n; m++) {
        struct pb_status_response status;
        if (m->id == self || m->is_learner)
            continue;
        v.count++;
        v.outbound += is_outbound(m);
        if (m->client_urls_n == 0 || !ask_status(n, m->client_urls, &status) || !status.leader) {
            v.down = setup_text(n->s, "%s %s", v.down, arena_string(&n->s->arena, m->name));
            continue;
        }
        v.up++;
        v.leader = status.leader;
        const size_t links = has_outbound ? count_links(n, list, self, m) : v.up;
        if (links > v.linked || (links == v.linked && !is_outbound(m))) {
            v.linked = links;
            v.available = m;
        }
    }
    v.linked = min_u64(v.linked, v.up);
    return v;
}

void membership_report(struct node *n)
{
    struct output *o = &n->s->result;
    const struct slice own = slice_str(plan_url(n->s, &n->plan, n->plan.client_port));
    struct pb_status_response status;
    if (!output_is_due())
        return;
    bool known = ask_status(n, &own, &status);
    AUTO(profile_fini) struct profile p = {0};
    if (known && status.leader && profile_read(&p, n->client_dir, NULL) == RC_OK)
        (void)renew_ask_members(&p, MEMBERSHIP_ASK_MS, &p.arena); /* stores the endpoints */
    o->name = n->plan.name;
    o->member_id = known ? status.header->member_id : n->plan.member_id;
    o->client_dir = n->client_dir;
    o->outbound = n->plan.outbound;
    if (!o->state)
        o->state = !known ? "unknown" : status.is_learner ? "learner" : "voter";
    output_result(o, n->s->changed);
}
