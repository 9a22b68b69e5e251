#include "daemon/listen/tls_config.h"

#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/base/must.h"
#include "daemon/listen/cert_warnings.h"
#include "etcd/client/discover.h"
#include "net/tls/layer.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

/* A connection whose handshake is under way. */
struct arrival {
    struct secure *secure;
    struct slice address;
    bool local;
    listen_serve_fn *serve;
    void *arg;
};

/* ---- Connections ---- */

/* Certificates name users only where all must have one, as in etcd. A proxy passes every verified
 * name on: the members decide what it counts. */
static struct layer *on_ready(void *arg, const struct tls_peer *peer)
{
    struct arrival a = *(struct arrival *)arg;
    struct http_peer who = {
        .address = a.address, .tls = true, .local = a.local, .certificate = peer->certificate};
    if (a.secure->conf->ask || a.secure->proxy)
        who.name = peer->name;
    free(arg);
    struct secure *s = a.secure;
    if (s->conf != &s->all->peer_tls || s->conf->any_address)
        return a.serve(a.arg, &who);
    return peer_san_verify(&(struct peer_san_options){.loop = s->loop,
                                                      .refusals = &s->refusals,
                                                      .peer = peer,
                                                      .who = who,
                                                      .serve = a.serve,
                                                      .arg = a.arg});
}

static void on_fail(void *arg, const struct tls_failure *f)
{
    struct arrival *a = arg;
    tls_errors_add(&a->secure->refusals, a->address, f);
    free(a);
}

struct layer *tls_config_accept(struct secure *s, struct slice address, listen_serve_fn *serve,
                                void *arg)
{
    return tls_config_accept_peer(s, &(struct http_peer){.address = address}, serve, arg);
}

static struct layer *begin_handshake(void *arg)
{
    const struct secure *s = ((struct arrival *)arg)->secure;
    return tls_layer_new(&(struct tls_layer_options){
        .tls = s->tls, .arg = arg, .on_ready = on_ready, .on_fail = on_fail, .env = s->env});
}

struct layer *tls_config_accept_peer(struct secure *s, const struct http_peer *peer,
                                     listen_serve_fn *serve, void *arg)
{
    struct arrival *a = mem_alloc(sizeof(*a));
    *a = (struct arrival){s, peer->address, peer->local, serve, arg};
    return tls_rescan_admit(&s->rescan, begin_handshake, a);
}

/* ---- Files ---- */

/* Say once each that a file ends within 30 days, 7, and one; and that it has ended. What lives
 * shortly is not told of before its last quarter. */
static void tell_end(const struct secure *s, struct tls_config_file *f)
{
    static const unsigned steps[] = {0, 1, 7, 30};
    int64_t left_s = f->end.at_s - (int64_t)(s->env->clock->wall_ns(s->env->clock) / NS_PER_S);
    int64_t days = left_s > 0 ? (left_s + 86399) / 86400 : -left_s / 86400; /* left, or past */
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        if (left_s > (int64_t)steps[i] * 86400 || (int64_t)steps[i] * 86400 > f->end.life_s / 4)
            continue;
        if (steps[i] < f->days)
            log_warn(s->env->log, steps[i] ? "tls.expires_soon" : "tls.expired", "endpoint",
                     STR(s->refusals.endpoint), "file", STR(f->end.file), "days",
                     U64((uint64_t)days), "help",
                     STR("renew the file; the server reloads it without a restart"));
        f->days = steps[i];
        return;
    }
}

/* Of a member's own certificate that of its issuer counts: all that somebody must renew. */
static struct tls_end issuer_end(const struct secure *s)
{
    const struct pki_life *life = &s->own.issuer_life;
    return (struct tls_end){life->to_s, life->to_s - life->from_s, s->issuer, true};
}

static void note_ends(struct secure *s)
{
    struct tls_end ends[TLS_ENDS_MAX];
    size_t before = s->file_count;
    s->file_count = tls_ends(s->tls, ends);
    for (size_t i = 0; i < s->file_count; i++) {
        struct tls_config_file *f = &s->files[i];
        bool issued = ends[i].own && s->issuer && s->own.issuer_life.to_s && !s->stuck;
        struct tls_end end = issued ? issuer_end(s) : ends[i];
        bool told = i < before && f->end.at_s == end.at_s; /* for this end */
        *f = (struct tls_config_file){end, told ? f->days : UINT_MAX};
    }
}

static void look_at_ends(struct secure *s)
{
    for (size_t i = 0; i < s->file_count; i++)
        if (!(s->files[i].end.own && s->own.cert && !s->issuer))
            tell_end(s, &s->files[i]); /* what signs itself is renewed without anybody's help */
}

/* True: new settings are in force. */
static bool adopt(struct secure *s, struct tls_reading *r)
{
    tls_reading_end(r);
    if (r->rc != RC_OK)
        log_warn(s->env->log, "tls.reload_failed", "endpoint", STR(s->refusals.endpoint), "why",
                 STR(r->err.text), "effect", STR("the previously loaded TLS files remain in use"));
    return r->tried && r->rc == RC_OK;
}

static void end_untrusted(struct secure *s, struct tls *tls)
{
    size_t ended = tls_end_untrusted(tls);
    if (ended > 0)
        log_warn(s->env->log, "tls.connections_ended", "endpoint", STR(s->refusals.endpoint),
                 "direction", STR(tls == s->tls ? "incoming" : "outgoing"), "count", U64(ended),
                 "why",
                 STR("the remote side's certificate, or a CA in its chain, has expired, was "
                     "revoked, or was removed from the CA file"));
}

static void adopt_served(struct secure *s, struct tls_reading *r)
{
    if (r->tried)
        s->renew_ns = env_now_ns(s->env) + TLS_CONFIG_RENEW_H * 3600ull * NS_PER_S;
    if (!adopt(s, r))
        return;
    size_t ended = tls_end_untrusted(s->tls);
    log_info(s->env->log, "tls.reloaded", "endpoint", STR(s->refusals.endpoint), "certificate",
             STR(s->cert), "revoked-connections", U64(ended));
    note_ends(s);
    look_at_ends(s);
    cert_warnings_served(s);
}

void tls_config_reload(struct secure *s)
{
    if (!s->tls && s->outgoing_count == 0)
        return;
    s->reload_wanted = true;
    tls_rescan_request(&s->rescan);
}

enum tls_version secure_version(const char *text)
{
    return *text == '\0'                 ? TLS_VERSION_ANY
           : strcmp(text, "TLS1.3") == 0 ? TLS_VERSION_13
                                         : TLS_VERSION_12;
}

static bool has_tls(const struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        if (conf_url_is_tls(&urls->v[i]))
            return true;
    return false;
}

static bool is_needed(const struct conf *c, bool peers)
{
    if (peers)
        return has_tls(&c->listen_peer_urls);
    return has_tls(&c->listen_client_urls) || has_tls(&c->listen_client_http_urls) ||
           has_tls(&c->listen_metrics_urls);
}

static struct auto_tls_options own_wish(const struct secure *s)
{
    const struct conf *c = s->all;
    return (struct auto_tls_options){.dir = c->data_dir,
                                     .kind = s->refusals.endpoint,
                                     .urls = s->conf == &c->peer_tls ? &c->listen_peer_urls
                                                                     : &c->listen_client_urls,
                                     .years = c->self_signed_years,
                                     .issuer = *c->pki ? c->pki : NULL};
}

static enum rc find_own(struct secure *s, struct err *err)
{
    const struct auto_tls_options wish = own_wish(s);
    enum rc rc = auto_tls_find(&s->own, s->env, &wish, err);
    s->cert = s->own.cert;
    s->key = s->own.key;
    return rc;
}

static void tell_stuck(struct secure *s, const struct err *why)
{
    log_warn(s->env->log, "tls.renewal_failed", "endpoint", STR(s->refusals.endpoint), "why",
             STR(why->text), "effect", STR("the old certificate remains in use until it expires"));
}

/* What goes wrong is told at once, and then when keys are due. */
static void adopt_own(struct secure *s, struct tls_config_scan *scan)
{
    const struct auto_tls_options wish = own_wish(s);
    bool failed = scan->own_rc != RC_OK;
    auto_tls_log(&scan->own, &wish, s->env->log);
    s->own.issuer_life = scan->own.issuer_life;
    auto_tls_fini(&scan->own);
    if (failed && (scan->keys_due || !s->stuck))
        tell_stuck(s, &scan->own_err);
    if (failed != s->stuck) {
        s->stuck = failed;
        note_ends(s); /* of which somebody must know now */
    }
}

/* ---- Scans ---- */

static struct secure *of_rescan(struct rescan *r)
{
    return CONTAINER_OF(r, struct secure, rescan);
}

static void prepare_scan(struct rescan *r)
{
    struct secure *s = of_rescan(r);
    struct tls_config_scan *scan = &s->scan;
    *scan = (struct tls_config_scan){.upkeep = s->upkeep_wanted,
                                     .keys_due = env_now_ns(s->env) >= s->renew_ns,
                                     .outgoing_count = s->outgoing_count};
    scan->renews = scan->upkeep && s->own.cert;
    if (s->tls)
        scan->served =
            tls_reading_begin(s->tls, s->reload_wanted || (scan->upkeep && scan->keys_due));
    for (size_t i = 0; i < scan->outgoing_count; i++)
        scan->outgoing[i] = tls_reading_begin(s->outgoing[i], false);
    s->reload_wanted = s->upkeep_wanted = false;
}

/* On the worker. */
static void read_files(struct rescan *r)
{
    struct secure *s = of_rescan(r);
    struct tls_config_scan *scan = &s->scan;
    const struct auto_tls_options wish = own_wish(s);
    if (scan->renews)
        scan->own_rc = auto_tls_renew(&scan->own, s->env, &wish, &scan->own_err);
    if (scan->served.tls)
        tls_reading_run(&scan->served);
    for (size_t i = 0; i < scan->outgoing_count; i++)
        tls_reading_run(&scan->outgoing[i]);
}

static void apply_scan(struct rescan *r)
{
    struct secure *s = of_rescan(r);
    struct tls_config_scan *scan = &s->scan;
    if (scan->renews)
        adopt_own(s, scan);
    for (size_t i = 0; i < scan->outgoing_count; i++)
        if (adopt(s, &scan->outgoing[i]))
            end_untrusted(s, s->outgoing[i]);
    if (scan->served.tls)
        adopt_served(s, &scan->served);
}

static void report_overdue(struct rescan *r)
{
    const struct secure *s = of_rescan(r);
    log_warn(s->env->log, "tls.reload_slow", "endpoint", STR(s->refusals.endpoint), "why",
             STR("reading the TLS files has not finished: check the disks that hold them"),
             "effect", STR("the previously loaded TLS files remain in use"));
}

/* Certificates expire without a change of any file, also while a scan hangs. */
static void on_look(struct timer *t)
{
    struct secure *s = CONTAINER_OF(t, struct secure, look);
    if (s->tls)
        end_untrusted(s, s->tls);
    for (size_t i = 0; i < s->outgoing_count; i++)
        end_untrusted(s, s->outgoing[i]);
    look_at_ends(s);
    env_after(s->env, t, TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S);
    s->upkeep_wanted = true;
    tls_rescan_request(&s->rescan);
}

static void on_glance(struct timer *t)
{
    struct secure *s = CONTAINER_OF(t, struct secure, glance);
    env_after(s->env, t, TLS_CONFIG_OUTGOING_S * (uint64_t)NS_PER_S);
    tls_rescan_request(&s->rescan);
}

/* ---- Settings ---- */

void tls_config_watch(struct secure *s, struct tls *outgoing)
{
    must(s->outgoing_count < TLS_CONFIG_OUTGOING_MAX);
    s->outgoing[s->outgoing_count++] = outgoing;
    env_after(s->env, &s->look, TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S);
}

struct tls_clients secure_rules(const struct conf_tls *conf)
{
    return (struct tls_clients){.crl = conf->crl,
                                .names = (const char *const *)conf->names.v,
                                .name_count = conf->names.n,
                                .hosts = (const char *const *)conf->hostnames.v,
                                .host_count = conf->hostnames.n};
}

_Static_assert((int)TLS_USER_DNS == (int)CONF_USER_DNS, "the flag's choices are tls's, in order");

static enum rc load(struct secure *s, struct err *err)
{
    const struct conf *conf = s->all;
    const struct conf_tls *c = s->conf;
    struct tls_clients clients = secure_rules(c);
    clients.ask = c->ask;
    clients.user = (enum tls_user)conf->client_cert_user;
    tls_guard_keys();
    s->tls = tls_new(&(struct tls_options){.cacert = c->ca,
                                           .cert = s->cert,
                                           .key = s->key,
                                           .server = true,
                                           .protocols = "h2,http/1.1",
                                           .clients = clients,
                                           .min = secure_version(conf->tls_min_version),
                                           .max = secure_version(conf->tls_max_version),
                                           .ciphers = (const char *const *)conf->cipher_suites.v,
                                           .cipher_count = conf->cipher_suites.n},
                     err);
    if (!s->tls)
        return err->rc;
    s->renew_ns = env_now_ns(s->env) + TLS_CONFIG_RENEW_H * 3600ull * NS_PER_S;
    env_after(s->env, &s->look, TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S);
    note_ends(s);
    look_at_ends(s);
    cert_warnings_served(s);
    return RC_OK;
}

static enum rc check_mode(const struct secure *s, const char *left, bool strict, struct err *err)
{
    enum rc rc = RC_OK;
    for (char *key; rc == RC_OK && (key = tls_next_file(&left)); free(key)) {
        struct stat st;
        if (stat(key, &st) != 0 || !(st.st_mode & S_IROTH))
            continue; /* a missing one is told by who reads it */
        if (strict)
            rc = err_set(err, RC_PERMISSION,
                         "every user of this machine can read the private key %s: run `chmod o-rwx "
                         "%s`, or set --allow-loose-key-permissions",
                         key, key);
        else
            log_warn(s->env->log, "tls.loose_key", "file", STR(key), "why",
                     STR("every user of this machine can read this private key"));
    }
    return rc;
}

enum rc tls_config_open(struct secure *s, struct io_loop *loop, const struct conf *conf, bool peers,
                        bool strict, struct err *err)
{
    static const struct tls_rescan_ops scan_ops = {prepare_scan, read_files, apply_scan,
                                                   report_overdue};
    const struct conf_tls *c = peers ? &conf->peer_tls : &conf->client_tls;
    struct env *env = io_loop_env(loop);
    *s = (struct secure){.loop = loop,
                         .env = env,
                         .all = conf,
                         .conf = c,
                         .cert = c->cert,
                         .key = c->key,
                         .look.fire = on_look,
                         .glance.fire = on_glance,
                         .refusals = {.env = env,
                                      .conf = c,
                                      .endpoint = peers ? "peer" : "client",
                                      .flags = peers ? "--peer-" : "--"}};
    tls_rescan_init(&s->rescan, env, &scan_ops);
    if (!is_needed(conf, peers))
        return RC_OK;
    if (!*c->cert && *conf->pki) {
        AUTO(mem_free_at) char *key = mem_printf("%s/key.pem", conf->pki);
        s->issuer = mem_printf("%s/cert.pem", conf->pki);
        return check_mode(s, key, strict, err);
    }
    if (!*c->cert)
        return RC_OK;
    enum rc rc = load(s, err); /* first: the readable "key" may be a swapped certificate */
    return rc == RC_OK ? check_mode(s, s->key, strict, err) : rc;
}

enum rc tls_config_begin(struct secure *s, struct err *err)
{
    if (s->tls || !is_needed(s->all, s->conf == &s->all->peer_tls))
        return RC_OK;
    struct err why = {0};
    enum rc rc = find_own(s, &why);
    s->stuck = rc != RC_OK;
    if (s->stuck && !s->own.usable)
        return err_set(err, rc, "%s", why.text);
    if (s->stuck) /* a half copied issuer, say, or a full disk */
        tell_stuck(s, &why);
    return load(s, err);
}

enum rc tls_config_outgoing(struct secure *peers, struct tls **out, struct err *err)
{
    const struct conf *conf = peers->all;
    const struct conf_tls *c = peers->conf;
    const char *domain =
        client_required_domain(conf->discovery.domain, c->ca, conf->discovery.require_domain);
    bool own = c->client_cert && *c->client_cert;
    *out = NULL;
    if (!peers->tls && !*c->ca && !own)
        return RC_OK;
    *out = tls_new(&(struct tls_options){.cacert = c->ca,
                                         .cert = own ? c->client_cert : peers->cert,
                                         .key = own ? c->client_key : peers->key,
                                         .skip_verify = !*c->ca && peers->own.cert,
                                         .clients = secure_rules(c),
                                         .domain = domain,
                                         .min = secure_version(conf->tls_min_version),
                                         .max = secure_version(conf->tls_max_version)},
                   err);
    if (!*out)
        return err->rc;
    if (own)
        cert_warnings_outgoing(peers, *out);
    tls_config_watch(peers, *out);
    env_after(peers->env, &peers->glance, TLS_CONFIG_OUTGOING_S * (uint64_t)NS_PER_S);
    return RC_OK;
}

void tls_config_close(struct secure *s)
{
    tls_rescan_drain(&s->rescan);
    auto_tls_fini(&s->own);
    free(s->issuer);
    s->issuer = NULL;
    if (s->env) {
        timer_stop(s->env->timers, &s->look);
        timer_stop(s->env->timers, &s->glance);
    }
    s->outgoing_count = 0;
    tls_free(s->tls);
    s->tls = NULL;
}

void tls_config_metrics(const struct secure *clients, const struct secure *peers, struct buf *out)
{
    const struct secure *const both[] = {clients, peers};
    if (!clients->tls && !peers->tls)
        return;
    metric_family(out, "moat_tls_certificate_expiry_seconds", METRIC_GAUGE,
                  "Seconds until the certificate, CA or revocation list in a file expires.");
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        const struct secure *s = both[i];
        int64_t now_s = (int64_t)(clients->env->clock->wall_ns(clients->env->clock) / NS_PER_S);
        for (size_t k = 0; k < s->file_count; k++) {
            AUTO(buf_fini) struct buf labels = {0};
            metric_label(&labels, "endpoint", slice_str(s->refusals.endpoint));
            buf_append_u8(&labels, ',');
            metric_label(&labels, "file", slice_str(s->files[k].end.file));
            buf_append_u8(&labels, '\0');
            metric_sample_signed(out, "moat_tls_certificate_expiry_seconds", (char *)labels.p,
                                 s->files[k].end.at_s - now_s);
        }
    }
    metric_family(out, "moat_tls_refused_total", METRIC_COUNTER,
                  "Connections rejected during the TLS handshake, by reason.");
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        if (both[i]->tls)
            tls_errors_metrics(&both[i]->refusals, out);
}
