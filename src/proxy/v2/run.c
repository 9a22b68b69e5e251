#include "proxy/v2/run.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/notify.h"
#include "core/os/process.h"
#include "daemon/life/signals.h"
#include "etcd/client/discover.h"
#include "etcd/discovery/discovery.h"
#include "proxy/v2/proxy.h"
#include "server/run/announce.h"
#include "server/run/peer_transport.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PROXY_BUDGET (512ull << 20) /* bytes that may wait in connections and bodies */

struct front {
    struct conf conf; /* a shallow copy, as a proxy reads it */
    struct logger logger;
    struct io_loop *loop;
    struct env *env;
    char *dir;
    char *file;
    struct lineup_urls first; /* peer URLs */
    char *origin;             /* of these */
    struct buf stored;        /* what the file has */
    bool save_failed;
    struct secure clients;
    struct secure peers; /* no listener: it checks the files, and tells of their end */
    struct tls *to_endpoints;
    struct tls *to_peers; /* NULL: the same */
    bool shows_certificate;
    struct listeners listeners;
    struct http_budget budget;
    struct http_conns conns;
    struct signals signals;
    struct proxy *proxy;
};

/* ---- The data directory ---- */

static bool has(const struct conf *conf, const char *name)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", conf->data_dir, name);
    return access(path, F_OK) == 0;
}

enum rc proxy_look_at_dir(const struct conf *conf, enum proxy_dir *out, struct err *err)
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

static void add_peers(struct front *f, const struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        (void)lineup_urls_add(&f->first, slice_str(urls->v[i].text));
}

static enum rc peers_of_flags(struct front *f, struct err *err)
{
    const struct conf *c = &f->conf;
    AUTO(conf_urls_fini) struct conf_urls found = {0};
    enum rc rc = RC_OK;
    f->origin = mem_strdup(conf_discovers(c) ? "discovery" : "--initial-cluster");
    if (conf_discovers(c))
        rc = discovery_find(c, f->env->log, &found, err);
    else if (c->cluster_err.rc != RC_OK)
        rc = err_set(err, c->cluster_err.rc, "%s", c->cluster_err.text);
    else
        for (size_t i = 0; i < c->member_count; i++)
            add_peers(f, &c->members[i].peer_urls);
    add_peers(f, &found);
    if (rc == RC_OK && f->first.n == 0)
        return err_set(err, RC_INVALID, "no peer URL found in %s", f->origin);
    return rc;
}

static enum rc find_peers(struct front *f, struct err *err)
{
    struct err why = {0};
    enum rc rc = atomic_file_read(f->file, &f->stored, &why);
    if (rc == RC_NOT_FOUND)
        return peers_of_flags(f, err);
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    if (lineup_read_file(buf_slice(&f->stored), &f->first, &why) != RC_OK)
        return err_set(
            err, RC_CORRUPT,
            "%s is not a valid list of peer URLs ({\"PeerURLs\":[\"http://…\"]}): %s. Remove the "
            "file: the proxy then uses its flags to find the members and writes the file again",
            f->file, why.text);
    f->origin = mem_printf("%s, which overrides the flags until it is removed", f->file);
    return RC_OK;
}

/* On the loop: it is a few bytes, and only when the members change. */
static bool save(void *arg, const struct lineup_urls *peers)
{
    struct front *f = arg;
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    lineup_write_file(peers, &text);
    if (slice_eq(buf_slice(&text), buf_slice(&f->stored)))
        return true;
    bool done = atomic_file_write(f->file, buf_slice(&text), ATOMIC_FILE_SECRET, &why) == RC_OK;
    if (!done && !f->save_failed)
        log_warn(
            f->env->log, "proxy failed to write cluster file", "why", STR(why.text), "effect",
            STR("the proxy keeps running; after a restart it would use the previous member list"));
    f->save_failed = !done;
    buf_clear(&f->stored);
    if (done)
        buf_append_slice(&f->stored, buf_slice(&text));
    return done;
}

/* ---- TLS ---- */

static bool given(const char *text)
{
    return text && *text;
}

static bool has_pair(const struct conf_tls *c)
{
    return given(c->client_cert) || given(c->cert);
}

/* The answer from a peer URL decides where clients' requests and passwords go, so a proxy that can
 * verify its peers asks only those. An http URL in --initial-cluster is the operator's choice. */
static bool refuses_http_peers(const struct conf *c)
{
    for (size_t i = 0; !conf_discovers(c) && i < c->member_count; i++)
        for (size_t k = 0; k < c->members[i].peer_urls.n; k++)
            if (c->members[i].peer_urls.v[k].scheme == CONF_HTTP)
                return false;
    return has_pair(&c->peer_tls) && given(c->peer_tls.ca);
}

static enum rc drop_http_peers(struct front *f, struct err *err)
{
    AUTO(mem_free_at) char *urls = lineup_urls_text(&f->first, "");
    lineup_urls_drop_http(&f->first);
    if (f->first.n > 0)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "a proxy with a peer certificate and --peer-trusted-ca-file needs https peer "
                   "URLs, but found only %s, from %s. Give the members https peer URLs, or list "
                   "the http URLs in --initial-cluster and do not use discovery",
                   urls, f->origin);
}

struct outgoing {
    const struct conf_tls *own;   /* whose pair is shown */
    const struct conf_tls *trust; /* whose CA */
    const char *domain;           /* of the SRV records that named the servers; NULL: none */
};

/* Where certificates are made by their owners and no CA is named, any is taken, as in etcd. */
static bool is_unverified(const struct conf_tls *trust)
{
    return trust->automatic && !*trust->ca;
}

static enum rc open_outgoing(struct front *f, struct outgoing way, struct tls **out,
                             struct err *err)
{
    const struct conf *conf = &f->conf;
    const struct conf_tls *own = way.own;
    const struct conf_tls *trust = way.trust;
    const char *certs = given(own->client_cert) ? own->client_cert : own->cert;
    const char *keys = given(own->client_cert) ? own->client_key : own->key;
    AUTO(mem_free_at) char *cert = tls_next_file(&certs);
    AUTO(mem_free_at) char *key = tls_next_file(&keys);
    /* --client-cert-allowed-hostname names the proxy's clients, not the members. */
    const struct tls_clients rules =
        trust == &conf->peer_tls ? secure_rules(trust) : (struct tls_clients){.crl = trust->crl};
    *out = tls_new(&(struct tls_options){.cacert = trust->ca,
                                         .cert = cert,
                                         .key = key,
                                         .skip_verify = is_unverified(trust),
                                         .clients = rules,
                                         .domain = way.domain,
                                         .min = secure_version(conf->tls_min_version),
                                         .max = secure_version(conf->tls_max_version)},
                   err);
    if (!*out)
        return err->rc;
    tls_config_watch(&f->peers, *out);
    return RC_OK;
}

/* At client URLs etcd shows --cert-file; without one it does as at peer URLs. */
static enum rc open_tls(struct front *f, bool strict, struct err *err)
{
    const struct conf_tls *client = &f->conf.client_tls;
    const struct conf_tls *peer = &f->conf.peer_tls;
    const struct conf_tls *own = has_pair(client) ? client : peer;
    const struct conf_tls *trust = *client->ca || client->automatic ? client : own;
    const char *domain = client_required_domain(f->conf.discovery.domain, peer->ca,
                                                f->conf.discovery.require_domain);
    if (*f->conf.pki)
        return err_set(err, RC_UNSUPPORTED,
                       "a proxy cannot use --pki: issue certificates with `moat pki issue`, and "
                       "set --cert-file and --peer-cert-file");
    f->shows_certificate = has_pair(own);
    tls_guard_keys();
    enum rc rc = tls_config_open(&f->clients, f->loop, &f->conf, false, strict, err);
    f->clients.proxy = true;
    if (rc == RC_OK)
        rc = tls_config_open(&f->peers, f->loop, &f->conf, true, strict, err);
    if (rc == RC_OK)
        rc = open_outgoing(f, (struct outgoing){own, trust}, &f->to_endpoints, err);
    if (rc == RC_OK && (own != peer || trust != peer || *domain))
        rc = open_outgoing(f, (struct outgoing){peer, peer, domain}, &f->to_peers, err);
    if (rc == RC_OK && (is_unverified(trust) || is_unverified(peer)))
        log_warn(
            f->env->log, "proxy.unverified", "why",
            STR("with --auto-tls or --peer-auto-tls and no CA, the proxy does not verify member "
                "certificates: anyone can impersonate a member and read client requests"),
            "help",
            STR("set --cert-file, --trusted-ca-file, --peer-cert-file and --peer-trusted-ca-file "
                "on the proxy"));
    return rc;
}

static void on_hangup(void *arg)
{
    struct front *f = arg;
    tls_config_reload(&f->clients);
    tls_config_reload(&f->peers);
}

/* ---- Clients ---- */

static struct layer *serve(struct front *f, struct http_handler *handler,
                           const struct http_peer *peer)
{
    return http_conn_new(&(struct http_options){.env = f->env,
                                                .handler = handler,
                                                .limits.streams = f->conf.max_concurrent_streams,
                                                .budget = &f->budget,
                                                .conns = &f->conns,
                                                .peer = *peer});
}

static struct layer *on_client(void *arg, const struct http_peer *peer)
{
    struct front *f = arg;
    return serve(f, proxy_handler(f->proxy), peer);
}

static struct layer *on_metrics(void *arg, const struct http_peer *peer)
{
    struct front *f = arg;
    return serve(f, proxy_metrics_handler(f->proxy), peer);
}

static void write_metrics(void *arg, struct buf *out)
{
    const struct front *f = arg;
    tls_config_metrics(&f->clients, &f->peers, out);
    io_process_metrics(out);
}

/* ---- Start and stop ---- */

static uint32_t ms_of(uint64_t ms)
{
    return ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
}

static void make_proxy(struct front *f)
{
    const struct conf *c = &f->conf;
    struct proxy_options opt = {.endpoints = {f->loop, f->to_endpoints, ms_of(c->proxy.dial_ms),
                                              ms_of(c->proxy.write_ms), ms_of(c->proxy.read_ms)},
                                .first = &f->first,
                                .origin = f->origin,
                                .hold_ms = ms_of(c->proxy.failure_wait_ms),
                                .refresh_ms = ms_of(c->proxy.refresh_ms),
                                .readonly = c->proxy.mode == CONF_PROXY_READONLY,
                                .no_http_peers = refuses_http_peers(c),
                                .shows_certificate = f->shows_certificate,
                                .access = {.cors = true,
                                           .origins = (const char *const *)c->cors.v,
                                           .origin_count = c->cors.n,
                                           .hosts = (const char *const *)c->host_whitelist.v,
                                           .host_count = c->host_whitelist.n},
                                .budget = &f->budget,
                                .arg = f,
                                .save = save,
                                .more_metrics = write_metrics};
    AUTO(mem_free_at) char *urls = lineup_urls_text(&f->first, "");
    log_info(f->env->log, "proxy using peer URLS", "peer-urls", STR(urls), "from", STR(f->origin));
    opt.peers = opt.endpoints;
    if (f->to_peers)
        opt.peers.tls = f->to_peers;
    f->proxy = proxy_new(&opt);
}

static enum rc take_addresses(struct front *f, struct err *err)
{
    struct conf places = f->conf;
    places.listen_peer_urls.n = 0;
    return listeners_open(&f->listeners,
                          &(struct listeners_options){.loop = f->loop,
                                                      .conf = &places,
                                                      .clients = &f->clients,
                                                      .serve = {[LISTENERS_METRICS] = on_metrics,
                                                                [LISTENERS_CLIENT_HTTP] = on_client,
                                                                [LISTENERS_CLIENT] = on_client},
                                                      .arg = f},
                          err);
}

static bool has_looked(void *arg)
{
    const struct front *f = arg;
    return proxy_has_looked(f->proxy);
}

static enum rc start(struct front *f, bool strict, struct err *err)
{
    enum rc rc = open_tls(f, strict, err);
    if (rc == RC_OK)
        rc = others_route(f->loop, &f->conf, err);
    if (rc == RC_OK)
        rc = find_peers(f, err);
    if (rc == RC_OK && refuses_http_peers(&f->conf))
        rc = drop_http_peers(f, err);
    if (rc == RC_OK) /* before the directory is made: a failed first start leaves nothing behind */
        rc = take_addresses(f, err);
    if (rc == RC_OK)
        rc = atomic_file_make_dir(f->dir, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&f->clients, err);
    if (rc == RC_OK)
        rc = signals_begin(&f->signals, f->loop, err);
    if (rc != RC_OK)
        return rc;
    make_proxy(f);
    io_loop_run_until(f->loop, PROXY_FIRST_LOOK_MS, has_looked, f);
    return listeners_begin(&f->listeners, err);
}

static void announce(const struct front *f, const char *program)
{
    char url[LISTENERS_URL_MAX];
    if (program)
        printf("moat %s, a proxy for etcd's v2 API\n  data     %s\n", MOAT_VERSION, f->dir);
    for (size_t i = 0; i < f->listeners.n; i++) {
        if (f->listeners.v[i].role == LISTENERS_METRICS)
            continue;
        listeners_url(&f->listeners.v[i], false, url);
        log_info(f->env->log, "v2 proxy started listening on client requests", "host", STR(url));
        if (program)
            printf("  clients  %s\n", url);
    }
    fflush(stdout);
    announce_state(IO_NOTIFY_READY, f->env->log);
}

static bool has_no_clients(void *arg)
{
    const struct front *f = arg;
    return !f->conns.open.next || list_empty(&f->conns.open);
}

/* What is under way has a moment to end; waits are cut off then. */
static void finish(struct front *f)
{
    listeners_close(&f->listeners);
    http_conns_shutdown(&f->conns);
    if (!has_no_clients(f))
        io_loop_run_until(f->loop, IO_GOODBYE_MS, has_no_clients, f);
    proxy_stop(f->proxy);
    io_loop_close_conns(f->loop);
    proxy_free(f->proxy);
    tls_config_close(&f->clients);
    tls_config_close(&f->peers);
    tls_free(f->to_endpoints);
    tls_free(f->to_peers);
    lineup_urls_fini(&f->first);
    buf_fini(&f->stored);
    free(f->origin);
}

static enum rc run(struct front *f, const char *program, struct err *err)
{
    f->env = io_loop_env(f->loop);
    logger_workers(&f->logger, f->env->workers);
    announce_notes(&f->conf, f->env->log);
    log_info(f->env->log, "v2 API proxy starting", "what",
             STR("proxy: this proxy supports v2 API only!"));
    enum rc rc = start(f, program && !f->conf.allow_loose_keys, err);
    if (rc == RC_OK && !f->signals.ended) {
        announce(f, program);
        io_loop_run(f->loop);
        announce_state(IO_NOTIFY_STOPPING, f->env->log);
    }
    rc = rc == RC_CANCELED ? RC_OK : rc; /* by a signal, during discovery */
    logger_workers(&f->logger, NULL);
    finish(f);
    if (rc == RC_OK)
        log_info(f->env->log, "proxy.stopped");
    return rc;
}

enum rc proxy_run(const struct conf *conf, const char *program, struct err *err)
{
    AUTO(mem_free_at) char *dir = mem_printf("%s/proxy", conf->data_dir);
    AUTO(mem_free_at) char *file = mem_printf("%s/cluster", dir);
    struct front f = {.conf = *conf, .dir = dir, .file = file, .budget.max = PROXY_BUDGET};
    struct conf_url secured = {.scheme = CONF_HTTPS};
    /* Nobody listens there: this says to tls_config_open whether the files for peers are in use. */
    f.conf.listen_peer_urls = (struct conf_urls){&secured, *conf->peer_tls.cert ? 1 : 0};
    enum rc rc = logger_open(&f.logger, conf, err);
    if (rc != RC_OK)
        return rc;
    signals_prepare(&f.signals, &f.logger, conf);
    f.signals.on_hangup = on_hangup;
    f.signals.arg = &f;
    io_raise_fd_limit();
    if (conf->memory_mlock)
        rc = io_lock_memory(err);
    if (rc == RC_OK)
        rc = io_loop_new(&(struct io_loop_options){.log = &f.logger.log}, &f.loop, err);
    if (rc == RC_OK) {
        rc = run(&f, program, err);
        io_loop_free(f.loop);
    }
    logger_fini(&f.logger);
    return rc;
}
