#include "server/run/remote_members.h"

#include "core/text/outbound.h"
#include "db/snapshot/member_json.h"
#include "etcd/conf/cluster.h"
#include "etcd/conf/peers.h"
#include "etcd/discovery/peer_route.h"
#include "net/fetch/get.h"
#include "server/datadir/peer_urls.h"
#include "server/run/peer_transport.h"
#include "ssh/client/url.h"

#include <stdlib.h>

/* ---- Parsing ---- */

/* Skip to the "members" field. A client API response has other fields besides the list. */
static void skip_to_members(struct json_lex *l)
{
    AUTO(buf_fini) struct buf scratch = {0};
    bool first = true;
    while (json_more(l, '}', &first) && !slice_eq(json_name(l, &scratch), SLICE_LIT("members")))
        json_skip(l, &scratch);
}

bool remote_members_parse(struct slice page, struct remote_members *out)
{
    struct json_lex l = {.all = page};
    bool first = true;
    out->v = arena_zalloc(&out->arena, CONF_MEMBERS_MAX * sizeof(*out->v));
    out->n = 0; /* discard the entries of an earlier, truncated response */
    if (json_take(&l, '{'))
        skip_to_members(&l);
    if (!json_take(&l, '['))
        return false;
    while (json_more(&l, ']', &first) && out->n < CONF_MEMBERS_MAX)
        member_json_read(&l, &out->arena, &out->v[out->n++], NULL);
    return l.failed == RC_OK && out->n > 0;
}

/* ---- Querying the servers ---- */

struct asking {
    struct blocking_loop loop;
    const struct remote_members_query *query;
    uint64_t deadline_ns;
};

static enum rc get(struct asking *a, const char *url, struct fetch_get_options page,
                   struct buf *out, struct err *err)
{
    struct fetch_endpoint at;
    page.tls = a->query->tls;
    buf_clear(out);
    fetch_endpoint_parse(slice_str(url), &at);
    enum rc rc = fetch_get(&a->loop, &at, &page, a->deadline_ns, out, err);
    fetch_endpoint_fini(&at);
    if (rc == RC_TIMEOUT)
        return err_set(err, rc, "%s did not answer within %g s", url,
                       a->query->timeout_ms / 1000.0);
    return rc;
}

/* Return the cluster ID from a /version response. Return 0 if the server is not moat; etcd does not
 * report its cluster ID there. */
static uint64_t cluster_in(struct buf *version)
{
    static const char name[] = "\"moat_cluster\":\"";
    buf_append_u8(version, 0);
    const char *at = strstr((const char *)version->p, name);
    return at ? strtoull(at + sizeof(name) - 1, NULL, 16) : 0;
}

static enum rc ask_one(struct asking *a, const char *url, struct remote_members *out,
                       struct err *err)
{
    AUTO(buf_fini) struct buf version = {0};
    AUTO(buf_fini) struct buf page = {0};
    a->deadline_ns = blocking_deadline(a->query->timeout_ms);
    const char *path = a->query->complete ? "/version?complete" : "/version";
    enum rc rc = get(a, url, (struct fetch_get_options){path}, &version, err);
    if (rc != RC_OK)
        return rc;
    out->cluster = cluster_in(&version);
    if (out->cluster == 0 && !strstr((const char *)version.p, "\"etcdserver\""))
        return err_set(err, RC_MALFORMED,
                       "%s is not a cluster member: its /version response comes from neither moat "
                       "nor etcd; check the port",
                       url);
    if (out->cluster == 0)
        return err_set(err, RC_FOREIGN,
                       "%s is an etcd server, or a moat member that has not yet taken over from "
                       "etcd, and an empty moat member cannot join an etcd cluster: start this "
                       "member with etcd, and replace etcd with moat when it has caught up. For a "
                       "separate cluster, use `moat import --from`",
                       url);
    out->may_be_partial = strstr((const char *)version.p, "\"moat\":\"0.2.");
    out->has_keys = strstr((const char *)version.p, "\"moat_has_keys\":true");
    path = a->query->complete ? "/members?complete" : "/members";
    rc = get(a, url, (struct fetch_get_options){path}, &page, err);
    if (rc != RC_OK || remote_members_parse(buf_slice(&page), out))
        return rc;
    /* A URL in --seeds may be a client URL, so try the client API too. */
    rc = get(a, url, (struct fetch_get_options){"/v3/cluster/member/list", SLICE_INIT("{}")}, &page,
             err);
    if (rc == RC_OK && !remote_members_parse(buf_slice(&page), out))
        rc = err_set(err, RC_MALFORMED, "%s did not return a member list", url);
    return rc;
}

/* Query one server. Return RC_END if it responded but the query's `accept` callback rejected the
 * response. */
static enum rc consult(struct asking *a, const char *url, struct remote_members *out,
                       struct err *why)
{
    const struct remote_members_query *q = a->query;
    *why = (struct err){0}; /* clear the previous error, so that the last one is reported */
    out->url = url;
    enum rc rc = ask_one(a, url, out, why);
    return rc == RC_OK && q->accept && !q->accept(q->arg, out) ? RC_END : rc;
}

static enum rc consult_peer(struct asking *a, const struct conf_url *url,
                            struct remote_members *out, struct err *why)
{
    if (conf_url_is_tls(url) || !conf_peers_need_certificates(a->query->conf))
        return consult(a, url->text, out, why);
    *why = (struct err){0};
    return err_set(why, RC_PERMISSION,
                   "%s does not use TLS, but this member requires peer certificates: use an https "
                   "URL in --initial-cluster",
                   url->text);
}

static bool is_final(enum rc rc)
{
    return rc == RC_OK || rc == RC_FOREIGN;
}

static enum rc ask_all(struct asking *a, struct remote_members *out, struct err *why)
{
    const struct conf *conf = a->query->conf;
    enum rc rc = RC_NOT_FOUND;
    for (size_t i = 0; i < conf->seeds.n && !is_final(rc); i++) {
        const char *url;
        *why = (struct err){0};
        rc = tunnel_seed_url(conf->seeds.v[i], &out->arena, &url, why);
        if (rc == RC_OK)
            rc = consult(a, url, out, why);
    }
    for (size_t i = 0; i < conf->member_count && !is_final(rc); i++) {
        const struct conf_member *m = &conf->members[i];
        bool self = strcmp(m->name, conf->name) == 0;
        for (size_t k = 0; !self && k < m->peer_urls.n && !is_final(rc); k++)
            if (!outbound_is_host(slice_str(m->peer_urls.v[k].host)))
                rc = consult_peer(a, &m->peer_urls.v[k], out, why);
    }
    return rc == RC_OK
               ? rc
               : err_set(why, rc, "--initial-cluster names no other member that can be dialed");
}

enum rc remote_members_fetch(const struct remote_members_query *query, struct remote_members *out,
                             struct err *why)
{
    struct asking a = {.query = query};
    if (query->loop) {
        a.loop = (struct blocking_loop){
            .io = query->loop, .timers = io_loop_env(query->loop)->timers, .stop_fd = -1};
        return ask_all(&a, out, why);
    }
    enum rc rc = blocking_loop_init(&a.loop, why);
    if (rc == RC_OK)
        rc = peer_route_set(a.loop.io, query->conf, why);
    if (rc == RC_OK)
        rc = ask_all(&a, out, why);
    blocking_loop_fini(&a.loop);
    return rc;
}

void remote_members_fini(struct remote_members *r)
{
    arena_fini(&r->arena);
}

const struct pb_member *remote_members_find(const struct remote_members *r,
                                            const struct conf_urls *urls)
{
    /* Compare the URLs as strings first, so that the usual case needs no DNS lookup. */
    for (size_t i = 0; i < r->n; i++)
        if (peer_urls_equal(urls, &r->v[i]))
            return &r->v[i];
    for (size_t i = 0; i < r->n; i++)
        if (peer_urls_resolve_equal(urls, &r->v[i]))
            return &r->v[i];
    return NULL;
}
