#include "daemon/listen/cert_warnings.h"

#include "net/io/address.h"
#include "net/tls/own.h"

#include <stdio.h>

#define DAY_S 86400

static int64_t now_s(const struct tls_config *s)
{
    return (int64_t)(s->env->clock->wall_ns(s->env->clock) / NS_PER_S);
}

static void check_start(const struct tls_config *s, const struct tls_own *own)
{
    int64_t wait_s = own->from_s - now_s(s);
    if (wait_s > 0)
        log_warn(s->env->log, "tls.not_yet_valid", "endpoint", STR(s->errors.endpoint), "file",
                 STR(own->file), "days", U64((uint64_t)wait_s / DAY_S), "seconds",
                 U64((uint64_t)wait_s), "help",
                 STR("the certificate is rejected until it becomes valid: check the clocks of this "
                     "machine and of the CA"));
}

static bool is_wildcard(const char *host)
{
    struct io_address a = {.kind = IO_ADDRESS_TCP};
    snprintf(a.host, sizeof(a.host), "%s", host);
    return io_address_is_any(&a);
}

static bool has_url(const struct conf_urls *urls, const struct conf_url *url)
{
    for (size_t i = 0; urls && i < urls->n; i++)
        if (strcmp(urls->v[i].text, url->text) == 0)
            return true;
    return false;
}

/* Warn about each HTTPS URL whose host the certificate does not cover. URLs in `checked` (may be
 * NULL) are skipped, because they were already checked. */
static void check_urls(const struct tls_config *s, const struct conf_urls *urls,
                       const struct conf_urls *checked)
{
    for (size_t i = 0; urls && i < urls->n; i++) {
        const struct conf_url *url = &urls->v[i];
        if (url->scheme != CONF_HTTPS || is_wildcard(url->host) || has_url(checked, url) ||
            tls_own_covers(s->tls, url->host))
            continue;
        log_warn(s->env->log, "tls.url_not_covered", "endpoint", STR(s->errors.endpoint), "url",
                 STR(url->text), "file", STR(s->issuer ? s->issuer : s->cert), "help",
                 STR("clients that connect to this URL reject the certificate: add the URL's host "
                     "to the certificate, or use a host that the certificate covers"));
    }
}

void cert_warnings_served(const struct tls_config *s)
{
    bool any_hosts = false;
    struct tls_own own;
    if (s->own.cert && !s->issuer)
        return; /* Clients cannot verify a self-signed --auto-tls certificate anyway. */
    for (size_t i = 0; tls_own_get(s->tls, i, &own); i++) {
        check_start(s, &own);
        any_hosts = any_hosts || own.has_hosts;
        if (!own.has_hosts)
            log_warn(s->env->log, "tls.no_san", "endpoint", STR(s->errors.endpoint), "file",
                     STR(own.file), "help",
                     STR("the certificate has no DNS name or IP address as a subject alternative "
                         "name (SAN), and clients ignore the common name: issue it again with the "
                         "server's hosts as SANs"));
    }
    if (!any_hosts)
        return;
    check_urls(s, s->opt.advertised_urls, NULL);
    for (size_t i = 0; i < ARRAY_LEN(s->opt.listen_urls); i++)
        check_urls(s, s->opt.listen_urls[i], s->opt.advertised_urls);
}
