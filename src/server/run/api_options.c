#include "server/run/api_options.h"

#include "db/member/condition.h"
#include "etcd/conf/durations.h"
#include "etcd/conf/peers.h"

_Static_assert((int)CONF_V2_LOCAL == V2_ON_LOCAL && (int)CONF_V2_TLS == V2_ON_TLS &&
                   (int)CONF_V2_PLAIN == V2_ON_PLAIN,
               "a set of the one is a set of the other");
/* NOLINTNEXTLINE(misc-redundant-expression): the two limits are defined separately */
_Static_assert(CONF_PRIORITY_MIN == CONDITION_PRIORITY_MIN, "peers must accept every priority");
_Static_assert(CONF_PRIORITY_MAX == CONDITION_PRIORITY_MAX, "peers must accept every priority");

void api_options_from_conf(const struct conf *c, struct services_options *out)
{
    struct api_options *opt = &out->api;
    out->v2_listeners = c->v2;
    opt->request_bytes_max = c->max_request_bytes;
    opt->txn_ops_max = (unsigned)c->max_txn_ops;
    opt->quota_bytes = c->quota_backend_bytes;
    opt->lease_ttl_min = durations_lease_ttl_min(c);
    opt->etcd_version = CONF_ETCD_VERSION;
    opt->watch_progress_ns = (uint64_t)c->watch_progress_ns;
    opt->json = c->enable_grpc_gateway;
    opt->v3alpha = c->enable_v3alpha;
    opt->access =
        (struct rpc_access){.cors = true,
                            .origins = (const char *const *)c->cors.v,
                            .origin_count = c->cors.n,
                            .hosts = (const char *const *)c->host_whitelist.v,
                            .host_count = c->host_whitelist.n,
                            .proxies = (const char *const *)c->trusted_proxies.v,
                            .proxy_count = c->trusted_proxies.n,
                            .json_with_names = c->implied_cert_auth || c->gateway_cert_auth,
                            .json_as_name = c->gateway_cert_auth};
    opt->apply_warn_ns = (uint64_t)(c->warning_apply_ns > 0 ? c->warning_apply_ns : 0);
    opt->request_warn_ns = (uint64_t)(c->warning_request_ns > 0 ? c->warning_request_ns : 0);
    opt->method_seconds = c->metrics == CONF_METRICS_EXTENSIVE;
    opt->bcrypt_cost = (unsigned)c->bcrypt_cost;
    opt->member_list = (enum api_member_list)c->auth_member_list;
    opt->election_ms = (uint32_t)c->election_timeout_ms;
    opt->peers_tls_only = conf_peers_need_certificates(c);
    opt->has_invitations = *c->pki;
    opt->strict_reconfig = c->strict_reconfig_check;
    opt->max_learners = (uint64_t)(c->max_learners > 0 ? c->max_learners : 0);
}

void member_options_from_conf(const struct conf *c, struct member_options *out)
{
    out->trim_step = c->snapshot_count;
    out->trailing = c->snapshot_catchup_entries;
    out->keeps_trailing = c->catchup_entries_given;
    out->entry_bytes_max = c->max_request_bytes;
    out->quota_bytes = c->quota_backend_bytes;
    out->verify = c->initial_corrupt_check;
    out->token_ttl_ns = durations_token_ttl_ns(c);
    out->etcd_flags = (struct etcd_flags){(unsigned)c->bcrypt_cost, durations_lease_ttl_min(c),
                                          (uint64_t)(c->max_learners > 0 ? c->max_learners : 0)};
    out->election_ms = (uint32_t)c->election_timeout_ms;
    out->heartbeat_ms = (uint32_t)c->heartbeat_interval_ms;
    out->leader_priority = (int32_t)c->leader_priority;
    out->initial_auth = c->initial_auth;
    out->no_pre_vote = !c->pre_vote;
    out->patient = !c->initial_election_tick_advance;
    out->compare_ns = durations_positive(c->corrupt_check_ns);
    out->scrub_ns = durations_positive(c->scrub_ns);
    out->compare_compactions_ns =
        c->compact_hash_check ? durations_positive(c->compact_hash_check_ns) : 0;
    out->compact_by_revision = c->auto_compaction_mode == CONF_COMPACT_REVISION;
    out->compact_retention = c->auto_compaction;
    out->name = c->name;
    out->client_url_count = c->advertise_client_urls.n;
}
