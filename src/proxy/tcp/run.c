#include "proxy/tcp/run.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "daemon/life/daemon.h"
#include "net/dns/srv.h"
#include "net/fetch/endpoint.h"
#include "proxy/tcp/gateway.h"

#include <stdio.h>
#include <stdlib.h>

#define LAST_RESORT  (UINT16_MAX + 1u) /* a priority that ranks after every SRV record */
#define RETRY_MS_MIN 10u

struct gateway_daemon {
    const struct gateway_flags *flags;
    struct daemon daemon;
    struct io_address address;
    struct tcp_gateway_endpoint endpoints[BALANCE_MAX];
    size_t count;
    bool too_many;
    bool secure;     /* the current lookup is for the SRV records with TLS */
    size_t ignored;  /* number of SRV records ignored because they lack TLS */
    bool answered;   /* the current lookup has finished */
    struct err none; /* the lookup's error, if it found no records */
    struct tls *tls;
    struct tcp_gateway *gateway;
};

/* ---- Addresses ---- */

/* Parse HOST:PORT, with an optional URL scheme. */
static bool split(const char *text, char host[IO_HOST_MAX], uint16_t *port)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    uint64_t number;
    fetch_endpoint_parse(text_trim(slice_str(text)), &at);
    if (!at.host || strlen(at.host) >= IO_HOST_MAX ||
        value_digits(slice_str(at.port), 10, UINT16_MAX, &number) != RC_OK)
        return false;
    memcpy(host, at.host, strlen(at.host) + 1);
    *port = (uint16_t)number;
    return true;
}

static int resolve(const char *host, struct addrinfo **out)
{
    return getaddrinfo(*host ? host : NULL, "0", &(struct addrinfo){.ai_socktype = SOCK_STREAM},
                       out);
}

static struct io_sockaddr sockaddr_of(const struct addrinfo *a, uint16_t port)
{
    struct io_sockaddr at = {.len = a->ai_addrlen};
    memcpy(&at.in6, a->ai_addr, a->ai_addrlen < sizeof(at.in6) ? a->ai_addrlen : sizeof(at.in6));
    io_sockaddr_set_port(&at, port);
    return at;
}

static enum rc find_address(struct gateway_daemon *s, struct err *err)
{
    struct io_address *a = &s->address;
    struct addrinfo *all;
    if (!split(s->flags->listen, a->host, &a->port))
        return err_set(err, RC_INVALID,
                       "failed to validate listen address: %s (--listen-addr takes HOST:PORT)",
                       s->flags->listen);
    if (io_address_is_any(a) || io_host_is_localhost(a->host))
        return RC_OK;
    int error = resolve(a->host, &all);
    if (error)
        return err_set(err, RC_NOT_FOUND, "failed to resolve listen host: %s (%s)", a->host,
                       gai_strerror(error));
    const struct io_sockaddr first = sockaddr_of(all, 0);
    io_sockaddr_host(&first, a->host);
    freeaddrinfo(all);
    return RC_OK;
}

/* Reject an endpoint that resolves to the gateway's own address. Each connection would open another
 * one until the file descriptors run out (CVE-2020-15114). */
static enum rc check_endpoint(const struct gateway_daemon *s, const struct tcp_gateway_endpoint *e,
                              struct err *err)
{
    struct addrinfo *all;
    enum rc rc = RC_OK;
    int error = resolve(e->host, &all);
    if (error)
        return err_set(err, RC_NOT_FOUND, "failed to resolve endpoint host: %s (%s)", e->host,
                       gai_strerror(error));
    for (const struct addrinfo *a = all; a && rc == RC_OK; a = a->ai_next) {
        const struct io_sockaddr at = sockaddr_of(a, e->port);
        char host[IO_PEER_TEXT_MAX];
        io_sockaddr_host(&at, host);
        if (tcp_gateway_is_own(&s->address, &at))
            rc = err_set(err, RC_INVALID,
                         "SRV or endpoint (%s:%u->%s:%u) should not resolve to the gateway listen "
                         "addr (%s)",
                         e->host, e->port, host, e->port, s->flags->listen);
    }
    freeaddrinfo(all);
    return rc;
}

/* ---- Endpoints ---- */

static void add(struct gateway_daemon *s, const struct tcp_gateway_endpoint *e)
{
    s->too_many |= s->count == BALANCE_MAX;
    if (!s->too_many)
        s->endpoints[s->count++] = *e;
}

static void on_records(void *arg, const struct srv *all, size_t n, const struct err *why)
{
    struct gateway_daemon *s = arg;
    s->answered = true;
    s->none = why ? *why : (struct err){0};
    for (size_t i = 0; i < n; i++) {
        struct tcp_gateway_endpoint e = {.port = all[i].port,
                                         .priority = all[i].priority,
                                         .weight = all[i].weight,
                                         .unproven = !s->flags->insecure};
        bool taken = s->secure || s->flags->insecure;
        snprintf(e.host, sizeof(e.host), "%s", all[i].host);
        log_info(s->daemon.env->log,
                 taken ? "discovered endpoint from SRV" : "ignoring insecure endpoint", "host",
                 STR(e.host), "port", U64(e.port), "priority", U64(e.priority), "weight",
                 U64(e.weight), "dnssec", BOOL(all[i].validated));
        if (taken)
            add(s, &e);
        else
            s->ignored++;
    }
}

static bool has_answer(void *arg)
{
    const struct gateway_daemon *s = arg;
    return s->answered;
}

static void ask_records(struct gateway_daemon *s, bool secure)
{
    const struct gateway_flags *f = s->flags;
    AUTO(mem_free_at)
    char *name = mem_printf("_etcd-client%s%s%s._tcp.%s", secure ? "-ssl" : "",
                            *f->service ? "-" : "", f->service, f->domain);
    s->secure = secure;
    s->answered = false;
    struct lookup *lookup = lookup_srv(s->daemon.loop, srv_query, name, on_records, s);
    while (!s->answered && !s->daemon.stopping)
        io_loop_run_until(s->daemon.loop, GATEWAY_DIAL_MS, has_answer, s);
    if (!s->answered)
        lookup_cancel(lookup);
}

static enum rc discover(struct gateway_daemon *s, struct err *err)
{
    ask_records(s, true);
    const struct err secure = s->none;
    ask_records(s, false);
    if (secure.rc != RC_OK && s->none.rc != RC_OK)
        return err_set(err, RC_NOT_FOUND, "dns lookup errors: %s and %s", secure.text,
                       s->none.text);
    if (s->flags->insecure || s->count == 0)
        return RC_OK;
    s->tls = tls_new(&(struct tls_options){.cacert = s->flags->ca}, err);
    return s->tls ? RC_OK : err->rc;
}

static enum rc find_endpoints(struct gateway_daemon *s, struct err *err)
{
    const struct gateway_flags *f = s->flags;
    enum rc rc = *f->domain ? discover(s, err) : RC_OK;
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; rc == RC_OK && i < f->endpoint_count; i++) {
        struct tcp_gateway_endpoint e = {.priority = LAST_RESORT};
        if (!split(f->endpoints[i], e.host, &e.port) || e.port == 0)
            return err_set(err, RC_INVALID,
                           "error parsing endpoint %s: write HOST:PORT, such as 10.0.1.10:2379",
                           text_quote(slice_str(f->endpoints[i]), quoted));
        add(s, &e);
    }
    if (rc == RC_OK && s->too_many)
        return err_set(err, RC_LIMIT, "too many endpoints: the gateway supports at most %u",
                       BALANCE_MAX);
    if (rc == RC_OK && s->count == 0)
        return err_set(err, RC_NOT_FOUND, "no endpoints found%s",
                       s->ignored > 0
                           ? ": the domain has only SRV records without TLS, which cannot be "
                             "verified; set --insecure-discovery to accept them"
                           : "");
    for (size_t i = 0; rc == RC_OK && i < s->count; i++)
        rc = check_endpoint(s, &s->endpoints[i], err);
    return rc;
}

/* ---- Start and stop ---- */

static bool has_asked(void *arg)
{
    const struct gateway_daemon *s = arg;
    return !tcp_gateway_is_verifying(s->gateway);
}

static uint64_t retry_ns(int64_t given_ns)
{
    const uint64_t least_ns = (uint64_t)RETRY_MS_MIN * NS_PER_MS;
    if (given_ns <= 0)
        return (uint64_t)GATEWAY_RETRY_S * NS_PER_S;
    return (uint64_t)given_ns < least_ns ? least_ns : (uint64_t)given_ns;
}

static enum rc start(void *arg, struct err *err)
{
    struct gateway_daemon *s = arg;
    enum rc rc = daemon_catch_signals(&s->daemon, err);
    if (rc == RC_OK)
        rc = find_address(s, err);
    if (rc == RC_OK)
        rc = find_endpoints(s, err);
    if (rc == RC_OK)
        rc = tcp_gateway_open(
            &(struct tcp_gateway_options){s->daemon.loop, s->address, s->endpoints, s->count,
                                          retry_ns(s->flags->retry_ns), s->tls, s->flags->domain,
                                          s->flags->health_checks},
            &s->gateway, err);
    if (rc == RC_OK && !has_asked(s) && !s->daemon.stopping)
        io_loop_run_until(s->daemon.loop, 2 * GATEWAY_DIAL_MS, has_asked, s);
    if (s->daemon.stopping)
        return RC_OK;
    return rc == RC_OK ? tcp_gateway_begin(s->gateway, err) : rc;
}

static enum rc stop(void *arg, enum rc rc)
{
    struct gateway_daemon *s = arg;
    tcp_gateway_close(s->gateway);
    tls_destroy(s->tls);
    return rc;
}

enum rc gateway_run(const struct gateway_flags *flags, struct err *err)
{
    struct gateway_daemon s = {.flags = flags};
    const struct logger_options log = {.level = LOG_INFO, .json = true};
    const struct daemon_options opt = {.log = &log, .arg = &s, .start = start, .stop = stop};
    return daemon_run(&s.daemon, &opt, err);
}
