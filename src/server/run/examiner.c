#include "server/run/examiner.h"

#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/member/level.h"
#include "db/state/members.h"
#include "net/tls/layer.h"
#include "server/datadir/facts.h"

#include <unistd.h>

/* ---- Settings and files ---- */

static void run_review(struct job *job)
{
    struct examiner *e = CONTAINER_OF(job, struct examiner, job);
    const struct conf *conf = e->transport->conf;
    AUTO(origin_fini) struct origin origin;
    AUTO(facts_fini) struct review_data data = {0};
    (void)origin_of_process(&origin, getpid());
    bool seen = facts_gather(conf, &origin, &data);
    data.alone = e->alone;
    review_server(&(struct review){conf, &origin, seen ? &data : NULL, e->now_s}, &e->report);
}

static void on_reviewed(struct job *job)
{
    struct examiner *e = CONTAINER_OF(job, struct examiner, job);
    AUTO(rule_report_fini) struct rule_report report = e->report;
    e->report = (struct rule_report){0};
    e->busy = false;
    if (e->services->api)
        api_examined(e->services->api, &report);
}

/* Start reviewing the settings and files on a worker thread. `alone` is set only if the cluster has
 * never had a second member. A cluster that has shrunk to one member usually still has flags that
 * list the others, which is not a mistake. */
static void begin(struct api_examiner *api)
{
    struct examiner *e = CONTAINER_OF(api, struct examiner, api);
    struct member *m = e->transport->member;
    const struct members *ms = state_members(member_state(m));
    struct consensus_server servers[MEMBERS_MAX];
    if (e->busy)
        return;
    e->busy = true;
    e->alone = ms->n <= 1 && ms->removed_n == 0 &&
               consensus_servers(member_consensus(m), servers, MEMBERS_MAX) == 1 &&
               servers[0].id == e->transport->id->member_id;
    e->now_s = (int64_t)(e->env->clock->wall_ns(e->env->clock) / NS_PER_S);
    worker_submit(e->env->workers, QUEUE_FILES, &e->job);
}

/* ---- Peers ---- */

static bool is_recent(const struct examiner *e, uint64_t at_ns, struct pb_peer_refusal *out)
{
    uint64_t age_ns = env_now_ns(e->env) - at_ns;
    out->age_ms = (int64_t)(age_ns / NS_PER_MS);
    return age_ns < EXAMINER_REFUSAL_S * (uint64_t)NS_PER_S;
}

static bool describe_tls(const struct examiner *e, const struct tls_refusal *r,
                         struct pb_peer_refusal *out)
{
    *out = (struct pb_peer_refusal){.address = slice_str(r->address),
                                    .error = slice_str(r->why),
                                    .help = slice_str(r->help ? r->help : "")};
    return *r->why && is_recent(e, r->at_ns, out);
}

/* Guess whether the refused TLS handshake `r` came from member `m`, since a failed handshake
 * reveals no member ID. A matching source address is not enough, because clients and scanners also
 * run on members' machines. The certificate must also contain host names or IP addresses, as a
 * member's does. */
static bool comes_from(const struct tls_refusal *r, const struct pb_member *m)
{
    AUTO(mem_free_at) char *urls = address_join(m->peer_urls, m->peer_urls_n);
    AUTO(conf_urls_fini) struct conf_urls parsed = {0};
    struct err unused = {0};
    const char *port = strrchr(r->address, ':');
    size_t bracket = *r->address == '[';
    if (!*r->hosts || !port || conf_urls_parse(slice_str(urls), &parsed, &unused) != RC_OK)
        return false;
    struct slice from = slice_of(r->address + bracket, (size_t)(port - r->address) - 2 * bracket);
    for (size_t i = 0; i < parsed.n; i++) {
        bool named = slice_is(from, parsed.v[i].host);
        for (struct slice rest = slice_str(r->hosts); rest.n > 0 && !named;)
            named = slice_eq_fold(slice_take_until(&rest, ' '), slice_str(parsed.v[i].host));
        if (named)
            return true;
    }
    return false;
}

/* Find a connection from this peer that was refused recently. If it is entry i of the recent TLS
 * errors, set bit i in *taken, so that the caller does not report that error twice. */
static bool find_refusal(const struct examiner *e, const struct peers_link *link,
                         const struct pb_member *m, unsigned *taken, struct pb_peer_refusal *out)
{
    if (link->refusal) {
        *out = (struct pb_peer_refusal){.address = slice_str(link->refusal->address),
                                        .error = slice_str(link->refusal->why)};
        if (is_recent(e, link->refusal->at_ns, out))
            return true;
    }
    for (size_t i = 0; i < TLS_ERRORS_RECENT_MAX; i++) {
        const struct tls_refusal *r = &e->peers->errors.recent[i];
        if (m && describe_tls(e, r, out) && comes_from(r, m)) {
            *taken |= 1u << i;
            return true;
        }
    }
    return false;
}

static void describe_peers(const struct examiner *e, struct arena *arena,
                           struct pb_diagnose_response *out)
{
    const struct members *ms = state_members(member_state(e->transport->member));
    const struct peers *peers = e->transport->peers;
    struct peers_link link;
    unsigned taken = 0;
    bool all_heard = true;
    out->peers = arena_zalloc(arena, MEMBERS_MAX * sizeof(*out->peers));
    for (size_t i = 0; i < MEMBERS_MAX && peers_link_at(peers, i, &link); i++) {
        const struct pb_member *m = members_find(ms, link.id);
        struct pb_peer_refusal *refused = arena_zalloc(arena, sizeof(*refused));
        all_heard = all_heard && (link.heard || link.between_sites);
        out->peers[out->peers_n++] = (struct pb_peer_link){
            .id = link.id,
            .name = m ? m->name : slice_str(""),
            .connected = link.connected,
            .error = slice_str(peers_last_error(peers, link.id)),
            .refused = !link.heard && find_refusal(e, &link, m, &taken, refused) ? refused : NULL,
            .rtt_ns = (int64_t)peers_rtt_ns(peers, link.id),
            .between_sites = link.between_sites,
            .protocol = member_support(e->transport->member, link.id).protocol};
    }
    out->refused = arena_zalloc(arena, TLS_ERRORS_RECENT_MAX * sizeof(*out->refused));
    for (size_t i = 0; i < TLS_ERRORS_RECENT_MAX && !all_heard; i++)
        if (!(taken & 1u << i) &&
            describe_tls(e, &e->peers->errors.recent[i], &out->refused[out->refused_n]))
            out->refused_n++;
}

static void describe(struct api_examiner *api, struct arena *arena,
                     struct pb_diagnose_response *out)
{
    const struct examiner *e = CONTAINER_OF(api, struct examiner, api);
    const struct conf *conf = e->transport->conf;
    out->compaction_by_revision = conf->auto_compaction_mode == CONF_COMPACT_REVISION;
    out->compaction_retention = conf->auto_compaction;
    out->trusted_proxies_n = conf->client_tls.ask ? conf->trusted_proxies.n : 0;
    out->trusted_proxies = arena_zalloc(arena, out->trusted_proxies_n * sizeof(struct slice));
    for (size_t i = 0; i < out->trusted_proxies_n; i++)
        out->trusted_proxies[i] = slice_str(conf->trusted_proxies.v[i]);
    if (e->transport->peers)
        describe_peers(e, arena, out);
}

/* ---- Clients ---- */

struct listing {
    struct arena *arena;
    struct pb_client_links *out;
};

static void add_client(void *arg, struct slice address, struct slice certificate)
{
    const struct listing *l = arg;
    l->out->links[l->out->links_n++] =
        (struct pb_client_link){arena_copy(l->arena, address), arena_copy(l->arena, certificate)};
}

static void list_clients(struct api_examiner *api, struct slice ca_key_id, struct arena *arena,
                         struct pb_client_links *out)
{
    struct tls *tls = CONTAINER_OF(api, struct examiner, api)->clients->tls;
    out->links = arena_alloc(arena, EXAMINER_CLIENTS_MAX * sizeof(*out->links));
    if (tls)
        out->total = tls_list_peers(tls, ca_key_id, EXAMINER_CLIENTS_MAX, add_client,
                                    &(struct listing){arena, out});
}

void examiner_start(struct examiner *e, struct env *env, const struct peer_transport *transport,
                    const struct tls_config *clients, const struct tls_config *peers,
                    const struct services *services)
{
    *e = (struct examiner){.env = env,
                           .transport = transport,
                           .clients = clients,
                           .peers = peers,
                           .services = services};
    e->api =
        (struct api_examiner){.begin = begin, .describe = describe, .list_clients = list_clients};
    e->job = (struct job){.run = run_review, .done = on_reviewed};
    review_log_own(transport->conf, env);
}

void examiner_fini(struct examiner *e)
{
    if (e->busy)
        worker_drain(e->env->workers, QUEUE_FILES);
}
