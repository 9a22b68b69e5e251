#include "daemon/listen/peer_san.h"

#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "daemon/listen/deferred.h"
#include "net/dns/verify_host.h"
#include "net/io/address.h"

#include <stdio.h>
#include <stdlib.h>

struct peer_san {
    struct deferred_layer held;
    struct lookup *lookup;
    struct peer_san_options opt;
    struct tls_sans sans;
    struct buf name; /* holds the bytes of opt.who.name */
};

static struct peer_san *of(struct layer *l)
{
    return CONTAINER_OF(l, struct peer_san, held.layer);
}

/* ---- Layer (passes all data through once the peer is verified) ---- */

static void san_close(struct layer *l, enum rc why)
{
    struct peer_san *d = of(l);
    if (d->lookup)
        lookup_cancel(d->lookup);
    if (d->held.above)
        d->held.above->ops->close(d->held.above, why);
    tls_sans_fini(&d->sans);
    buf_fini(&d->name);
    buf_fini(&d->held.early);
    free(d);
}

/* ---- Verifying the peer's address ---- */

static void refuse(const struct peer_san_options *opt, const char *why)
{
    tls_errors_add(
        opt->errors, opt->who.address,
        &(struct tls_failure){.why = why, .fault = TLS_FAULT_ADDRESS, .server_name = ""});
}

static void append_list(struct buf *out, char *const *v, size_t n, const char *between,
                        const char *quote)
{
    for (size_t i = 0; i < n; i++)
        buf_printf(out, "%s%s%s%s", i ? between : "", quote, v[i], quote);
}

static void refuse_names(struct peer_san *d, const char *address, const char *why)
{
    AUTO(buf_fini) struct buf text = {0};
    buf_printf(&text, "tls: \"%s\" does not match any of DNSNames [", address);
    append_list(&text, d->sans.dns, d->sans.dns_n, " ", "\"");
    buf_printf(&text, "]%s%s%s", *why ? " (" : "", why, *why ? ")" : "");
    buf_append_u8(&text, '\0');
    refuse(&d->opt, (const char *)text.p);
}

static void open_door(struct peer_san *d)
{
    struct layer_below *below = d->held.layer.below;
    AUTO(buf_fini) struct buf early = d->held.early;
    d->held.early = (struct buf){0};
    d->held.above = d->opt.serve(d->opt.arg, &d->opt.who);
    d->held.above->below = below;
    below->pause(below, false);
    if (early.n > 0 && d->held.above->ops->feed(d->held.above, buf_slice(&early)) != RC_OK)
        below->finish(below);
    if (d->held.above->ops->pending(d->held.above))
        below->wake(below);
}

/* Copy the host part of the address to out, without the port and brackets. */
static void host_of(struct slice address, char out[INET6_ADDRSTRLEN + 1])
{
    size_t n = address.n;
    while (n > 0 && address.p[n - 1] != ':')
        n--;
    n -= n > 0;
    struct slice host = slice_of(address.p, n);
    if (n > 1 && host.p[0] == '[')
        host = slice_of(host.p + 1, n - 2);
    snprintf(out, INET6_ADDRSTRLEN + 1, "%.*s", (int)host.n, (const char *)host.p);
}

static void on_found(void *arg, bool named, const char *why)
{
    struct peer_san *d = arg;
    char host[INET6_ADDRSTRLEN + 1];
    d->lookup = NULL;
    if (named) {
        open_door(d);
        return;
    }
    host_of(d->opt.who.address, host);
    refuse_names(d, host, why);
    d->held.layer.below->finish(d->held.layer.below);
}

static bool has_address(const struct tls_sans *sans, const char *host)
{
    for (size_t i = 0; i < sans->ip_n; i++)
        if (strcmp(sans->ip[i], host) == 0)
            return true;
    return false;
}

static bool has_outbound_name(const struct tls_sans *sans)
{
    for (size_t i = 0; i < sans->dns_n; i++)
        if (outbound_is_host(slice_str(sans->dns[i])))
            return true;
    return false;
}

static struct layer *ask_names(const struct peer_san_options *opt, struct tls_sans *sans,
                               const char *host)
{
    static const struct layer_ops ops = {deferred_feed, deferred_emit, deferred_pending, san_close};
    struct peer_san *d = mem_zalloc(sizeof(*d));
    *d = (struct peer_san){.held.layer.ops = &ops, .opt = *opt, .sans = *sans};
    buf_append_slice(&d->name, opt->who.name);
    d->opt.who.name = buf_slice(&d->name);
    d->opt.peer = NULL;
    d->lookup = verify_host_start(
        opt->loop, &(struct verify_host_options){.address = host,
                                                 .names = (const char *const *)sans->dns,
                                                 .name_count = sans->dns_n,
                                                 .resolve = getaddrinfo,
                                                 .names_of = verify_host_reverse_lookup,
                                                 .found = on_found,
                                                 .arg = d});
    return &d->held.layer;
}

struct layer *peer_san_verify(const struct peer_san_options *opt)
{
    char host[INET6_ADDRSTRLEN + 1];
    struct tls_sans sans;
    tls_peer_sans(opt->peer, &sans);
    host_of(opt->who.address, host);
    bool known = has_address(&sans, host) || sans.ip_n + sans.dns_n == 0 ||
                 has_outbound_name(&sans) || (opt->behind_sshd && io_ip_is_own(host));
    if (!known && sans.dns_n > 0)
        return ask_names(opt, &sans, host);
    if (!known) {
        AUTO(buf_fini) struct buf text = {0};
        buf_append_str(&text, "x509: certificate is valid for ");
        append_list(&text, sans.ip, sans.ip_n, ", ", "");
        buf_printf(&text, ", not %s", host);
        buf_append_u8(&text, '\0');
        refuse(opt, (const char *)text.p);
    }
    tls_sans_fini(&sans);
    return known ? opt->serve(opt->arg, &opt->who) : NULL;
}
