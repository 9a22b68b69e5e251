#include "server/run/conflict.h"

#include "core/base/mem.h"
#include "db/state/members.h"
#include "etcd/conf/cluster.h"
#include "server/datadir/bootstrap.h"
#include "server/datadir/peer_urls.h"
#include "server/run/remote_members.h"

#include <inttypes.h>

#define ASK_MS 1000u /* timeout per URL; short, because it delays a restart */

/* ---- The data directory belongs to another member ---- */

/* Refuse a data directory that belongs to another member. That is the case only if both the stored
 * name and the stored peer URLs differ from the flags. Different URLs alone are not enough, because
 * the member may have moved to the address of a former member. */
static enum rc check_member(const struct conf *conf, const struct members *ms,
                            const struct pb_member *self, struct err *err)
{
    const struct conf_urls *urls = &conf->initial_advertise_peer_urls;
    if (slice_eq(self->name, slice_str(conf->name)) || peer_urls_equal(urls, self) ||
        self->peer_urls_n == 0)
        return RC_OK;
    for (size_t i = 0; i < ms->n; i++) {
        if (!peer_urls_equal(urls, &ms->v[i]->m))
            continue;
        return err_set(err, RC_FOREIGN,
                       "%s belongs to member %" PRIx64 " (%.*s), but this server is configured as "
                       "member %" PRIx64 " (%s, %s). Use the data directory of %s. If it is lost, "
                       "run `moat ctl member remove %" PRIx64 "` and `moat ctl member add`, and "
                       "start with an empty data directory",
                       conf->data_dir, self->id, (int)self->peer_urls[0].n,
                       (const char *)self->peer_urls[0].p, ms->v[i]->m.id, conf->name,
                       urls->v[0].text, conf->name, ms->v[i]->m.id);
    }
    return RC_OK;
}

/* ---- The data directory belongs to another cluster ---- */

static bool lists_known_peer(const struct conf *conf, const struct members *ms, uint64_t self)
{
    for (size_t i = 0; i < conf->member_count; i++)
        for (size_t k = 0; k < ms->n; k++)
            if (ms->v[k]->m.id != self &&
                peer_urls_equal(&conf->members[i].peer_urls, &ms->v[k]->m))
                return true;
    return false;
}

/* Report whether the stored membership matches the flags. The server queries the other members only
 * on a mismatch, because an ordinary restart must not wait for them. */
static bool fits_flags(const struct conf *conf, const struct members *ms,
                       const struct pb_member *self)
{
    uint64_t member;
    uint64_t cluster;
    bootstrap_ids(conf, &member, &cluster);
    return peer_urls_equal(&conf->initial_advertise_peer_urls, self) &&
           lists_known_peer(conf, ms, self->id) &&
           (conf->initial_cluster_state == CONF_CLUSTER_EXISTING || member == self->id);
}

/* Return true if this response shows which cluster is running, so that no further server needs to
 * be asked. It must come from this member's own cluster, or from a working cluster that lists this
 * server's peer URLs.
 *
 * A cluster counts as working if at least two members have client URLs. One is not enough, because
 * a server always reports its own. It knows another member's client URLs only after a quorum has
 * committed them. */
static bool is_decisive(void *arg, const struct remote_members *r)
{
    const struct first_start *f = arg;
    size_t started = 0;
    for (size_t i = 0; i < r->n; i++)
        started += r->v[i].client_urls_n > 0;
    return r->cluster == f->id->cluster_id ||
           (started > 1 && remote_members_find(r, &f->conf->initial_advertise_peer_urls));
}

static bool find_other_cluster(struct first_start *f, struct remote_members *out)
{
    struct err unused = {0};
    const struct remote_members_query query = {f->conf, f->peer_transport->tls, ASK_MS, is_decisive,
                                               f};
    return remote_members_fetch(&query, out, &unused) == RC_OK && out->cluster != f->id->cluster_id;
}

static enum rc check_cluster(struct first_start *f, struct err *err)
{
    AUTO(remote_members_fini) struct remote_members r = {0};
    if (!find_other_cluster(f, &r))
        return RC_OK;
    return err_set(err, RC_FOREIGN,
                   "cluster ID mismatch: %s belongs to cluster %" PRIx64 ", but --initial-cluster "
                   "names cluster %" PRIx64 ", which is running at %s. Use this member's own data "
                   "directory. If there is none, move %s away and start again",
                   f->conf->data_dir, f->id->cluster_id, r.cluster, r.url, f->dir->home);
}

/* ---- A single member whose flags describe a larger cluster ---- */

static bool is_single(const struct first_start *f, struct member *m)
{
    struct consensus_server servers[MEMBERS_MAX];
    return state_members(member_state(m))->n <= 1 &&
           consensus_servers(member_consensus(m), servers, MEMBERS_MAX) == 1 &&
           servers[0].id == f->id->member_id;
}

/* Log that this server runs alone although its flags describe a larger cluster. The message does
 * not recommend `member add`: if the new member failed to join, the only server that has the data
 * would lose its quorum. */
static void log_single(const struct first_start *f, struct slice other_urls)
{
    AUTO(mem_free_at)
    char *why =
        mem_printf("the configuration names a cluster of several members, but %s holds a "
                   "single-member cluster; this server keeps its data and runs alone%s%.*s",
                   f->conf->data_dir,
                   other_urls.n > 0 ? ", separate from the cluster that is running at " : "",
                   (int)other_urls.n, (const char *)other_urls.p);
    AUTO(mem_free_at)
    char *fix = mem_printf("to keep this data, follow \"From single servers to a cluster\" in "
                           "docs/howto/manual-cluster.md; to join the configured cluster without "
                           "this data, stop the server, move %s away and start the server again",
                           f->dir->home);
    log_error(f->env->log, "server.cluster_conflict", "why", STR(why), "do", STR(fix));
}

/* A member of another cluster has connected. Detect the case in which this server runs alone, while
 * the other members in its flags have bootstrapped the cluster without it. The peer's `cluster` and
 * the member ID `to` then equal the IDs computed from the flags. A cluster that added this server
 * later would use other IDs. */
static void on_foreign(void *arg, uint64_t cluster, uint64_t to, struct slice urls)
{
    struct first_start *f = arg;
    uint64_t configured_member;
    uint64_t configured_cluster;
    if (f->split || !is_single(f, f->peer_transport->member))
        return;
    bootstrap_ids(f->conf, &configured_member, &configured_cluster);
    if (cluster != configured_cluster || to != configured_member)
        return;
    f->split = true;
    log_single(f, urls);
}

static bool on_round(struct standalone *s, const char *url)
{
    struct first_start *f = CONTAINER_OF(s, struct first_start, standalone);
    bool single = is_single(f, f->peer_transport->member);
    if (single && url && !f->beside_single)
        log_single(f, slice_str(url));
    f->beside_single = single && url;
    return single;
}

static void report_single(struct first_start *f)
{
    AUTO(remote_members_fini) struct remote_members r = {0};
    f->split = find_other_cluster(f, &r);
    log_single(f, slice_str(f->split ? r.url : ""));
    if (f->conf->member_count > 1) {
        f->peer_transport->on_foreign = on_foreign;
        f->peer_transport->foreign_arg = f;
        f->standalone =
            (struct standalone){.peer_transport = f->peer_transport, .on_round = on_round};
        standalone_begin(&f->standalone);
    }
}

bool conflict_is_split(const struct first_start *f, struct member *m)
{
    return (f->split || f->beside_single) && is_single(f, m);
}

static bool expects_others(const struct first_start *f)
{
    const struct conf *conf = f->conf;
    struct identity configured;
    if (!conf_discovers(conf) || conf->member_count > 1)
        return conf->member_count > 1;
    /* With discovery, the flags do not show the size of the cluster. If discovery found only this
     * member, the stored member ID equals the ID computed from the flags. */
    identity_of_flags(conf, &configured);
    identity_fini(&configured);
    return configured.member_id != f->id->member_id;
}

enum rc conflict_check(struct first_start *f, struct member *m, struct err *err)
{
    const struct conf *conf = f->conf;
    const struct members *ms = state_members(member_state(m));
    const struct pb_member *self = members_find(ms, f->id->member_id);
    if (conf->force_new_cluster)
        return RC_OK;
    bool single = is_single(f, m);
    /* Do not report a cluster that has shrunk to one member. Its flags usually still list the
     * removed members. */
    if (single && ms->removed_n == 0 && expects_others(f))
        report_single(f);
    if (single || !self)
        return RC_OK;
    enum rc rc = check_member(conf, ms, self, err);
    if (rc != RC_OK || conf->member_count < 2 || fits_flags(conf, ms, self))
        return rc;
    return check_cluster(f, err);
}
