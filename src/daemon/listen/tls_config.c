#include "daemon/listen/tls_config.h"

#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/base/must.h"
#include "core/os/disk.h"
#include "daemon/listen/cert_warnings.h"
#include "daemon/listen/crl_file.h"
#include "daemon/listen/kept_cert.h"
#include "net/tls/layer.h"
#include "net/tls/own.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

/* A connection whose TLS handshake is in progress. */
struct arrival {
    struct tls_config *config;
    struct slice address;
    bool local;
    bool called_back;
    struct io_conn *conn;
    listen_serve_fn *serve;
    void *arg;
};

/* ---- Connections ---- */

/* As in etcd, the name in a client certificate identifies a user only if client certificates are
 * required. In proxy mode, a verified name is always passed on, and the cluster members decide
 * whether to trust it. */
static struct layer *on_ready(void *arg, const struct tls_peer *peer)
{
    struct arrival a = *(struct arrival *)arg;
    struct http_peer who = {.address = a.address,
                            .tls = true,
                            .local = a.local,
                            .called_back = a.called_back,
                            .certificate = peer->certificate,
                            .conn = a.conn};
    if (a.config->opt.tls.clients.ask || a.config->opt.proxy)
        who.name = peer->name;
    free(arg);
    struct tls_config *s = a.config;
    if (s->opt.protocol && slice_is(peer->protocol, s->opt.protocol))
        return s->opt.serve_protocol(a.arg, &who, a.serve);
    if (!s->opt.peers || s->opt.any_address || a.called_back)
        return a.serve(a.arg, &who);
    return peer_san_verify(&(struct peer_san_options){.loop = s->loop,
                                                      .errors = &s->errors,
                                                      .peer = peer,
                                                      .who = who,
                                                      .behind_sshd = s->opt.behind_sshd,
                                                      .serve = a.serve,
                                                      .arg = a.arg});
}

static void on_fail(void *arg, const struct tls_failure *f)
{
    struct arrival *a = arg;
    tls_errors_add(&a->config->errors, a->address, f);
    free(a);
}

static struct layer *begin_handshake(void *arg)
{
    const struct arrival *a = arg;
    const struct tls_config *s = a->config;
    return tls_layer_new(&(struct tls_layer_options){.tls = s->tls,
                                                     .arg = arg,
                                                     .on_ready = on_ready,
                                                     .on_fail = on_fail,
                                                     .env = s->env,
                                                     .address = a->address});
}

struct layer *tls_config_accept(struct tls_config *s, const struct http_peer *peer,
                                listen_serve_fn *serve, void *arg)
{
    struct arrival *a = mem_alloc(sizeof(*a));
    *a = (struct arrival){s, peer->address, peer->local, peer->called_back, peer->conn, serve, arg};
    return tls_rescan_admit(&s->rescan, begin_handshake, a);
}

/* ---- Files ---- */

/* Warn once at 30 days, 7 days and 1 day before the certificate or CRL in a file expires, and once
 * after it has expired. A short-lived certificate gets fewer warnings: none comes before the last
 * quarter of its validity period. */
static void warn_if_expiring(const struct tls_config *s, struct tls_config_file *f, bool silent)
{
    static const unsigned steps[] = {0, 1, 7, 30};
    int64_t left_s = f->end.at_s - (int64_t)(s->env->clock->wall_ns(s->env->clock) / NS_PER_S);
    /* days until or since expiry */
    int64_t days = left_s > 0 ? (left_s + 86399) / 86400 : -left_s / 86400;
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        if (left_s > (int64_t)steps[i] * 86400 || (int64_t)steps[i] * 86400 > f->end.life_s / 4)
            continue;
        if (steps[i] < f->days && !silent)
            log_warn(s->env->log, steps[i] ? "tls.expires_soon" : "tls.expired", "endpoint",
                     STR(s->errors.endpoint), "file", STR(f->end.file), "days", U64((uint64_t)days),
                     "help",
                     STR("renew the certificate, CA or revocation list in this file; the server "
                         "reloads the file without a restart"));
        f->days = steps[i];
        return;
    }
}

/* Return the expiry of the member's intermediate CA. The certificate that this CA signs is renewed
 * automatically, so warnings and metrics show the CA's expiry instead. */
static struct tls_expiry issuer_end(const struct tls_config *s)
{
    const struct pki_life *life = &s->own.issuer_life;
    return (struct tls_expiry){life->to_s, life->to_s - life->from_s, s->issuer, true};
}

static void record_expiry(struct tls_config *s)
{
    struct tls_expiry ends[TLS_EXPIRIES_MAX];
    size_t before = s->file_count;
    s->file_count = tls_expiries(s->tls, ends);
    for (size_t i = 0; i < s->file_count; i++) {
        struct tls_config_file *f = &s->files[i];
        bool issued = s->issuer && strcmp(ends[i].file, s->cert) == 0 && s->own.issuer_life.to_s &&
                      !s->renewal_failed;
        struct tls_expiry end = issued ? issuer_end(s) : ends[i];
        bool known = i < before && f->end.at_s == end.at_s; /* the expiry time is unchanged */
        *f = (struct tls_config_file){end, known ? f->days : UINT_MAX};
    }
}

/* Warn about files that expire soon. A generated self-signed certificate is skipped, because it is
 * renewed automatically. */
static void check_expiry(struct tls_config *s, bool silent)
{
    for (size_t i = 0; i < s->file_count; i++)
        if (!(s->files[i].end.own && s->own.cert && !s->issuer))
            warn_if_expiring(s, &s->files[i], silent);
}

/* Finish a reload of TLS files, and log a failure. Returns true if new files were loaded. */
static bool adopt(struct tls_config *s, struct tls_reading *r)
{
    tls_reading_end(r);
    if (r->rc != RC_OK)
        log_warn(s->env->log, "tls.reload_failed", "endpoint", STR(s->errors.endpoint), "why",
                 STR(r->err.text), "effect", STR("the previously loaded TLS files remain in use"));
    return r->tried && r->rc == RC_OK;
}

static void end_untrusted(struct tls_config *s, struct tls *tls)
{
    size_t ended = tls_close_untrusted(tls);
    if (ended > 0)
        log_warn(s->env->log, "tls.connections_ended", "endpoint", STR(s->errors.endpoint),
                 "direction", STR(tls == s->tls ? "incoming" : "outgoing"), "count", U64(ended),
                 "why",
                 STR("the remote side's certificate, or a CA in its chain, has expired, was "
                     "revoked, or was removed from the CA file"));
}

static void adopt_served(struct tls_config *s, struct tls_reading *r)
{
    if (r->tried)
        s->renew_ns = env_now_ns(s->env) + TLS_CONFIG_RENEW_H * 3600ull * NS_PER_S;
    if (!adopt(s, r))
        return;
    size_t ended = tls_close_untrusted(s->tls);
    log_info(s->env->log, "tls.reloaded", "endpoint", STR(s->errors.endpoint), "certificate",
             STR(s->cert), "revoked-connections", U64(ended));
    crl_file_warn(s);
    record_expiry(s);
    check_expiry(s, false);
    cert_warnings_served(s);
}

void tls_config_reload(struct tls_config *s)
{
    if (!s->tls && s->outgoing_count == 0)
        return;
    s->reload_wanted = true;
    tls_config_rescan(s);
}

void tls_config_rescan(struct tls_config *s)
{
    /* also check the generated certificate, because the CA that signs it may have been renewed */
    s->upkeep_wanted = true;
    tls_rescan_request(&s->rescan);
}

void tls_config_offer(struct tls_config *s, struct slice published)
{
    if (!s->both_certs)
        return;
    buf_clear(&s->published);
    buf_append_slice(&s->published, published);
    tls_config_rescan(s);
}

void tls_config_check_expiry(struct tls_config *s)
{
    record_expiry(s);
    check_expiry(s, false);
    if (lost_crl_state(s->tls))
        tls_config_rescan(s);
}

static void warn_not_renewed(struct tls_config *s, const struct err *why)
{
    log_warn(s->env->log, "tls.renewal_failed", "endpoint", STR(s->errors.endpoint), "why",
             STR(why->text), "effect", STR("the old certificate remains in use until it expires"));
}

/* Handle the result of an attempt to renew the generated certificate. The first failure is logged
 * at once. Repeated failures are logged only every TLS_CONFIG_RENEW_H hours, when the session
 * ticket keys rotate. */
static void adopt_own(struct tls_config *s, struct tls_config_scan *scan)
{
    bool failed = scan->own_rc != RC_OK;
    auto_tls_log(&scan->own, &s->opt.auto_tls, s->env->log);
    s->own.issuer_life = scan->own.issuer_life;
    auto_tls_fini(&scan->own);
    if (failed && (scan->keys_due || !s->renewal_failed))
        warn_not_renewed(s, &scan->own_err);
    if (failed != s->renewal_failed) {
        s->renewal_failed = failed;
        /* While renewal fails, warnings and metrics use the generated certificate's own expiry.
         * While it works, they use the expiry of the CA that signs the certificate. */
        record_expiry(s);
    }
}

/* ---- The server certificate from the CA ---- */

static void warn_of_fallback(const struct tls_config *s, const struct err *why)
{
    log_warn(s->env->log, "tls.server_cert_missing", "why", STR(why->text), "effect",
             STR("the member presents a certificate from its own issuer, which BoringSSL (Python's "
                 "grpcio) and Java may reject"));
}

/* Offer clients two certificates, if possible. The first is signed directly by the cluster's CA
 * (kept_cert.h). The second is the one that this member generated; it serves clients that do not
 * support the key type of the first. */
static void begin_kept(struct tls_config *s)
{
    AUTO(mem_free_at) char *path = kept_cert_path(&s->opt.auto_tls);
    struct err why = {0};
    s->both_certs = mem_printf("%s,%s", path, s->cert);
    s->both_keys = mem_printf("%s/key.pem,%s", s->opt.auto_tls.issuer, s->key);
    s->serves_both = kept_cert_update(&s->opt.auto_tls, (struct slice){0}, s->env, &why) == RC_OK;
    if (!s->serves_both)
        warn_of_fallback(s, &why);
}

static void switch_kept(struct tls_config *s)
{
    s->serves_both = !s->serves_both;
    if (s->serves_both) {
        tls_own_set_files(s->tls, s->both_certs, s->both_keys);
        log_info(s->env->log, "tls.server_cert_found", "certificates", STR(s->both_certs));
    } else {
        tls_own_set_files(s->tls, s->cert, s->key);
        warn_of_fallback(s, &s->scan.kept_err);
    }
}

/* Apply the reloaded TLS files on a member that may also serve a certificate signed directly by the
 * cluster's CA (kept_cert.h). That certificate shares its key with the member's intermediate CA.
 * When the intermediate CA is replaced, certificate and key no longer match, and loading fails. In
 * that case, update or drop the certificate and reload. Report only a failure that persists. */
static void adopt_with_kept(struct tls_config *s, struct tls_config_scan *scan)
{
    bool switches = scan->renews && s->serves_both != (scan->kept_rc == RC_OK);
    bool retries = scan->served.rc != RC_OK && s->serves_both && (switches || !scan->renews);
    buf_fini(&scan->published);
    if (retries)
        tls_reading_end(&scan->served);
    else
        adopt_served(s, &scan->served);
    if (switches)
        switch_kept(s);
    if (switches || retries)
        tls_config_reload(s);
}

/* ---- Rescanning the TLS files ---- */

static struct tls_config *of_rescan(struct tls_rescan *r)
{
    return CONTAINER_OF(r, struct tls_config, rescan);
}

static void prepare_scan(struct tls_rescan *r)
{
    struct tls_config *s = of_rescan(r);
    struct tls_config_scan *scan = &s->scan;
    *scan = (struct tls_config_scan){.upkeep = s->upkeep_wanted,
                                     .keys_due = env_now_ns(s->env) >= s->renew_ns,
                                     .restore_rc = RC_END,
                                     .outgoing_count = s->outgoing_count};
    scan->renews = scan->upkeep && s->own.cert;
    if (scan->renews)
        buf_append_slice(&scan->published, buf_slice(&s->published));
    if (s->tls)
        scan->served =
            tls_reading_begin(s->tls, s->reload_wanted || (scan->upkeep && scan->keys_due));
    for (size_t i = 0; i < scan->outgoing_count; i++)
        scan->outgoing[i] = tls_reading_begin(s->outgoing[i], false);
    s->reload_wanted = s->upkeep_wanted = false;
}

/* Renew the certificates and read the TLS files. Runs on a worker thread. */
static void read_files(struct tls_rescan *r)
{
    struct tls_config *s = of_rescan(r);
    struct tls_config_scan *scan = &s->scan;
    if (scan->upkeep && scan->served.tls)
        crl_file_restore(s);
    if (scan->renews)
        scan->own_rc = auto_tls_renew(&scan->own, s->env, &s->opt.auto_tls, &scan->own_err);
    if (scan->renews && s->both_certs)
        scan->kept_rc = kept_cert_update(&s->opt.auto_tls, buf_slice(&scan->published), s->env,
                                         &scan->kept_err);
    if (scan->served.tls)
        tls_reading_run(&scan->served);
    for (size_t i = 0; i < scan->outgoing_count; i++)
        tls_reading_run(&scan->outgoing[i]);
}

static void apply_scan(struct tls_rescan *r)
{
    struct tls_config *s = of_rescan(r);
    struct tls_config_scan *scan = &s->scan;
    crl_file_log_restore(s);
    if (scan->renews)
        adopt_own(s, scan);
    for (size_t i = 0; i < scan->outgoing_count; i++)
        if (adopt(s, &scan->outgoing[i]))
            end_untrusted(s, s->outgoing[i]);
    if (scan->served.tls && s->both_certs)
        adopt_with_kept(s, scan);
    else if (scan->served.tls)
        adopt_served(s, &scan->served);
}

static void report_overdue(struct tls_rescan *r)
{
    const struct tls_config *s = of_rescan(r);
    log_warn(s->env->log, "tls.reload_slow", "endpoint", STR(s->errors.endpoint), "why",
             STR("reading the TLS files has not finished: check the disks that hold them"),
             "effect", STR("the previously loaded TLS files remain in use"));
}

/* Periodically check for expired certificates. This check is independent of the file scan, because
 * certificates also expire when no file changes or while a scan hangs. */
static void on_check(struct timer *t)
{
    struct tls_config *s = CONTAINER_OF(t, struct tls_config, check);
    if (s->tls)
        end_untrusted(s, s->tls);
    for (size_t i = 0; i < s->outgoing_count; i++)
        end_untrusted(s, s->outgoing[i]);
    check_expiry(s, false);
    env_after(s->env, t, TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S);
    tls_config_rescan(s);
}

static void on_outgoing_check(struct timer *t)
{
    struct tls_config *s = CONTAINER_OF(t, struct tls_config, outgoing_check);
    env_after(s->env, t, TLS_CONFIG_OUTGOING_S * (uint64_t)NS_PER_S);
    tls_rescan_request(&s->rescan);
}

/* ---- Settings ---- */

void tls_config_watch(struct tls_config *s, struct tls *outgoing)
{
    must(s->outgoing_count < TLS_CONFIG_OUTGOING_MAX);
    s->outgoing[s->outgoing_count++] = outgoing;
    env_after(s->env, &s->check, TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S);
}

static enum rc load(struct tls_config *s, struct err *err)
{
    struct tls_options tls = s->opt.tls;
    tls.cert = s->serves_both ? s->both_certs : s->cert;
    tls.key = s->serves_both ? s->both_keys : s->key;
    tls.server = true;
    AUTO(mem_free_at)
    char *protocols = mem_printf("h2,http/1.1,%s", s->opt.protocol ? s->opt.protocol : "");
    tls.protocols = protocols;
    s->tls = tls_new(&tls, err);
    if (!s->tls)
        return err->rc;
    crl_file_warn(s);
    s->renew_ns = env_now_ns(s->env) + TLS_CONFIG_RENEW_H * 3600ull * NS_PER_S;
    env_after(s->env, &s->check, TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S);
    record_expiry(s);
    /* With --pki, do not warn about expiry yet: the cluster may soon supply a newer revocation list
     * than the one in the local file. */
    if (s->opt.reviewed || !s->issuer)
        check_expiry(s, s->opt.reviewed);
    if (!s->opt.reviewed)
        cert_warnings_served(s);
    return RC_OK;
}

static enum rc check_mode(const struct tls_config *s, const char *left, struct err *err)
{
    enum rc rc = RC_OK;
    for (char *key; rc == RC_OK && (key = tls_next_file(&left)); free(key)) {
        struct stat st;
        if (stat(key, &st) != 0 || !(st.st_mode & S_IROTH))
            continue; /* a missing key is reported when it is loaded */
        if (s->opt.strict && !os_disk_is_secret_mount(key))
            rc = err_set(err, RC_PERMISSION,
                         "every user of this machine can read the private key %s: run `chmod o-rwx "
                         "%s`, or set --allow-loose-key-permissions",
                         key, key);
        else if (!s->opt.reviewed)
            log_warn(s->env->log, "tls.loose_key", "file", STR(key), "why",
                     STR("every user of this machine can read this private key"));
    }
    return rc;
}

enum rc tls_config_open(struct tls_config *s, struct io_loop *loop,
                        const struct tls_config_options *opt, struct err *err)
{
    static const struct tls_rescan_ops scan_ops = {prepare_scan, read_files, apply_scan,
                                                   report_overdue};
    struct env *env = io_loop_env(loop);
    *s = (struct tls_config){.loop = loop,
                             .env = env,
                             .opt = *opt,
                             .cert = opt->tls.cert,
                             .key = opt->tls.key,
                             .check.fire = on_check,
                             .outgoing_check.fire = on_outgoing_check,
                             .errors = {.env = env,
                                        .rules = &s->opt.tls.clients,
                                        .endpoint = opt->peers ? "peer" : "client",
                                        .flags = opt->peers ? "--peer-" : "--"}};
    tls_rescan_init(&s->rescan, env, &scan_ops);
    if (!opt->enabled)
        return RC_OK;
    if (opt->follows_crls)
        crl_file_open(s);
    if (!*s->cert && opt->auto_tls.issuer) {
        AUTO(mem_free_at) char *key = mem_printf("%s/key.pem", opt->auto_tls.issuer);
        s->issuer = mem_printf("%s/cert.pem", opt->auto_tls.issuer);
        return check_mode(s, key, err);
    }
    if (!*s->cert)
        return RC_OK;
    /* Load the files before checking the key's permissions. If the operator swapped the certificate
     * and key paths, a complaint about a world-readable key would be misleading. */
    enum rc rc = load(s, err);
    return rc == RC_OK ? check_mode(s, s->key, err) : rc;
}

enum rc tls_config_begin(struct tls_config *s, struct err *err)
{
    if (s->tls || !s->opt.enabled)
        return RC_OK;
    struct err why = {0};
    enum rc rc = auto_tls_find(&s->own, s->env, &s->opt.auto_tls, &why);
    s->cert = s->own.cert;
    s->key = s->own.key;
    s->renewal_failed = rc != RC_OK;
    if (s->renewal_failed && !s->own.usable)
        return err_set(err, rc, "%s", why.text);
    /* If renewal failed, warn and continue with the old certificate, which is still valid. The
     * cause may be a full disk, or an operator who is still copying the CA's files. */
    if (s->renewal_failed)
        warn_not_renewed(s, &why);
    if (s->issuer && !s->opt.peers)
        begin_kept(s);
    return load(s, err);
}

enum rc tls_config_outgoing(struct tls_config *peers, const struct tls_options *to,
                            struct tls **out, struct err *err)
{
    struct tls_options tls = *to;
    bool own = to->cert && *to->cert;
    *out = NULL;
    if (!peers->tls && !*to->cacert && !own)
        return RC_OK;
    tls.cert = own ? to->cert : peers->cert;
    tls.key = own ? to->key : peers->key;
    tls.skip_verify = !*to->cacert && peers->own.cert;
    tls.clients.crl_fallback = peers->opt.tls.clients.crl_fallback;
    *out = tls_new(&tls, err);
    if (!*out)
        return err->rc;
    tls_config_watch(peers, *out);
    env_after(peers->env, &peers->outgoing_check, TLS_CONFIG_OUTGOING_S * (uint64_t)NS_PER_S);
    return RC_OK;
}

void tls_config_close(struct tls_config *s)
{
    tls_rescan_drain(&s->rescan);
    auto_tls_fini(&s->own);
    free(s->issuer);
    free(s->both_certs);
    free(s->both_keys);
    s->issuer = s->both_certs = s->both_keys = NULL;
    buf_fini(&s->published);
    if (s->env) {
        timer_stop(s->env->timers, &s->check);
        timer_stop(s->env->timers, &s->outgoing_check);
    }
    s->outgoing_count = 0;
    tls_destroy(s->tls);
    s->tls = NULL;
    crl_file_close(s);
}

static const char *kind_of(const struct tls_config *s, const struct tls_expiry *end)
{
    const char *crl = s->opt.tls.clients.crl;
    if (end->own)
        return end->file == s->issuer ? "issuer" : "certificate";
    return crl && strcmp(end->file, crl) == 0 ? "crl" : "ca";
}

/* Append one metric sample for each file: moat_tls_file_info if `kinds` is set, otherwise the
 * seconds until expiry. */
static void append_file_samples(const struct tls_config *s, bool kinds, struct buf *out)
{
    for (size_t i = 0; i < s->file_count; i++) {
        const struct tls_expiry *end = &s->files[i].end;
        int64_t now_s = (int64_t)(s->env->clock->wall_ns(s->env->clock) / NS_PER_S);
        AUTO(buf_fini) struct buf labels = {0};
        metric_label(&labels, "endpoint", slice_str(s->errors.endpoint));
        buf_append_u8(&labels, ',');
        metric_label(&labels, "file", slice_str(end->file));
        if (kinds) {
            buf_append_u8(&labels, ',');
            metric_label(&labels, "kind", slice_str(kind_of(s, end)));
        }
        buf_append_u8(&labels, '\0');
        metric_sample_signed(out,
                             kinds ? "moat_tls_file_info" : "moat_tls_certificate_expiry_seconds",
                             (char *)labels.p, kinds ? 1 : end->at_s - now_s);
    }
}

void tls_config_metrics(const struct tls_config *clients, const struct tls_config *peers,
                        struct buf *out)
{
    const struct tls_config *const both[] = {clients, peers};
    if (!clients->tls && !peers->tls)
        return;
    metric_family(out, "moat_tls_certificate_expiry_seconds", METRIC_GAUGE,
                  "Seconds until the certificate, CA or revocation list in a file expires.");
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        append_file_samples(both[i], false, out);
    metric_family(out, "moat_tls_file_info", METRIC_GAUGE,
                  "Always 1. The label kind is certificate, issuer, ca or crl.");
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        append_file_samples(both[i], true, out);
    metric_family(out, "moat_tls_refused_total", METRIC_COUNTER,
                  "Connections rejected during the TLS handshake, by reason.");
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        if (both[i]->tls)
            tls_errors_metrics(&both[i]->errors, out);
}
