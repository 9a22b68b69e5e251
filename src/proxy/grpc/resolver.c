/* Answers MemberList with the list of proxies, so that clients that sync their endpoints keep using
 * the proxies. Each proxy registers under a key prefix with a lease, in the format of etcd's
 * client/v3/naming/endpoints, so etcd's and moat's proxies list each other. The cluster's real
 * member list is used to refresh this proxy's endpoints. */
#include "core/base/mem.h"
#include "core/text/json_lex.h"
#include "core/text/json_write.h"
#include "core/text/outbound.h"
#include "proxy/grpc/inner.h"
#include "proxy/grpc/namespace.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define RESOLVER_RETRY_MS    1000u
#define RESOLVER_PROXIES_MAX 1000

struct resolver {
    struct grpcproxy *proxy;
    char host[HOST_NAME_MAX + 1];
    /* The call to the cluster that maintains this proxy's registration: it grants, renews or
     * revokes the lease, or puts the key. */
    struct upstream_call entry;
    struct timer entry_due;
    int64_t lease; /* lease of the registration; 0 if there is none */
    bool registered;
    struct err logged; /* the last failure that was logged */
    struct upstream_call sync;
    struct timer sync_due;
    struct buf endpoints; /* the endpoints from the last member list, comma-separated */
    struct list listings;
};

/* A client's MemberList call that waits while the registered proxies are read from the cluster. */
struct listing {
    struct upstream_call upstream_call;
    struct list link;
    struct resolver *resolver;
    struct rpc_call *call;
};

static void warn(struct resolver *r, const char *event, const struct client_status *status)
{
    struct err why = {0};
    err_set(&why, RC_CLOSED, "%.*s", (int)status->text.n,
            status->text.n ? (const char *)status->text.p : "");
    if (strcmp(why.text, r->logged.text) != 0)
        log_warn(r->proxy->env->log, event, "error", STR(why.text));
    r->logged = why;
}

/* ---- Registering this proxy ---- */

static void on_entry(struct upstream_call *a, const struct client_status *status);

static void request_entry(struct resolver *r, enum wire_method_id m, const void *request)
{
    r->entry.done = on_entry;
    upstream_call_own(&r->entry, &r->proxy->up, m, request);
}

static void put_entry(struct resolver *r)
{
    const struct grpcproxy_options *opt = &r->proxy->opt;
    AUTO(buf_fini) struct buf key = {0};
    AUTO(buf_fini) struct buf meta = {0};
    AUTO(buf_fini) struct buf value = {0};
    buf_append_slice(&key, opt->prefix);
    buf_printf(&key, "%s/%s", opt->resolver_prefix, opt->advertised);
    JSON_WRITE(&meta, JSON_PROTO, "name", STR(r->host));
    JSON_WRITE(&value, JSON_PROTO, "Op", U64(0), "Addr", STR(opt->advertised), "Metadata",
               BYTES(buf_slice(&meta)));
    request_entry(r, METHOD_PUT,
                  &(struct pb_put_request){
                      .key = buf_slice(&key), .value = buf_slice(&value), .lease = r->lease});
}

static void on_entry_due(struct timer *t)
{
    struct resolver *r = CONTAINER_OF(t, struct resolver, entry_due);
    if (r->lease == 0)
        request_entry(r, METHOD_LEASE_GRANT,
                      &(struct pb_lease_grant_request){.ttl = r->proxy->opt.resolver_ttl_s});
    else if (!r->registered)
        put_entry(r);
    else
        request_entry(r, METHOD_LEASE_KEEP_ALIVE, &(struct pb_lease_keep_alive_request){r->lease});
}

static void on_entry(struct upstream_call *a, const struct client_status *status)
{
    struct resolver *r = CONTAINER_OF(a, struct resolver, entry);
    const struct grpcproxy_options *opt = &r->proxy->opt;
    struct env *env = r->proxy->env;
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease_grant_response granted;
    struct pb_lease_keep_alive_response renewed;
    uint64_t wait_ns = (uint64_t)opt->resolver_ttl_s * NS_PER_S / 3;
    if (a->stream.method == &wire_methods[METHOD_LEASE_REVOKE])
        return;
    if (status->code != GRPC_OK) {
        warn(r, "failed to create a session", status);
        r->lease = client_status_is(status, ETCD_LEASE_NOT_FOUND) ? 0 : r->lease;
        wait_ns = RESOLVER_RETRY_MS * (uint64_t)NS_PER_MS;
    } else if (r->lease == 0) {
        r->lease = upstream_call_read(a, &arena, &granted) ? granted.id : 0;
        wait_ns = r->lease != 0 ? 0 : wait_ns;
    } else if (!r->registered) {
        r->registered = true;
        r->logged = (struct err){0};
        log_info(env->log, "registered session with lease", "addr", STR(opt->advertised),
                 "lease-ttl", I64(opt->resolver_ttl_s));
    } else if (!upstream_call_read(a, &arena, &renewed) || renewed.ttl <= 0) {
        log_warn(env->log, "session expired; possible network partition or server restart");
        r->lease = 0;
        wait_ns = 0;
    }
    r->registered = r->registered && r->lease != 0;
    env_after(env, &r->entry_due, wait_ns);
}

void resolver_leave(struct resolver *r)
{
    timer_stop(r->proxy->env->timers, &r->entry_due);
    upstream_call_fini(&r->entry);
    if (r->lease != 0)
        request_entry(r, METHOD_LEASE_REVOKE, &(struct pb_lease_revoke_request){r->lease});
}

bool resolver_left(const struct resolver *r)
{
    return !r->entry.stream.active;
}

/* ---- MemberList ---- */

/* Return the string value of a field in a JSON object, or an empty slice if there is none. */
static struct slice string_in(struct slice json, const char *name, struct arena *arena)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct json_lex l = {.all = json};
    bool first = true;
    if (!json_take(&l, '{'))
        return (struct slice){0};
    while (l.failed == RC_OK && json_more(&l, '}', &first)) {
        if (slice_eq(json_name(&l, &scratch), slice_str(name)) && json_peek(&l) == '"')
            return arena_copy(arena, json_text(&l, &scratch));
        json_skip(&l, &scratch);
    }
    return (struct slice){0};
}

/* Answer MemberList with the registered proxies. If none was found, list only this proxy. */
static void answer(struct resolver *r, struct rpc_call *call, const struct pb_range_response *found)
{
    struct arena *arena = &call->arena;
    struct pb_response_header nobody = {0};
    struct pb_member_list_response out = {
        .header = found->header ? found->header : &nobody,
        .members = arena_alloc(arena, (found->kvs_n + 1) * sizeof(struct pb_member))};
    struct slice *urls = arena_alloc(arena, (found->kvs_n + 1) * sizeof(*urls));
    for (size_t i = 0; i < found->kvs_n; i++) {
        struct slice meta = string_in(found->kvs[i].value, "Metadata", arena);
        urls[i] = string_in(found->kvs[i].value, "Addr", arena);
        if (urls[i].n > 0)
            out.members[out.members_n++] =
                (struct pb_member){.name = string_in(meta, "name", arena),
                                   .client_urls = &urls[i],
                                   .client_urls_n = 1};
    }
    if (out.members_n == 0) {
        urls[0] = slice_str(r->proxy->opt.advertised);
        out.members[out.members_n++] =
            (struct pb_member){.name = slice_str(r->host), .client_urls = urls, .client_urls_n = 1};
    }
    grpcproxy_send(call, &out);
}

static void on_listed(struct upstream_call *a, const struct client_status *status)
{
    struct listing *l = CONTAINER_OF(a, struct listing, upstream_call);
    struct pb_range_response found;
    if (status->code != GRPC_OK || !upstream_call_read(a, &l->call->arena, &found))
        found = (struct pb_range_response){0};
    answer(l->resolver, l->call, &found);
    l->resolver->proxy->relay_count--;
    list_remove(&l->link);
    upstream_call_fini(a);
    free(l);
}

void resolver_serve(void *arg, struct rpc_call *call, struct slice message)
{
    struct grpcproxy *p = arg;
    struct resolver *r = p->resolver;
    (void)message;
    if (!*p->opt.resolver_prefix || p->relay_count >= GRPCPROXY_CALLS_MAX) {
        answer(r, call, &(struct pb_range_response){0});
        return;
    }
    AUTO(mem_free_at) char *from = mem_printf("%s/", p->opt.resolver_prefix);
    /* The range covers all keys under PREFIX/, because '0' follows '/' in ASCII. */
    AUTO(mem_free_at) char *to = mem_printf("%s0", p->opt.resolver_prefix);
    struct pb_range_request range = {.key = slice_str(from),
                                     .range_end = slice_str(to),
                                     .limit = RESOLVER_PROXIES_MAX,
                                     .serializable = true};
    struct listing *l = mem_alloc(sizeof(*l));
    *l = (struct listing){.upstream_call.done = on_listed, .resolver = r, .call = call};
    list_add_tail(&r->listings, &l->link);
    p->relay_count++;
    namespace_enter(p->opt.prefix, &call->arena, &range.key, &range.range_end);
    upstream_call_own(&l->upstream_call, &p->up, METHOD_RANGE, &range);
}

/* ---- Refreshing the cluster's endpoints ---- */

/* Replace the endpoints with the client URLs of the voting members. If the current endpoint uses
 * TLS, only https URLs are accepted. An outbound member is used only while it is the current
 * endpoint, because another machine may have its LAN address. */
static void follow(struct resolver *r, const struct pb_member_list_response *list)
{
    struct slice urls[UPSTREAM_ENDPOINTS_MAX];
    AUTO(buf_fini) struct buf text = {0};
    bool secure = upstream_endpoint(&r->proxy->up)->tls;
    AUTO(mem_free_at) char *in_use = mem_strdup(upstream_endpoint(&r->proxy->up)->text);
    const struct slice in_use_url = slice_str(in_use);
    size_t current = SIZE_MAX;
    size_t n = 0;
    for (size_t i = 0; i < list->members_n; i++) {
        const struct pb_member *m = &list->members[i];
        bool has_answered = list->header && list->header->member_id == m->id;
        bool outbound = outbound_in_urls(m->client_urls, m->client_urls_n);
        const struct slice *own = outbound ? &in_use_url : m->client_urls;
        size_t own_n = outbound ? has_answered : m->client_urls_n;
        for (size_t k = 0; !m->is_learner && k < own_n && n < ARRAY_LEN(urls); k++) {
            if (secure && !outbound && !slice_has_prefix(own[k], SLICE_LIT("https://")))
                continue;
            buf_append_str(&text, n > 0 ? "," : "");
            buf_append_slice(&text, own[k]);
            /* Also recognize the current member by its ID, because --endpoints may use a different
             * name than the member advertises. */
            if (slice_eq(own[k], in_use_url) || (current == SIZE_MAX && has_answered))
                current = n;
            urls[n++] = own[k];
        }
    }
    if (n == 0 || slice_eq(buf_slice(&text), buf_slice(&r->endpoints)))
        return;
    buf_clear(&r->endpoints);
    buf_append_slice(&r->endpoints, buf_slice(&text));
    log_info(r->proxy->env->log, "grpc_proxy.endpoints", "endpoints", BYTES(buf_slice(&text)));
    upstream_replace(&r->proxy->up, urls, n, current);
}

static void on_synced(struct upstream_call *a, const struct client_status *status)
{
    struct resolver *r = CONTAINER_OF(a, struct resolver, sync);
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_member_list_response list;
    if (status->code != GRPC_OK)
        warn(r, "Auto sync endpoints failed.", status);
    else if (upstream_call_read(a, &arena, &list))
        follow(r, &list);
    env_after(r->proxy->env, &r->sync_due, r->proxy->opt.sync_ns);
}

static void on_sync_due(struct timer *t)
{
    struct resolver *r = CONTAINER_OF(t, struct resolver, sync_due);
    upstream_call_own(&r->sync, &r->proxy->up, METHOD_MEMBER_LIST,
                      &(struct pb_member_list_request){.linearizable = true});
}

/* ---- Creating and freeing the resolver ---- */

struct resolver *resolver_new(struct grpcproxy *p)
{
    struct resolver *r = mem_alloc(sizeof(*r));
    *r = (struct resolver){.proxy = p,
                           .entry_due.fire = on_entry_due,
                           .sync.done = on_synced,
                           .sync_due.fire = on_sync_due};
    list_init(&r->listings);
    if (gethostname(r->host, sizeof(r->host) - 1) != 0)
        r->host[0] = '\0';
    if (*p->opt.resolver_prefix)
        env_after(p->env, &r->entry_due, 0);
    if (p->opt.sync_ns > 0)
        env_after(p->env, &r->sync_due, p->opt.sync_ns);
    return r;
}

void resolver_free(struct resolver *r)
{
    list_each (item, &r->listings)
        on_listed(&CONTAINER_OF(item, struct listing, link)->upstream_call,
                  &(struct client_status){.code = GRPC_CANCELED});
    timer_stop(r->proxy->env->timers, &r->entry_due);
    timer_stop(r->proxy->env->timers, &r->sync_due);
    upstream_call_fini(&r->entry);
    upstream_call_fini(&r->sync);
    buf_fini(&r->endpoints);
    free(r);
}
