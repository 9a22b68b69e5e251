#include "etcd/conf/security.h"

#include "etcd/conf/source.h"

#include <string.h>

/* The TLS settings of either the client URLs or the peer URLs. */
struct kind {
    const struct conf_tls *tls;
    const char *cert; /* name of the flag that sets the certificate file */
};

static bool is_empty(const struct conf_tls *tls)
{
    return *tls->cert == '\0' && *tls->key == '\0';
}

/* Return true if no certificate is configured and none will be generated. */
static bool is_bare(const struct conf_tls *tls)
{
    return is_empty(tls) && !tls->automatic;
}

enum rc conf_check_auto_tls(const struct conf_tls *tls, const char *kind, uint64_t years,
                            struct conf_notes *notes, struct err *err)
{
    if (tls->automatic && !is_empty(tls))
        conf_note(notes, LOG_WARN, "ignoring %s auto TLS since certs given", kind);
    else if (tls->automatic && years == 0)
        return err_set(err, RC_INVALID,
                       "selfSignedCertValidity is invalid,it should be greater than 0 "
                       "(--self-signed-cert-validity, in years)");
    return RC_OK;
}

static bool is_version(const char *text)
{
    return *text == '\0' || strcmp(text, "TLS1.2") == 0 || strcmp(text, "TLS1.3") == 0;
}

enum rc conf_check_tls_versions(const char *min, const char *max, size_t suite_count,
                                struct err *err)
{
    const char *wrong = !is_version(min) ? min : !is_version(max) ? max : NULL;
    if (wrong)
        return err_set(err, RC_INVALID,
                       "unexpected TLS version \"%s\" (must be one of: TLS1.2, TLS1.3)", wrong);
    if (*max && strcmp(min, max) > 0)
        return err_set(err, RC_INVALID, "min version (%s) is greater than max version (%s)", min,
                       max);
    if (strcmp(min, "TLS1.3") == 0 && suite_count > 0)
        return err_set(err, RC_INVALID,
                       "cipher suites cannot be configured when only TLS1.3 is enabled");
    return RC_OK;
}

static enum rc check_pair(const struct kind *kind, struct err *err)
{
    const struct conf_tls *tls = kind->tls;
    if ((*tls->cert && *tls->key) || (is_empty(tls) && tls->automatic))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "KeyFile and CertFile must both be present[key: %s, cert: %s]: set --%s and the "
                   "matching key file",
                   tls->key, tls->cert, kind->cert);
}

static enum rc check_allowed(const struct kind *kind, struct err *err)
{
    const struct conf_tls *tls = kind->tls;
    if (tls->names.n == 0 || tls->hostnames.n == 0)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "AllowedCN and AllowedHostname are mutually exclusive (cn=\"%s\", "
                   "hostname=\"%s\")",
                   tls->names.v[0], tls->hostnames.v[0]);
}

static enum rc check_tls_url(const struct kind *kind, const struct conf_url *url, struct err *err)
{
    if (is_bare(kind->tls))
        return err_set(err, RC_INVALID,
                       "cannot listen on TLS for %s: KeyFile and CertFile are not presented (--%s)",
                       url->text, kind->cert);
    enum rc rc = check_pair(kind, err);
    return rc == RC_OK ? check_allowed(kind, err) : rc;
}

enum rc conf_check_client_url(const struct conf_tls *tls, const struct conf_url *url, bool metrics,
                              struct err *err)
{
    if (!conf_url_is_tls(url))
        return RC_OK;
    if (is_bare(tls) && !metrics)
        return err_set(err, RC_INVALID,
                       "TLS key/cert (--cert-file, --key-file) must be provided for client url "
                       "%s with HTTPS scheme",
                       url->text);
    if (is_bare(tls))
        return err_set(err, RC_INVALID,
                       "client TLS key/cert (--cert-file, --key-file) must be provided for "
                       "metrics secure url %s",
                       url->text);
    return check_tls_url(&(struct kind){tls, "cert-file"}, url, err);
}

static enum rc check_kind(const struct conf *conf, const struct kind *kind,
                          const struct conf_urls *urls, struct err *err)
{
    bool metrics = urls == &conf->listen_metrics_urls;
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < urls->n; i++) {
        const struct conf_url *url = &urls->v[i];
        if (metrics || (conf_url_is_tls(url) && urls == &conf->listen_client_urls))
            rc = conf_check_client_url(kind->tls, url, metrics, err);
        else if (conf_url_is_tls(url))
            rc = check_tls_url(kind, url, err);
    }
    return rc;
}

/* --peer-identity=tofu and --peer-identity=san identify a peer by its certificate. If either is set
 * explicitly, check that every peer listener requires certificates. */
static enum rc check_identity(const struct conf *conf, struct err *err)
{
    const struct conf_tls *tls = &conf->peer_tls;
    bool bound = conf->peer_identity == CONF_PEER_TOFU || conf->peer_identity == CONF_PEER_SAN;
    for (size_t i = 0; bound && i < conf->listen_peer_urls.n; i++) {
        const struct conf_url *url = &conf->listen_peer_urls.v[i];
        if (!conf_url_is_tls(url) || !(tls->ask || *tls->ca))
            return err_set(
                err, RC_INVALID,
                "--peer-identity needs peer certificates, but %s does not require them: use %s",
                url->text, conf_url_is_tls(url) ? "--peer-trusted-ca-file" : "an https URL");
    }
    return RC_OK;
}

static enum rc check_initial_auth(const struct conf *conf, struct err *err)
{
    const struct conf_tls *tls = &conf->client_tls;
    bool https = false;
    bool allowed = tls->names.n == 0;
    for (size_t i = 0; i < tls->names.n; i++)
        allowed = allowed || strcmp(tls->names.v[i], "root") == 0;
    for (size_t i = 0; i < conf->listen_client_urls.n; i++)
        https = https || conf_url_is_tls(&conf->listen_client_urls.v[i]);
    if (!conf->initial_auth || (https && allowed && tls->ask && *tls->ca))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "with --initial-auth, only a certificate named root can log in: set "
                   "--client-cert-auth, --trusted-ca-file and an https URL in "
                   "--listen-client-urls, and include root in any --client-cert-allowed-cn");
}

enum rc conf_check_security(const struct conf *conf, struct conf_notes *notes, struct err *err)
{
    const struct kind client = {&conf->client_tls, "cert-file"};
    const struct kind peer = {&conf->peer_tls, "peer-cert-file"};
    enum rc rc = conf_check_tls_versions(conf->tls_min_version, conf->tls_max_version,
                                         conf->cipher_suites.n, err);
    if (rc == RC_OK)
        rc = conf_check_auto_tls(client.tls, "client", conf->self_signed_years, notes, err);
    if (rc == RC_OK)
        rc = conf_check_auto_tls(peer.tls, "peer", conf->self_signed_years, notes, err);
    if (rc == RC_OK && conf->proxy.mode == CONF_PROXY_OFF) /* a proxy has no peer listeners */
        rc = check_kind(conf, &peer, &conf->listen_peer_urls, err);
    if (rc == RC_OK)
        rc = check_identity(conf, err);
    if (rc == RC_OK)
        rc = check_kind(conf, &client, &conf->listen_client_urls, err);
    if (rc == RC_OK)
        rc = check_kind(conf, &client, &conf->listen_client_http_urls, err);
    if (rc == RC_OK)
        rc = check_kind(conf, &client, &conf->listen_metrics_urls, err);
    return rc == RC_OK ? check_initial_auth(conf, err) : rc;
}
