#include "proxy/grpc/run.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/process.h"
#include "core/x509/cert.h"
#include "daemon/life/daemon.h"
#include "etcd/conf/source.h"

#include <stdlib.h>

struct grpc_proxy_daemon {
    struct daemon daemon;
    const struct grpc_proxy_setup *setup;
    struct tls_config clients;
    struct listeners listeners;
    struct http_budget budget;
    struct http_conns conns;
    struct grpcproxy_options opt;
    struct grpcproxy *proxy;
    char *name;
    struct err *err;
};

static struct layer *serve(struct grpc_proxy_daemon *d, bool grpc, const struct http_peer *peer)
{
    return http_conn_new(&(struct http_options){.env = d->daemon.env,
                                                .handler = grpcproxy_handler(d->proxy, grpc),
                                                .limits = d->setup->limits,
                                                .budget = &d->budget,
                                                .conns = &d->conns,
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
    grpcproxy_turn(((struct grpc_proxy_daemon *)arg)->proxy);
}

static void on_hangup(void *arg)
{
    tls_config_reload(&((struct grpc_proxy_daemon *)arg)->clients);
}

static void on_refused(void *arg, const char *sentence)
{
    struct grpc_proxy_daemon *d = arg;
    err_set(d->err, RC_INVALID, "%s", sentence);
    io_loop_stop(d->daemon.loop);
}

static void write_metrics(void *arg, struct buf *out)
{
    const struct grpc_proxy_daemon *d = arg;
    tls_config_metrics(&d->clients, &(struct tls_config){0}, out);
    process_write_metrics(out);
}

/* ---- Start ---- */

static enum rc read_name(struct grpc_proxy_daemon *d, const char *file, struct err *err)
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
    d->name = name ? mem_strdup(name) : NULL;
    pki_template_fini(&t);
    pki_cert_free(cert);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "--cert %s: %s", file, why.text);
}

/* Return true if a connection to the cluster may use TLS. TLS is set up only if needed, because
 * loading the system's CAs (without --cacert) is slow. */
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

static enum rc open_outgoing(struct grpc_proxy_daemon *d, const struct tls_options *to,
                             struct err *err)
{
    struct tls_options page = *to;
    page.protocols = "http/1.1";
    d->opt.cluster.tls = client_tls_new(to, err);
    d->opt.page_tls = d->opt.cluster.tls ? client_tls_new(&page, err) : NULL;
    if (!d->opt.page_tls)
        return err->rc;
    tls_config_watch(&d->clients, d->opt.cluster.tls);
    tls_config_watch(&d->clients, d->opt.page_tls);
    if (to->skip_verify)
        log_warn(d->daemon.env->log, "grpc_proxy.unverified", "why",
                 STR("with --insecure-skip-tls-verify, anyone can impersonate the cluster"));
    return *to->cert ? read_name(d, to->cert, err) : RC_OK;
}

static void announce(const struct grpc_proxy_daemon *d)
{
    char address[LISTENERS_URL_MAX];
    conf_notes_log(&d->setup->notes, d->daemon.env->log);
    for (size_t i = 0; i < d->listeners.n; i++) {
        const struct listening *at = &d->listeners.v[i];
        io_address_text(&at->address, address, sizeof(address));
        log_info(d->daemon.env->log,
                 at->role == LISTENERS_METRICS ? "gRPC proxy listening for metrics"
                                               : "started gRPC proxy",
                 "address", STR(address), "tls", BOOL(at->tls));
    }
}

static enum rc start(void *arg, struct err *err)
{
    struct grpc_proxy_daemon *d = arg;
    const struct grpc_proxy_setup *setup = d->setup;
    const struct listeners_options listen = {
        .loop = d->daemon.loop,
        .roles = {[LISTENERS_METRICS] = {&setup->metrics_urls, "--metrics-addr", &d->clients,
                                         on_metrics},
                  [LISTENERS_CLIENT] = {&setup->listen_urls, "--listen-addr", &d->clients,
                                        on_client}},
        .arg = d};
    enum rc rc = tls_config_open(&d->clients, d->daemon.loop, &setup->clients, err);
    d->clients.errors.endpoint = "proxy";
    d->clients.errors.suites = "--listen-cipher-suites";
    if (rc == RC_OK && needs_tls(&d->opt))
        rc = open_outgoing(d, &setup->to, err);
    if (rc == RC_OK)
        rc = listeners_open(&d->listeners, &listen, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&d->clients, err);
    if (rc == RC_OK)
        rc = daemon_catch_signals(&d->daemon, err);
    if (rc != RC_OK)
        return rc;
    d->opt.cluster.loop = d->daemon.loop;
    d->opt.cluster.cert = setup->to.cert;
    d->opt.cluster.name = d->name ? d->name : "";
    d->opt.cluster.refused = on_refused;
    d->opt.cluster.arg = d->opt.arg = d;
    d->opt.budget = &d->budget;
    d->opt.more_metrics = write_metrics;
    d->proxy = grpcproxy_new(&d->opt);
    io_loop_on_turn(d->daemon.loop, on_turn, d);
    rc = listeners_begin(&d->listeners, err);
    if (rc == RC_OK)
        announce(d);
    return rc;
}

/* ---- Stop ---- */

static bool is_idle(void *arg)
{
    const struct grpc_proxy_daemon *d = arg;
    return (!d->conns.open.next || list_empty(&d->conns.open)) && grpcproxy_has_left(d->proxy);
}

/* Stop the proxy. Calls in progress get up to IO_DRAIN_MS to finish. */
static enum rc stop(void *arg, enum rc rc)
{
    struct grpc_proxy_daemon *d = arg;
    if (rc == RC_OK)
        rc = d->err->rc; /* an error that stopped the loop (see on_refused) */
    listeners_close(&d->listeners);
    if (d->proxy) {
        grpcproxy_leave(d->proxy);
        http_conns_shutdown(&d->conns);
        if (!is_idle(d))
            io_loop_run_until(d->daemon.loop, IO_DRAIN_MS, is_idle, d);
    }
    io_loop_on_turn(d->daemon.loop, NULL, NULL);
    io_loop_close_conns(d->daemon.loop);
    grpcproxy_free(d->proxy);
    tls_config_close(&d->clients);
    tls_destroy(d->opt.cluster.tls);
    tls_destroy(d->opt.page_tls);
    free(d->name);
    return rc;
}

enum rc grpc_proxy_run(const struct grpc_proxy_setup *setup, struct err *err)
{
    struct grpc_proxy_daemon d = {
        .setup = setup, .opt = setup->proxy, .err = err, .budget.max = GRPC_PROXY_BUDGET};
    const struct logger_options log = {.level = setup->log_level};
    const struct daemon_options opt = {
        .log = &log, .arg = &d, .start = start, .stop = stop, .reload = on_hangup};
    return daemon_run(&d.daemon, &opt, err);
}
