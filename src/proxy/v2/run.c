#include "proxy/v2/run.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/process.h"
#include "daemon/life/daemon.h"
#include "etcd/client/discover.h"
#include "etcd/conf/options.h"
#include "etcd/conf/source.h"
#include "etcd/discovery/discovery.h"
#include "etcd/discovery/peer_route.h"
#include "etcd/review/review.h"
#include "proxy/v2/proxy.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PROXY_BUDGET (512ull << 20) /* memory limit for buffered connection data and bodies */

struct proxy_daemon {
    struct daemon daemon;
    const struct conf *conf;
    /* the program's name for the startup summary; NULL if it was invoked as "etcd" */
    const char *program;
    char *dir;
    char *file;
    struct url_set first; /* the initial peer URLs */
    char *origin;         /* where the initial peer URLs came from, for messages */
    struct buf stored;    /* the current contents of `file` */
    bool save_failed;
    struct tls_config clients;
    /* The peer TLS settings. No listener uses them; they only serve to check the certificate files
     * and to report their expiry. */
    struct tls_config peers;
    struct tls *to_endpoints;
    struct tls *to_peers; /* NULL if to_endpoints is also used for peer URLs */
    bool shows_certificate;
    struct listeners listeners;
    struct http_budget budget;
    struct http_conns conns;
    struct proxy *proxy;
};

/* ---- The data directory ---- */

static bool has(const struct conf *conf, const char *name)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", conf->data_dir, name);
    return access(path, F_OK) == 0;
}

enum rc proxy_inspect_dir(const struct conf *conf, enum proxy_dir *out, struct err *err)
{
    bool member = has(conf, "moat") || has(conf, "member");
    bool proxy = has(conf, "proxy");
    if (member && proxy)
        return err_set(err, RC_INVALID,
                       "invalid datadir. Both member and proxy directories exist. To start the "
                       "member, remove %s/proxy; use a separate --data-dir for the proxy",
                       conf->data_dir);
    *out = member ? PROXY_DIR_MEMBER : proxy ? PROXY_DIR_PROXY : PROXY_DIR_NEW;
    return RC_OK;
}

static void add_peers(struct proxy_daemon *d, const struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        (void)url_set_add(&d->first, slice_str(urls->v[i].text));
}

static enum rc peers_of_flags(struct proxy_daemon *d, struct err *err)
{
    const struct conf *c = d->conf;
    AUTO(conf_urls_fini) struct conf_urls found = {0};
    enum rc rc = RC_OK;
    d->origin = mem_strdup(conf_discovers(c) ? "discovery" : "--initial-cluster");
    if (conf_discovers(c))
        rc = discovery_find(c, d->daemon.env->log, &found, err);
    else if (c->cluster_err.rc != RC_OK)
        rc = err_set(err, c->cluster_err.rc, "%s", c->cluster_err.text);
    else
        for (size_t i = 0; i < c->member_count; i++)
            add_peers(d, &c->members[i].peer_urls);
    add_peers(d, &found);
    if (rc == RC_OK && d->first.n == 0)
        return err_set(err, RC_INVALID, "no peer URL found in %s", d->origin);
    return rc;
}

static enum rc find_peers(struct proxy_daemon *d, struct err *err)
{
    struct err why = {0};
    enum rc rc = atomic_file_read(d->file, &d->stored, &why);
    if (rc == RC_NOT_FOUND)
        return peers_of_flags(d, err);
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    if (member_urls_read_file(buf_slice(&d->stored), &d->first, &why) != RC_OK)
        return err_set(
            err, RC_CORRUPT,
            "%s is not a valid list of peer URLs ({\"PeerURLs\":[\"http://…\"]}): %s. Remove the "
            "file: the proxy then uses its flags to find the members and writes the file again",
            d->file, why.text);
    d->origin = mem_printf("%s, which overrides the flags until it is removed", d->file);
    return RC_OK;
}

/* Write the peer URLs to the cluster file. This blocks the event loop, which is acceptable because
 * the file is tiny and changes only when the membership does. */
static bool save(void *arg, const struct url_set *peers)
{
    struct proxy_daemon *d = arg;
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    member_urls_write_file(peers, &text);
    if (slice_eq(buf_slice(&text), buf_slice(&d->stored)))
        return true;
    bool done = atomic_file_write(d->file, buf_slice(&text), ATOMIC_FILE_SECRET, &why) == RC_OK;
    if (!done && !d->save_failed)
        log_warn(d->daemon.env->log, "proxy failed to write cluster file", "why", STR(why.text),
                 "effect",
                 STR("the proxy keeps running, but the new member list was not saved: after a "
                     "restart, the proxy would use the previous list"));
    d->save_failed = !done;
    buf_clear(&d->stored);
    if (done)
        buf_append_slice(&d->stored, buf_slice(&text));
    return done;
}

/* ---- TLS ---- */

static bool has_pair(const struct conf_tls *c)
{
    return text_is_set(c->client_cert) || text_is_set(c->cert);
}

/* Return true if the proxy must use only https peer URLs. The proxy gets the member list from a
 * peer URL, and sends clients' requests and passwords to the listed members. A proxy that is able
 * to verify peers therefore refuses http, unless the operator has listed an http URL in
 * --initial-cluster. */
static bool refuses_http_peers(const struct conf *c)
{
    for (size_t i = 0; !conf_discovers(c) && i < c->member_count; i++)
        for (size_t k = 0; k < c->members[i].peer_urls.n; k++)
            if (c->members[i].peer_urls.v[k].scheme == CONF_HTTP)
                return false;
    return has_pair(&c->peer_tls) && text_is_set(c->peer_tls.ca);
}

static enum rc drop_http_peers(struct proxy_daemon *d, struct err *err)
{
    AUTO(mem_free_at) char *urls = url_set_text(&d->first, "");
    url_set_drop_http(&d->first);
    if (d->first.n > 0)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "a proxy with a peer certificate and --peer-trusted-ca-file needs https peer "
                   "URLs, but found only %s, from %s. Give the members https peer URLs, or list "
                   "the http URLs in --initial-cluster and do not use discovery",
                   urls, d->origin);
}

struct outgoing {
    const struct conf_tls *own;   /* supplies the certificate and key that the proxy presents */
    const struct conf_tls *trust; /* supplies the CA that verifies the servers */
    const char *domain;           /* the domain of the servers' SRV records, or NULL */
};

/* With automatically generated certificates and no CA file, any server certificate is accepted, as
 * in etcd. */
static bool is_unverified(const struct conf_tls *trust)
{
    return trust->automatic && !*trust->ca;
}

static enum rc open_outgoing(struct proxy_daemon *d, struct outgoing way, struct tls **out,
                             struct err *err)
{
    const struct conf *conf = d->conf;
    const struct conf_tls *own = way.own;
    const struct conf_tls *trust = way.trust;
    const char *certs = text_is_set(own->client_cert) ? own->client_cert : own->cert;
    const char *keys = text_is_set(own->client_cert) ? own->client_key : own->key;
    AUTO(mem_free_at) char *cert = tls_next_file(&certs);
    AUTO(mem_free_at) char *key = tls_next_file(&keys);
    /* Do not apply --client-cert-allowed-hostname to the members that the proxy connects to. That
     * flag restricts only the proxy's own clients. */
    struct tls_options tls = conf_options_trust(conf, trust);
    if (trust != &conf->peer_tls)
        tls.clients = (struct tls_clients){.crl = trust->crl};
    tls.cert = cert;
    tls.key = key;
    tls.skip_verify = is_unverified(trust);
    tls.domain = way.domain;
    *out = tls_new(&tls, err);
    if (!*out)
        return err->rc;
    tls_config_watch(&d->peers, *out);
    return RC_OK;
}

/* Set up TLS. As in etcd, the proxy presents --cert-file when it connects to the members' client
 * URLs. If that flag is not set, it presents its peer certificate to them instead. */
static enum rc open_tls(struct proxy_daemon *d, struct err *err)
{
    bool strict = d->program && !d->conf->allow_loose_keys;
    struct tls_config_options clients = conf_options_client_tls(d->conf, strict);
    struct tls_config_options peers = conf_options_peer_tls(d->conf, strict);
    const struct conf_tls *client = &d->conf->client_tls;
    const struct conf_tls *peer = &d->conf->peer_tls;
    const struct conf_tls *own = has_pair(client) ? client : peer;
    const struct conf_tls *trust = *client->ca || client->automatic ? client : own;
    const char *domain = client_required_domain(d->conf->discovery.domain, peer->ca,
                                                d->conf->discovery.require_domain);
    if (*d->conf->pki)
        return err_set(err, RC_UNSUPPORTED,
                       "a proxy cannot use --pki: issue certificates with `moat pki issue`, and "
                       "set --cert-file and --peer-cert-file");
    d->shows_certificate = has_pair(own);
    clients.proxy = true;
    /* A proxy has no peer listener, so load the peer TLS settings only if a certificate is set. */
    peers.enabled = text_is_set(peer->cert);
    enum rc rc = tls_config_open(&d->clients, d->daemon.loop, &clients, err);
    if (rc == RC_OK)
        rc = tls_config_open(&d->peers, d->daemon.loop, &peers, err);
    if (rc == RC_OK)
        review_log_own(d->conf, d->daemon.env);
    if (rc == RC_OK)
        rc = open_outgoing(d, (struct outgoing){own, trust}, &d->to_endpoints, err);
    if (rc == RC_OK && (own != peer || trust != peer || *domain))
        rc = open_outgoing(d, (struct outgoing){peer, peer, domain}, &d->to_peers, err);
    if (rc == RC_OK && (is_unverified(trust) || is_unverified(peer)))
        log_warn(
            d->daemon.env->log, "proxy.unverified", "why",
            STR("with --auto-tls or --peer-auto-tls and no CA, the proxy does not verify member "
                "certificates: anyone can impersonate a member and read client requests"),
            "help",
            STR("set --cert-file, --trusted-ca-file, --peer-cert-file and --peer-trusted-ca-file "
                "on the proxy"));
    return rc;
}

static void on_hangup(void *arg)
{
    struct proxy_daemon *d = arg;
    tls_config_reload(&d->clients);
    tls_config_reload(&d->peers);
}

/* ---- Clients ---- */

static struct layer *serve(struct proxy_daemon *d, struct http_handler *handler,
                           const struct http_peer *peer)
{
    return http_conn_new(&(struct http_options){.env = d->daemon.env,
                                                .handler = handler,
                                                .limits.streams = d->conf->max_concurrent_streams,
                                                .budget = &d->budget,
                                                .conns = &d->conns,
                                                .peer = *peer});
}

static struct layer *on_client(void *arg, const struct http_peer *peer)
{
    struct proxy_daemon *d = arg;
    return serve(d, proxy_handler(d->proxy), peer);
}

static struct layer *on_metrics(void *arg, const struct http_peer *peer)
{
    struct proxy_daemon *d = arg;
    return serve(d, proxy_metrics_handler(d->proxy), peer);
}

static void write_metrics(void *arg, struct buf *out)
{
    const struct proxy_daemon *d = arg;
    tls_config_metrics(&d->clients, &d->peers, out);
    process_write_metrics(out);
}

/* ---- Start and stop ---- */

static uint32_t ms_of(uint64_t ms)
{
    return ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
}

static void make_proxy(struct proxy_daemon *d)
{
    const struct conf *c = d->conf;
    struct proxy_options opt = {.endpoints = {d->daemon.loop, d->to_endpoints,
                                              ms_of(c->proxy.dial_ms), ms_of(c->proxy.write_ms),
                                              ms_of(c->proxy.read_ms)},
                                .first = &d->first,
                                .origin = d->origin,
                                .hold_ms = ms_of(c->proxy.failure_wait_ms),
                                .refresh_ms = ms_of(c->proxy.refresh_ms),
                                .readonly = c->proxy.mode == CONF_PROXY_READONLY,
                                .no_http_peers = refuses_http_peers(c),
                                .shows_certificate = d->shows_certificate,
                                .access = {.cors = true,
                                           .origins = (const char *const *)c->cors.v,
                                           .origin_count = c->cors.n,
                                           .hosts = (const char *const *)c->host_whitelist.v,
                                           .host_count = c->host_whitelist.n},
                                .budget = &d->budget,
                                .arg = d,
                                .save = save,
                                .more_metrics = write_metrics};
    AUTO(mem_free_at) char *urls = url_set_text(&d->first, "");
    log_info(d->daemon.env->log, "proxy using peer URLS", "peer-urls", STR(urls), "from",
             STR(d->origin));
    opt.peers = opt.endpoints;
    if (d->to_peers)
        opt.peers.tls = d->to_peers;
    d->proxy = proxy_new(&opt);
}

static enum rc take_addresses(struct proxy_daemon *d, struct err *err)
{
    struct listeners_options opt = conf_options_listeners(d->conf, &d->clients, NULL);
    opt.loop = d->daemon.loop;
    opt.arg = d;
    opt.roles[LISTENERS_PEER].urls = NULL;
    opt.roles[LISTENERS_METRICS].serve = on_metrics;
    opt.roles[LISTENERS_CLIENT_HTTP].serve = opt.roles[LISTENERS_CLIENT].serve = on_client;
    return listeners_open(&d->listeners, &opt, err);
}

static bool has_refreshed(void *arg)
{
    const struct proxy_daemon *d = arg;
    return proxy_has_refreshed(d->proxy);
}

static void announce(const struct proxy_daemon *d)
{
    char url[LISTENERS_URL_MAX];
    if (d->program)
        printf("moat %s, a proxy for etcd's v2 API\n  data     %s\n", MOAT_VERSION, d->dir);
    for (size_t i = 0; i < d->listeners.n; i++) {
        if (d->listeners.v[i].role == LISTENERS_METRICS)
            continue;
        listeners_url(&d->listeners.v[i], false, url);
        log_info(d->daemon.env->log, "v2 proxy started listening on client requests", "host",
                 STR(url));
        if (d->program)
            printf("  clients  %s\n", url);
    }
    fflush(stdout);
}

static enum rc start(void *arg, struct err *err)
{
    struct proxy_daemon *d = arg;
    conf_notes_log(&d->conf->notes, d->daemon.env->log);
    log_info(d->daemon.env->log, "v2 API proxy starting", "what",
             STR("proxy: this proxy supports v2 API only!"));
    enum rc rc = open_tls(d, err);
    if (rc == RC_OK)
        rc = peer_route_set(d->daemon.loop, d->conf, err);
    if (rc == RC_OK)
        rc = find_peers(d, err);
    if (rc == RC_OK && refuses_http_peers(d->conf))
        rc = drop_http_peers(d, err);
    /* Bind the listeners before creating the directory, so that a failed first start leaves no
     * files. */
    if (rc == RC_OK)
        rc = take_addresses(d, err);
    if (rc == RC_OK)
        rc = atomic_file_make_dir(d->dir, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&d->clients, err);
    if (rc == RC_OK)
        rc = daemon_catch_signals(&d->daemon, err);
    if (rc != RC_OK)
        return rc;
    make_proxy(d);
    io_loop_run_until(d->daemon.loop, PROXY_FIRST_REFRESH_MS, has_refreshed, d);
    rc = listeners_begin(&d->listeners, err);
    if (rc == RC_OK && !d->daemon.stopping)
        announce(d);
    return rc;
}

static bool has_no_clients(void *arg)
{
    const struct proxy_daemon *d = arg;
    return !d->conns.open.next || list_empty(&d->conns.open);
}

/* Give requests in progress up to IO_DRAIN_MS to finish, then abort the rest, including watches. */
static enum rc stop(void *arg, enum rc rc)
{
    struct proxy_daemon *d = arg;
    listeners_close(&d->listeners);
    http_conns_shutdown(&d->conns);
    if (!has_no_clients(d))
        io_loop_run_until(d->daemon.loop, IO_DRAIN_MS, has_no_clients, d);
    proxy_stop(d->proxy);
    io_loop_close_conns(d->daemon.loop);
    proxy_free(d->proxy);
    tls_config_close(&d->clients);
    tls_config_close(&d->peers);
    tls_destroy(d->to_endpoints);
    tls_destroy(d->to_peers);
    url_set_fini(&d->first);
    buf_fini(&d->stored);
    free(d->origin);
    if (rc == RC_OK)
        log_info(d->daemon.env->log, "proxy.stopped");
    return rc;
}

enum rc proxy_run(const struct conf *conf, const char *program, struct err *err)
{
    AUTO(mem_free_at) char *dir = mem_printf("%s/proxy", conf->data_dir);
    AUTO(mem_free_at) char *file = mem_printf("%s/cluster", dir);
    struct proxy_daemon d = {
        .conf = conf, .program = program, .dir = dir, .file = file, .budget.max = PROXY_BUDGET};
    const struct logger_options log = conf_options_log(conf);
    const struct daemon_options opt = {.log = &log,
                                       .lock_memory = conf->memory_mlock,
                                       .arg = &d,
                                       .start = start,
                                       .stop = stop,
                                       .reload = on_hangup};
    return daemon_run(&d.daemon, &opt, err);
}
