#include "cmd/serve/grpc_proxy.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "etcd/client/discover.h"
#include "etcd/conf/durations.h"
#include "etcd/conf/maximum.h"
#include "etcd/conf/options.h"
#include "etcd/conf/security.h"
#include "etcd/conf/source.h"
#include "etcd/conf/value.h"
#include "proxy/grpc/run.h"

#include <inttypes.h>
#include <stdio.h>

#define TTL_S_MAX 9000000000 /* maximum TTL of a lease */

const char grpc_proxy_about[] =
    "Proxies the etcd v3 API of a moat or etcd cluster. Identical watches and lease keep-alives\n"
    "from many clients are combined into one. See moat-grpc-proxy(1).";

const struct flag grpc_proxy_flags[GRPC_PROXY_FLAG_COUNT] = {
    {"advertise-client-url", FLAG_STRING, "127.0.0.1:23790",
     "proxy address that MemberList returns; if empty, MemberList lists the cluster's members"},
    {"allow-loose-key-permissions", FLAG_BOOL, NULL,
     "accept a --key-file that is readable by all users"},
    {"auto-tls", FLAG_BOOL, NULL, "serve TLS with a self-signed certificate, stored in --data-dir"},
    {"cacert", FLAG_STRING, NULL, "CA bundle used to verify the cluster's certificates"},
    {"cert", FLAG_STRING, NULL, "client certificate file for connections to the cluster"},
    {"cert-file", FLAG_STRING, NULL, "server certificate file for client connections"},
    {"client-crl-file", FLAG_STRING, NULL,
     "certificate revocation list (CRL) file for client certificates"},
    {"data-dir", FLAG_STRING, "default.proxy",
     "directory for the certificate and key that --auto-tls generates"},
    {"debug", FLAG_BOOL, NULL, "enable debug logging"},
    {"dial-keepalive-time", FLAG_DURATION, "10s",
     "idle time before a keepalive ping to the cluster (at least 10s; 0 disables)"},
    {"dial-keepalive-timeout", FLAG_DURATION, "20s",
     "timeout for the cluster's reply to a keepalive ping"},
    {"discovery-srv", FLAG_STRING, NULL, "domain whose DNS SRV records list the endpoints"},
    {"discovery-srv-name", FLAG_STRING, NULL,
     "suffix of the service name to look up in DNS SRV records"},
    {"discovery-srv-require-domain", FLAG_BOOL, "true",
     "require each server's certificate to be valid for the --discovery-srv domain; to turn this "
     "check off, you must also give --cacert"},
    {"enable-pprof", FLAG_BOOL, NULL, "ignored; accepted for compatibility with etcd"},
    {"endpoints", FLAG_STRINGS, "127.0.0.1:2379",
     "comma-separated addresses of the cluster's members"},
    {"endpoints-auto-sync-interval", FLAG_DURATION, NULL,
     "interval for updating the endpoints from the member list (0 disables)"},
    {"experimental-enable-grpc-logging", FLAG_BOOL, NULL, "log each forwarded unary gRPC call"},
    {"experimental-leasing-prefix", FLAG_STRING, NULL,
     "not supported; the proxy does not start if this etcd flag is set"},
    {"experimental-serializable-ordering", FLAG_BOOL, NULL,
     "never return an older revision than the proxy returned for an earlier read"},
    {"grpc-keepalive-interval", FLAG_DURATION, "2h",
     "idle time before a keepalive ping to a client"},
    {"grpc-keepalive-min-time", FLAG_DURATION, "5s",
     "minimum allowed interval between a client's keepalive pings"},
    {"grpc-keepalive-timeout", FLAG_DURATION, "20s",
     "timeout for a client's reply to a keepalive ping"},
    {"insecure-discovery", FLAG_BOOL, NULL,
     "accept SRV records that point to endpoints without TLS"},
    {"insecure-skip-tls-verify", FLAG_BOOL, NULL, "do not verify the cluster's certificates"},
    {"key", FLAG_STRING, NULL, "private key file for --cert"},
    {"key-file", FLAG_STRING, NULL, "private key file for --cert-file"},
    {"listen-addr", FLAG_STRING, "127.0.0.1:23790", "address to accept client connections on"},
    {"listen-cipher-suites", FLAG_STRINGS, NULL,
     "comma-separated TLS 1.2 cipher suites for client connections"},
    {"max-concurrent-streams", FLAG_UINT, "4294967295",
     "maximum number of concurrent calls per client connection"},
    {"max-recv-bytes", FLAG_INT, "2147483647",
     "maximum size in bytes of a message from the cluster"},
    {"max-send-bytes", FLAG_INT, "1572864", "maximum size in bytes of a message to the cluster"},
    {"metrics-addr", FLAG_STRING, NULL,
     "URL of an additional listener that serves only health and metrics"},
    {"namespace", FLAG_STRING, NULL, "prefix added to every key in client requests"},
    {"permit-without-stream", FLAG_BOOL, NULL, "ignored; accepted for compatibility with etcd"},
    {"resolver-prefix", FLAG_STRING, NULL,
     "key prefix under which proxies register their addresses"},
    {"resolver-ttl", FLAG_INT, NULL,
     "TTL in seconds of the proxy's registration under --resolver-prefix"},
    {"self-signed-cert-validity", FLAG_UINT, "1",
     "validity period in years of the --auto-tls certificate"},
    {"tls-max-version", FLAG_STRING, NULL,
     "maximum TLS version for client connections: TLS1.2, TLS1.3"},
    {"tls-min-version", FLAG_STRING, "TLS1.2",
     "minimum TLS version for client connections: TLS1.2, TLS1.3"},
    {"trusted-ca-file", FLAG_STRING, NULL,
     "CA bundle used to verify client certificates; enables mutual TLS"},
};

static bool has(const struct flag_values *flags, const char *name)
{
    return *flag_string(flags, name) != '\0';
}

static bool listens_with_tls(const struct flag_values *flags)
{
    return has(flags, "cert-file") || has(flags, "key-file") || has(flags, "trusted-ca-file") ||
           flag_bool(flags, "auto-tls");
}

static enum rc check_flags(const struct flag_values *flags, struct err *err)
{
    int64_t ttl = flag_int(flags, "resolver-ttl");
    struct err why = {0};
    if (has(flags, "resolver-prefix") && (ttl < 1 || ttl > TTL_S_MAX))
        return err_set(err, RC_INVALID,
                       "invalid resolver-ttl %" PRId64
                       ": --resolver-prefix requires a positive --resolver-ttl",
                       ttl);
    if (!has(flags, "resolver-prefix") && ttl > 0)
        return err_set(err, RC_INVALID,
                       "invalid resolver-prefix \"\": --resolver-ttl requires --resolver-prefix");
    if (has(flags, "resolver-prefix") && !has(flags, "advertise-client-url"))
        return err_set(
            err, RC_INVALID,
            "invalid advertise-client-url \"\": --resolver-prefix requires --advertise-client-url");
    if (has(flags, "experimental-leasing-prefix"))
        return err_set(
            err, RC_UNSUPPORTED,
            "--experimental-leasing-prefix is not supported: remove it from all proxies, because "
            "leased keys are consistent only if every writer uses leasing");
    if (has(flags, "cert") != has(flags, "key"))
        return err_set(err, RC_INVALID,
                       "KeyFile and CertFile must both be present[key: %s, cert: %s]: give --cert "
                       "and --key",
                       flag_string(flags, "key"), flag_string(flags, "cert"));
    if (has(flags, "client-crl-file") && !has(flags, "trusted-ca-file"))
        return err_set(err, RC_INVALID,
                       "--client-crl-file needs --trusted-ca-file: without it, clients are not "
                       "asked for a certificate");
    if (text_check(slice_str(flag_string(flags, "namespace")), &why) != RC_OK)
        return err_set(err, RC_INVALID, "--namespace: %s", why.text);
    return RC_OK;
}

/* ---- The listeners ---- */

/* Parsed flag values. The listeners' options hold pointers to these fields. */
struct listen_flags {
    struct conf_url url;
    struct conf_url metrics_url;
    struct conf_strings suites;
};

static void listen_flags_fini(struct listen_flags *l)
{
    conf_url_fini(&l->url);
    conf_url_fini(&l->metrics_url);
    conf_strings_fini(&l->suites);
}

static enum rc parse_url(const char *flag, const char *text, struct conf_url *out, struct err *err)
{
    struct err why = {0};
    enum rc rc = conf_url_parse(slice_str(text), out, &why);
    if (rc == RC_OK)
        rc = conf_url_check_bind(out, &why);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "--%s: %s", flag, why.text);
}

/* Validate a value with the rules of the server flag of the same name. */
static enum rc check_value(const char *flag, const char *text, struct err *err)
{
    struct err why = {0};
    char quoted[TEXT_QUOTED_MAX];
    if (conf_value_check(conf_flag_find(slice_str(flag)), text, &why) == RC_OK)
        return RC_OK;
    return err_set(err, RC_INVALID, "invalid value %s for flag -%s: %s",
                   text_quote(slice_str(text), quoted), flag, why.text);
}

static enum rc read_listeners(const struct flag_values *flags, struct listen_flags *l,
                              struct grpc_proxy_setup *setup, struct err *err)
{
    const char *address = flag_string(flags, "listen-addr");
    uint64_t streams = flag_uint(flags, "max-concurrent-streams");
    AUTO(mem_free_at) char *streams_text = mem_printf("%" PRIu64, streams);
    AUTO(mem_free_at)
    char *url = mem_printf("http%s://%s", listens_with_tls(flags) ? "s" : "", address);
    setup->listen_urls = (struct conf_urls){&l->url, 1};
    setup->metrics_urls = (struct conf_urls){&l->metrics_url, has(flags, "metrics-addr")};
    setup->limits = (struct http_limits){
        .streams = (uint32_t)streams,
        .keepalive_ms = durations_ms(flag_duration(flags, "grpc-keepalive-interval")),
        .keepalive_timeout_ms = durations_ms(flag_duration(flags, "grpc-keepalive-timeout")),
        .ping_min_ms = durations_ms(flag_duration(flags, "grpc-keepalive-min-time"))};
    if (strstr(address, "://"))
        return err_set(err, RC_INVALID,
                       "invalid --listen-addr %s: use HOST:PORT without a URL scheme", address);
    enum rc rc = parse_url("listen-addr", url, &l->url, err);
    if (rc == RC_OK && has(flags, "metrics-addr"))
        rc = parse_url("metrics-addr", flag_string(flags, "metrics-addr"), &l->metrics_url, err);
    if (rc == RC_OK)
        rc = check_value("data-dir", flag_string(flags, "data-dir"), err);
    return rc == RC_OK ? check_value("max-concurrent-streams", streams_text, err) : rc;
}

/* A flag's value without the blanks and quotation marks around it. */
static char *trimmed(const struct flag_values *flags, const char *name, struct arena *arena)
{
    return arena_string(arena, text_trim(slice_str(flag_string(flags, name))));
}

static void read_suites(const struct flag_values *flags, struct conf_strings *out)
{
    const struct flag_value *suites = flag_strings(flags, "listen-cipher-suites");
    AUTO(buf_fini) struct buf list = {0};
    for (size_t i = 0; i < suites->list_n; i++)
        buf_printf(&list, "%s%s", i ? "," : "", suites->list[i]);
    buf_append_u8(&list, 0);
    conf_parse_strings((const char *)list.p, out);
}

static enum rc read_tls(const struct flag_values *flags, struct arena *arena,
                        struct listen_flags *l, struct grpc_proxy_setup *setup, struct err *err)
{
    const char *min =
        has(flags, "tls-min-version") ? trimmed(flags, "tls-min-version", arena) : "TLS1.2";
    const char *max = trimmed(flags, "tls-max-version", arena);
    const char *dir = has(flags, "data-dir") ? flag_string(flags, "data-dir") : "default.etcd";
    uint64_t years =
        conf_at_most(&setup->notes, "--self-signed-cert-validity",
                     flag_uint(flags, "self-signed-cert-validity"), CONF_SELF_SIGNED_YEARS_MAX);
    const struct conf_tls tls = {.cert = trimmed(flags, "cert-file", arena),
                                 .key = trimmed(flags, "key-file", arena),
                                 .ca = trimmed(flags, "trusted-ca-file", arena),
                                 .crl = trimmed(flags, "client-crl-file", arena),
                                 .automatic = flag_bool(flags, "auto-tls")};
    read_suites(flags, &l->suites);
    /* TLS is enabled only if the main listener's URL uses it. An https metrics URL therefore
     * requires TLS on the main listener too. */
    setup->clients =
        (struct tls_config_options){.enabled = conf_url_is_tls(&l->url),
                                    .tls = {.cacert = tls.ca,
                                            .cert = tls.cert,
                                            .key = tls.key,
                                            .clients.crl = tls.crl,
                                            .min = conf_options_tls_version(min),
                                            .max = conf_options_tls_version(max),
                                            .ciphers = (const char *const *)l->suites.v,
                                            .cipher_count = l->suites.n},
                                    .auto_tls = {dir, "proxy", &setup->listen_urls, years},
                                    .proxy = true,
                                    .listen_urls = {&setup->listen_urls}};
    enum rc rc = conf_check_tls_versions(min, max, l->suites.n, err);
    if (rc == RC_OK)
        rc = conf_check_auto_tls(&tls, "client", years, &setup->notes, err);
    if (rc == RC_OK)
        rc = conf_check_client_url(&tls, &l->url, false, err);
    if (rc == RC_OK && setup->metrics_urls.n > 0)
        rc = conf_check_client_url(&tls, &l->metrics_url, true, err);
    if (rc == RC_OK && setup->clients.enabled && *tls.crl && !*tls.ca)
        conf_note(&setup->notes, LOG_WARN,
                  "anyone can connect to %s: revocation lists are checked only with "
                  "--trusted-ca-file",
                  l->url.text);
    return rc;
}

/* ---- The cluster ---- */

static enum rc discover(const struct flag_values *flags, struct arena *arena,
                        struct client_endpoints *out, struct err *err)
{
    const struct client_domain domain = {flag_string(flags, "discovery-srv"),
                                         flag_string(flags, "discovery-srv-name")};
    struct blocking_loop loop;
    size_t kept = 0;
    enum rc rc = blocking_loop_init(&loop, err);
    if (rc == RC_OK)
        rc = client_discover(&loop, &domain, arena, out, err);
    blocking_loop_fini(&loop);
    for (size_t i = 0; rc == RC_OK && i < out->n; i++)
        if (flag_bool(flags, "insecure-discovery") ||
            slice_has_prefix(out->v[i], SLICE_LIT("https://")))
            out->v[kept++] = out->v[i];
    out->n = kept;
    if (rc == RC_OK && kept == 0 && !flag_changed(flags, "endpoints"))
        return err_set(err, RC_NOT_FOUND,
                       "the SRV records of %s list no TLS endpoint: add _etcd-client-ssl._tcp "
                       "records, or use --insecure-discovery",
                       domain.name);
    return rc;
}

static enum rc find_endpoints(const struct flag_values *flags, struct arena *arena,
                              struct client_endpoints *out, struct err *err)
{
    const struct flag_value *given = flag_strings(flags, "endpoints");
    enum rc rc = has(flags, "discovery-srv") ? discover(flags, arena, out, err) : RC_OK;
    if (rc != RC_OK || out->n > 0)
        return rc;
    out->v = arena_alloc(arena, (given->list_n + 1) * sizeof(*out->v));
    for (size_t i = 0; i < given->list_n; i++) {
        out->v[out->n] = text_trim(slice_str(given->list[i]));
        out->n += out->v[out->n].n > 0;
    }
    return out->n > 0
               ? RC_OK
               : err_set(err, RC_INVALID, "--endpoints is empty: give at least one member address");
}

/* Return the address to advertise. Without --advertise-client-url, derive it from --listen-addr.
 * The fixed default, 127.0.0.1:23790, would be wrong for a proxy that listens elsewhere. */
static const char *advertised(const struct flag_values *flags, const struct conf_url *at,
                              struct arena *arena)
{
    if (flag_changed(flags, "advertise-client-url"))
        return flag_string(flags, "advertise-client-url");
    if (*at->host && strcmp(at->host, "0.0.0.0") != 0 && strcmp(at->host, "::") != 0)
        return flag_string(flags, "listen-addr");
    char *text = arena_alloc(arena, sizeof("127.0.0.1:65535"));
    snprintf(text, sizeof("127.0.0.1:65535"), "127.0.0.1:%u", at->port);
    return text;
}

static size_t size_or(const struct flag_values *flags, const char *name, size_t otherwise)
{
    return flag_int(flags, name) > 0 ? (size_t)flag_int(flags, name) : otherwise;
}

static void describe(const struct flag_values *flags, struct grpc_proxy_setup *setup)
{
    struct grpcproxy_options *p = &setup->proxy;
    uint64_t ping_ms = durations_ms(flag_duration(flags, "dial-keepalive-time"));
    uint64_t timeout_ms = durations_ms(flag_duration(flags, "dial-keepalive-timeout"));
    setup->to =
        (struct tls_options){.cacert = flag_string(flags, "cacert"),
                             .cert = flag_string(flags, "cert"),
                             .key = flag_string(flags, "key"),
                             .skip_verify = flag_bool(flags, "insecure-skip-tls-verify"),
                             .domain = client_required_domain(
                                 flag_string(flags, "discovery-srv"), flag_string(flags, "cacert"),
                                 flag_bool(flags, "discovery-srv-require-domain"))};
    p->cluster.secure = has(flags, "cacert") || has(flags, "cert") || setup->to.skip_verify;
    p->cluster.keepalive_ms =
        ping_ms > 0 && ping_ms < CLIENT_KEEPALIVE_MS_MIN ? CLIENT_KEEPALIVE_MS_MIN : ping_ms;
    p->cluster.keepalive_timeout_ms = timeout_ms > 0 ? timeout_ms : HTTP_KEEPALIVE_TIMEOUT_MS;
    p->cluster.recv_max = size_or(flags, "max-recv-bytes", CLIENT_RECV_MAX_DEFAULT);
    p->send_max = size_or(flags, "max-send-bytes", CLIENT_SEND_MAX_DEFAULT);
    p->prefix = slice_str(flag_string(flags, "namespace"));
    p->ordering = flag_bool(flags, "experimental-serializable-ordering");
    p->log_calls = flag_bool(flags, "experimental-enable-grpc-logging");
    p->resolver_prefix = flag_string(flags, "resolver-prefix");
    p->resolver_ttl_s = flag_int(flags, "resolver-ttl");
    p->sync_ns = durations_positive(flag_duration(flags, "endpoints-auto-sync-interval"));
}

int moat_grpc_proxy(struct cli *cli)
{
    const struct flag_values *flags = &cli->flags;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(listen_flags_fini) struct listen_flags listen = {0};
    struct client_endpoints endpoints = {0};
    struct grpc_proxy_setup setup = {.log_level = flag_bool(flags, "debug") ? LOG_DEBUG : LOG_INFO};
    struct err err = {0};
    if (cli->args.n > 0)
        return cli_usage_error(
            cli, "unexpected argument \"%s\"; separate multiple endpoints with commas, not spaces",
            cli->args.v[0]);
    enum rc rc = check_flags(flags, &err);
    if (rc == RC_OK)
        rc = read_listeners(flags, &listen, &setup, &err);
    if (rc == RC_OK)
        rc = read_tls(flags, &arena, &listen, &setup, &err);
    if (rc == RC_OK)
        rc = find_endpoints(flags, &arena, &endpoints, &err);
    if (rc == RC_OK) {
        describe(flags, &setup);
        setup.proxy.cluster.endpoints = endpoints.v;
        setup.proxy.cluster.endpoints_n = endpoints.n;
        setup.proxy.advertised = advertised(flags, &listen.url, &arena);
        /* If invoked as etcd, accept world-readable key files, because Kubernetes mounts them that
         * way. */
        setup.clients.strict =
            strcmp(cli->name, "etcd") != 0 && !flag_bool(flags, "allow-loose-key-permissions");
        rc = grpc_proxy_run(&setup, &err);
    }
    conf_notes_fini(&setup.notes);
    if (rc != RC_OK)
        fprintf(stderr, "moat: %s\n", err.text[0] ? err.text : rc_text(rc));
    return rc == RC_OK ? 0 : 1;
}
