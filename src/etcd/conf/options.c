#include "etcd/conf/options.h"

#include "core/text/host_pattern.h"

struct logger_options conf_options_log(const struct conf *conf)
{
    const struct conf_rotation *r = &conf->log_rotation;
    return (struct logger_options){
        .level = conf->log_level,
        .json = conf->log_format == CONF_LOG_JSON,
        .as_etcd = conf->as_etcd,
        .outputs = conf->log_outputs.v,
        .output_n = conf->log_outputs.n,
        .rotates = conf->enable_log_rotation,
        .rotate_bytes = r->bytes_max,
        .keep = {NULL, r->days_max, r->backups_max, r->local_time, r->compress}};
}

struct listeners_options conf_options_listeners(const struct conf *conf, struct tls_config *clients,
                                                struct tls_config *peers)
{
    return (struct listeners_options){
        .roles = {[LISTENERS_PEER] = {&conf->listen_peer_urls, "--listen-peer-urls", peers},
                  [LISTENERS_METRICS] = {&conf->listen_metrics_urls, "--listen-metrics-urls",
                                         clients},
                  [LISTENERS_CLIENT_HTTP] = {&conf->listen_client_http_urls,
                                             "--listen-client-http-urls", clients},
                  [LISTENERS_CLIENT] = {&conf->listen_client_urls, "--listen-client-urls",
                                        clients}},
        .reuse_port = conf->socket_reuse_port};
}

static bool has_tls(const struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        if (conf_url_is_tls(&urls->v[i]))
            return true;
    return false;
}

_Static_assert((int)TLS_USER_DNS == (int)CONF_USER_DNS, "the flag's choices are tls's, in order");

static struct tls_config_options listener_tls(const struct conf *conf, const struct conf_tls *tls,
                                              const char *kind, const struct conf_urls *urls,
                                              bool strict)
{
    struct tls_config_options opt = {.enabled = has_tls(urls),
                                     .tls = conf_options_trust(conf, tls),
                                     .auto_tls = {conf->data_dir, kind, urls,
                                                  conf->self_signed_years,
                                                  *conf->pki ? conf->pki : NULL},
                                     .follows_crls = tls->implied_crl,
                                     .strict = strict,
                                     .reviewed = true};
    opt.tls.cert = tls->cert;
    opt.tls.key = tls->key;
    opt.tls.clients.ask = tls->ask;
    opt.tls.clients.user = (enum tls_user)conf->client_cert_user;
    opt.tls.ciphers = (const char *const *)conf->cipher_suites.v;
    opt.tls.cipher_count = conf->cipher_suites.n;
    return opt;
}

struct tls_config_options conf_options_client_tls(const struct conf *conf, bool strict)
{
    struct tls_config_options opt =
        listener_tls(conf, &conf->client_tls, "client", &conf->listen_client_urls, strict);
    opt.enabled |= has_tls(&conf->listen_client_http_urls) || has_tls(&conf->listen_metrics_urls);
    opt.advertised_urls = &conf->advertise_client_urls;
    opt.listen_urls[0] = &conf->listen_client_urls;
    opt.listen_urls[1] = &conf->listen_client_http_urls;
    return opt;
}

struct tls_config_options conf_options_peer_tls(const struct conf *conf, bool strict)
{
    struct tls_config_options opt =
        listener_tls(conf, &conf->peer_tls, "peer", &conf->listen_peer_urls, strict);
    opt.peers = true;
    opt.any_address = conf->peer_tls.any_address;
    opt.behind_sshd = host_pattern_in_url(conf->ssh_url);
    opt.advertised_urls = &conf->initial_advertise_peer_urls; /* members dial only these URLs */
    return opt;
}

struct tls_options conf_options_trust(const struct conf *conf, const struct conf_tls *tls)
{
    return (struct tls_options){.cacert = tls->ca,
                                .clients = {.crl = tls->crl,
                                            .names = (const char *const *)tls->names.v,
                                            .name_count = tls->names.n,
                                            .hosts = (const char *const *)tls->hostnames.v,
                                            .host_count = tls->hostnames.n},
                                .min = conf_options_tls_version(conf->tls_min_version),
                                .max = conf_options_tls_version(conf->tls_max_version)};
}

enum tls_version conf_options_tls_version(const char *text)
{
    return *text == '\0'                 ? TLS_VERSION_ANY
           : strcmp(text, "TLS1.3") == 0 ? TLS_VERSION_13
                                         : TLS_VERSION_12;
}
