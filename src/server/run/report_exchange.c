#include "server/run/report_exchange.h"

#include "core/base/fnv.h"
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/text/url_split.h"
#include "net/fetch/request.h"
#include "net/io/address.h"

#include <inttypes.h>
#include <stdlib.h>

struct route {
    struct list idle; /* idle connection, kept for the next request */
    char *source;     /* an IP address to dial instead of the host name, or NULL */
    bool tried;       /* a request has been sent since `source` was last set */
    /* `source` is not replaced before this time, so that the host name also gets an attempt. */
    uint64_t hint_ns;
};

static struct reconciling *owner_of(const struct server_contact *c)
{
    return CONTAINER_OF(c->all, struct reconciling, reconciler.contacts);
}

static uint64_t hash_of(const char *url)
{
    return url ? fnv_hash(FNV_SEED, slice_str(url)) : 0;
}

/* ---- Routes ---- */

static void set_source(struct route *route, const char *source)
{
    fetch_request_close_idle(&route->idle);
    free(route->source);
    route->tried = false;
    route->source = source ? mem_strdup(source) : NULL;
}

/* Create the connection state for the server at `url`. If that server is a connected member, start
 * with the IP address from which it has connected. */
static struct route *route_new(const struct peer_transport *t, const char *url)
{
    struct route *route = mem_zalloc(sizeof(*route));
    const struct members *ms = t->peers ? state_members(member_state(t->member)) : NULL;
    list_init(&route->idle);
    for (size_t i = 0; ms && i < ms->n; i++) {
        const struct pb_member *m = &ms->v[i]->m;
        if (m->peer_urls_n > 0 && slice_is(m->peer_urls[0], url) &&
            member_reaches(t->member, m->id))
            set_source(route, peers_source(t->peers, m->id));
    }
    return route;
}

static void route_free(void *route)
{
    set_source(route, NULL);
    free(route);
}

/* Report whether the last request reached the intended server. An outdated IP address may lead to
 * another listed server. */
static bool has_reached(const struct server_contact *c)
{
    if (c->outcome.rc != RC_OK)
        return false;
    const char *listed = members_file_url(&owner_of(c)->reconciler.file, c->report.name);
    return listed ? strcmp(listed, c->url) == 0 : c->report.state == SERVER_MEMBER;
}

static struct route *update_route(struct server_contact *c)
{
    if (!c->route)
        c->route = route_new(owner_of(c)->transport, c->url);
    struct route *route = c->route;
    if (route->tried && !has_reached(c))
        set_source(route, NULL);
    route->tried = true;
    return route;
}

/* Record that a request came from `address`, sent by a server that claims to have c's URL and the
 * ID `member`. */
static void note_source(struct server_contact *c, uint64_t member, struct slice address)
{
    const struct peer_transport *t = owner_of(c)->transport;
    AUTO(arena_fini) struct arena arena = {0};
    struct route *route = c->route;
    const char *source = arena_string(&arena, url_split_host(address).name);
    uint64_t now_ns = env_now_ns(c->all->env);
    /* The other server may have closed its peer connections, as it does when it joins the cluster.
     * Pass its known IP address to the peer layer again, so that the next attempt to connect uses
     * that address instead of DNS. */
    const char *known = t->peers ? peers_source(t->peers, member) : NULL;
    if (known && strcmp(known, source) == 0 && !member_reaches(t->member, member))
        peers_note_source(t->peers, member, address);
    if (has_reached(c) && c->report.member == member) {
        /* A new learner knows no member to dial, so this member must dial the learner. */
        if (t->peers && !peers_source(t->peers, member) &&
            members_find(state_members(member_state(t->member)), member))
            peers_note_source(t->peers, member, address);
        return;
    }
    /* Ignore a source address on this machine, because the connection may have come through a
     * proxy. */
    if (now_ns < route->hint_ns || *t->conf->ssh_url || !ip_is_address(source) ||
        io_host_is_own(source))
        return;
    fetch_request_free(c->request);
    c->request = NULL;
    c->due_ns = 0;
    set_source(route, source);
    route->hint_ns = now_ns + 2 * (uint64_t)CONTACTS_TIMEOUT_MS * NS_PER_MS;
}

/* ---- Requests ---- */

static void on_response(void *contact)
{
    struct server_contact *c = contact;
    const struct fetch_request *x = c->request;
    if (x->rc == RC_AGAIN)
        return;
    if (x->rc != RC_OK)
        contacts_answer(c, x->unreachable ? RC_CLOSED : RC_PROTOCOL, slice_str(x->why.text));
    else if (x->status == 200)
        contacts_answer(c, RC_OK, buf_slice(&x->body));
    else if (x->status == 503)
        contacts_answer(c, RC_NOT_FOUND, SLICE_LIT("the server is replacing its database"));
    else
        contacts_answer(c, RC_NOT_FOUND,
                        SLICE_LIT("that is not the peer URL of a server with --members-file"));
}

static void *ask(struct server_contact *c)
{
    const struct peer_transport *t = owner_of(c)->transport;
    const struct reconciler *r = &owner_of(c)->reconciler;
    struct route *route = update_route(c);
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint named;
    fetch_endpoint_parse(slice_str(c->url), &named);
    struct fetch_endpoint at = named;
    if (route->source && named.host && !ip_is_address(named.host))
        at.host = route->source;
    const char *target =
        arena_printf(&arena,
                     SERVER_REPORT_PATH "?cluster=%" PRIx64 "&member=%" PRIx64 "&added=%" PRIx64
                                        "&removed=%" PRIx64 "&from=%" PRIx64,
                     r->query.cluster, r->query.member, r->query.added, r->query.removed,
                     hash_of(members_file_url(&r->file, r->name)));
    const struct fetch_request_options opt = {.method = "GET",
                                              .target = slice_str(c->seed ? "/version" : target),
                                              .response_max = SERVER_REPORT_BYTES_MAX,
                                              .tls = t->tls,
                                              .server_name = named.host,
                                              .kept = &route->idle,
                                              .changed = on_response,
                                              .arg = c};
    return fetch_request_new(t->loop, &at, &opt);
}

static void release(void *request)
{
    fetch_request_free(request);
}

void report_exchange_init(struct reconciling *g)
{
    g->reconciler.contacts =
        (struct contacts){.ask = ask, .release = release, .free_route = route_free};
}

/* ---- Responses ---- */

static uint64_t id_in(const struct rpc_http_request *req, const char *name)
{
    AUTO(arena_fini) struct arena arena = {0};
    return strtoull(arena_string(&arena, form_value(&req->form, name)), NULL, 16);
}

void report_exchange_serve(void *reconciling, struct rpc_http_request *req)
{
    struct reconciling *g = reconciling;
    const struct server_query q = {id_in(req, "cluster"), id_in(req, "member"), id_in(req, "added"),
                                   id_in(req, "removed")};
    struct rpc_http_reply out = {.content_type = "application/json"};
    list_each (item, &g->reconciler.contacts.v) {
        struct server_contact *c = CONTAINER_OF(item, struct server_contact, link);
        if (hash_of(c->url) == id_in(req, "from"))
            note_source(c, q.member, req->peer->address);
    }
    if (slice_is(req->path, SERVER_BOOTSTRAP_PATH) && !req->foreign)
        reconciler_permit(&g->reconciler);
    if (timer_active(&g->step))
        reconciler_report(&g->reconciler, q, &out.body);
    else /* a lifecycle event is pending, so a report would be outdated immediately */
        out.status = 503;
    rpc_http_answer(req, &out);
}
