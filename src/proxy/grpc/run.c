#include "proxy/grpc/run.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/notify.h"
#include "core/os/process.h"
#include "core/x509/cert.h"
#include "daemon/life/signals.h"
#include "etcd/conf/durations.h"
#include "server/run/announce.h"

#include <stdlib.h>

struct front {
    const struct conf *conf;
    struct logger logger;
    struct io_loop *loop;
    struct env *env;
    struct secure clients;
    struct listeners listeners;
    struct signals signals;
    struct http_budget budget;
    struct http_conns conns;
    struct grpcproxy_options opt;
    struct grpcproxy *proxy;
    char *name;
    struct err *err;
};

static struct layer *serve(struct front *f, bool grpc, const struct http_peer *peer)
{
    const struct conf *c = f->conf;
    return http_conn_new(&(struct http_options){
        .env = f->env,
        .handler = grpcproxy_handler(f->proxy, grpc),
        .limits = {.streams = c->max_concurrent_streams,
                   .keepalive_ms = durations_ms(c->grpc_keepalive_interval_ns),
                   .keepalive_timeout_ms = durations_ms(c->grpc_keepalive_timeout_ns),
                   .ping_min_ms = durations_ms(c->grpc_keepalive_min_time_ns)},
        .budget = &f->budget,
        .conns = &f->conns,
        .peer = *peer});
}

static struct layer *on_client(void *arg, const struct http_peer *peer)
{
    return serve(arg, true, peer);
}

static struct layer *on_metrics(void *arg, const struct http_peer *peer)
{
    return serve(arg, false, peer);
}

static void on_turn(void *arg)
{
    grpcproxy_turn(((struct front *)arg)->proxy);
}

static void on_hangup(void *arg)
{
    tls_config_reload(&((struct front *)arg)->clients);
}

static void on_refused(void *arg, const char *sentence)
{
    struct front *f = arg;
    err_set(f->err, RC_INVALID, "%s", sentence);
    io_loop_stop(f->loop);
}

static void write_metrics(void *arg, struct buf *out)
{
    const struct front *f = arg;
    tls_config_metrics(&f->clients, &(struct secure){0}, out);
    io_process_metrics(out);
}

/* ---- Start ---- */

static enum rc read_name(struct front *f, const char *file, struct err *err)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *cert = NULL;
    struct pki_template t = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(file, &pem, &why);
    if (rc == RC_OK)
        rc = pki_cert_read(buf_slice(&pem), &cert, &why);
    if (rc == RC_OK)
        rc = pki_cert_template(cert, &t, &why);
    const char *name = pki_list_find(&t.subject, PKI_COMMON_NAME);
    f->name = name ? mem_strdup(name) : NULL;
    pki_template_fini(&t);
    pki_cert_free(cert);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "--cert %s: %s", file, why.text);
}

/* Without --cacert it takes a while to read the system's CAs. */
static bool needs_tls(const struct grpcproxy_options *opt)
{
    bool needed = opt->cluster.secure || opt->sync_ns > 0;
    for (size_t i = 0; i < opt->cluster.endpoints_n; i++) {
        struct fetch_endpoint at;
        fetch_endpoint_parse(opt->cluster.endpoints[i], &at);
        needed = needed || at.tls;
        fetch_endpoint_fini(&at);
    }
    return needed;
}

static enum rc open_outgoing(struct front *f, const struct tls_options *to, struct err *err)
{
    struct tls_options page = *to;
    page.protocols = "http/1.1";
    tls_guard_keys();
    f->opt.cluster.tls = client_tls_new(to, err);
    f->opt.page_tls = f->opt.cluster.tls ? client_tls_new(&page, err) : NULL;
    if (!f->opt.page_tls)
        return err->rc;
    tls_config_watch(&f->clients, f->opt.cluster.tls);
    tls_config_watch(&f->clients, f->opt.page_tls);
    if (to->skip_verify)
        log_warn(f->env->log, "grpc_proxy.unverified", "why",
                 STR("with --insecure-skip-tls-verify, anyone can impersonate the cluster"));
    return *to->cert ? read_name(f, to->cert, err) : RC_OK;
}

static enum rc start(struct front *f, const struct grpc_proxy_setup *setup, struct err *err)
{
    enum rc rc = tls_config_open(&f->clients, f->loop, f->conf, false, setup->strict, err);
    f->clients.refusals.endpoint = "proxy"; /* also the folder of --auto-tls, as in etcd */
    f->clients.refusals.suites = "--listen-cipher-suites";
    f->clients.proxy = true;
    if (rc == RC_OK && needs_tls(&f->opt))
        rc = open_outgoing(f, &setup->to, err);
    if (rc == RC_OK)
        rc = listeners_open(
            &f->listeners,
            &(struct listeners_options){
                .loop = f->loop,
                .conf = f->conf,
                .clients = &f->clients,
                .serve = {[LISTENERS_METRICS] = on_metrics, [LISTENERS_CLIENT] = on_client},
                .arg = f},
            err);
    if (rc == RC_OK)
        rc = tls_config_begin(&f->clients, err);
    if (rc == RC_OK)
        rc = signals_begin(&f->signals, f->loop, err);
    if (rc != RC_OK)
        return rc;
    f->opt.cluster.loop = f->loop;
    f->opt.cluster.cert = setup->to.cert;
    f->opt.cluster.name = f->name ? f->name : "";
    f->opt.cluster.refused = on_refused;
    f->opt.cluster.arg = f->opt.arg = f;
    f->opt.budget = &f->budget;
    f->opt.more_metrics = write_metrics;
    f->proxy = grpcproxy_new(&f->opt);
    io_loop_on_turn(f->loop, on_turn, f);
    return listeners_begin(&f->listeners, err);
}

static void announce(const struct front *f)
{
    char address[LISTENERS_URL_MAX];
    announce_notes(f->conf, f->env->log);
    for (size_t i = 0; i < f->listeners.n; i++) {
        const struct listening *at = &f->listeners.v[i];
        io_address_text(&at->address, address, sizeof(address));
        log_info(f->env->log,
                 at->role == LISTENERS_METRICS ? "gRPC proxy listening for metrics"
                                               : "started gRPC proxy",
                 "address", STR(address), "tls", BOOL(at->secure));
    }
    announce_state(IO_NOTIFY_READY, f->env->log);
}

/* ---- Stop ---- */

static bool is_idle(void *arg)
{
    const struct front *f = arg;
    return (!f->conns.open.next || list_empty(&f->conns.open)) && grpcproxy_has_left(f->proxy);
}

/* Calls that are under way have a moment for their answers. */
static void finish(struct front *f)
{
    listeners_close(&f->listeners);
    if (f->proxy) {
        grpcproxy_leave(f->proxy);
        http_conns_shutdown(&f->conns);
        if (!is_idle(f))
            io_loop_run_until(f->loop, IO_GOODBYE_MS, is_idle, f);
    }
    io_loop_on_turn(f->loop, NULL, NULL);
    io_loop_close_conns(f->loop);
    grpcproxy_free(f->proxy);
    tls_config_close(&f->clients);
    tls_free(f->opt.cluster.tls);
    tls_free(f->opt.page_tls);
    free(f->name);
}

enum rc grpc_proxy_run(const struct grpc_proxy_setup *setup, struct err *err)
{
    struct front f = {
        .conf = setup->conf, .opt = setup->proxy, .err = err, .budget.max = GRPC_PROXY_BUDGET};
    enum rc rc = logger_open(&f.logger, f.conf, err);
    if (rc != RC_OK)
        return rc;
    signals_prepare(&f.signals, &f.logger, f.conf);
    f.signals.on_hangup = on_hangup;
    f.signals.arg = &f;
    io_raise_fd_limit();
    rc = io_loop_new(&(struct io_loop_options){.log = &f.logger.log}, &f.loop, err);
    if (rc == RC_OK) {
        f.env = io_loop_env(f.loop);
        rc = start(&f, setup, err);
        if (rc == RC_OK) {
            announce(&f);
            io_loop_run(f.loop);
            rc = err->rc;
            announce_state(IO_NOTIFY_STOPPING, f.env->log);
        }
        finish(&f);
        io_loop_free(f.loop);
    }
    logger_fini(&f.logger);
    return rc;
}
