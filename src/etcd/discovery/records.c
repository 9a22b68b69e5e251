#include "etcd/discovery/records.h"

#include "core/base/mem.h"
#include "etcd/conf/peers.h"
#include "net/io/address.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* A peer URL, from an SRV record or from this member's configuration, and the addresses of its
 * host. */
struct peer_host {
    struct conf_url url;
    struct lookup *lookup; /* the pending address lookup, or NULL */
    struct addrinfo *addresses;
    bool self;
};

struct kind {
    const char *scheme;
    char *service; /* SRV service name, such as "etcd-server-ssl-blue" */
    struct records *all;
    struct lookup *lookup; /* the pending SRV lookup, or NULL */
    struct err err;
    size_t n;
    bool validated;
};

struct records {
    struct search *search;
    struct kind secure;
    struct kind plain;
    struct peer_host found[CONF_MEMBERS_MAX];
    size_t found_n;
    struct peer_host own[CONF_URLS_MAX]; /* this member's URLs, borrowed from the configuration */
    size_t own_n;
};

static bool is_same_name(const struct conf_url *a, const struct conf_url *b)
{
    size_t n = strlen(a->host);
    return a->port == b->port && strncasecmp(a->host, b->host, n) == 0 &&
           (b->host[n] == '\0' || strcmp(b->host + n, ".") == 0);
}

/* ---- DNS queries ---- */

static void add_record(struct kind *k, const struct srv *srv)
{
    struct records *r = k->all;
    struct conf_url url;
    /* Remove the trailing dot from the record's host. etcd does the same, and member IDs are
     * derived from the URL. */
    AUTO(mem_free_at)
    char *text =
        mem_printf("%s://%.*s:%u", k->scheme, (int)strlen(srv->host) - 1, srv->host, srv->port);
    if (srv->port == 0 || conf_url_parse(slice_str(text), &url, NULL) != RC_OK) {
        err_set(&k->err, RC_INVALID, "(the answer contains the invalid address %s)", text);
        return;
    }
    size_t i = 0;
    while (i < r->found_n && strcasecmp(r->found[i].url.text, url.text) != 0)
        i++;
    if (i == CONF_MEMBERS_MAX)
        err_set(&k->err, RC_LIMIT, "(the answer names more than %d members)", CONF_MEMBERS_MAX);
    if (i == r->found_n && i < CONF_MEMBERS_MAX)
        r->found[r->found_n++].url = url;
    else
        conf_url_fini(&url);
}

static void on_records(void *arg, const struct srv *all, size_t n, const struct err *why)
{
    struct kind *k = arg;
    k->lookup = NULL;
    k->n = n;
    k->validated = n > 0 && all[0].validated;
    if (why)
        k->err = *why;
    for (size_t i = 0; i < n; i++)
        add_record(k, &all[i]);
}

static void ask(struct records *r, struct kind *k, bool secure, srv_query_fn *fn)
{
    const struct conf_discovery *d = &r->search->conf->discovery;
    *k = (struct kind){.scheme = secure ? "https" : "http",
                       .service = mem_printf("etcd-server%s%s%s", secure ? "-ssl" : "",
                                             *d->service ? "-" : "", d->service),
                       .all = r};
    AUTO(mem_free_at) char *name = mem_printf("_%s._tcp.%s", k->service, d->domain);
    k->lookup = lookup_srv(r->search->loop.io, fn, name, on_records, k);
}

static void on_addresses(void *arg, int error, struct addrinfo *all)
{
    struct peer_host *p = arg;
    p->lookup = NULL;
    p->addresses = error ? NULL : all;
}

static void resolve(struct records *r, struct peer_host *places, size_t n, resolve_fn *fn)
{
    for (size_t i = 0; i < n; i++) {
        char port[8];
        snprintf(port, sizeof(port), "%u", places[i].url.port);
        places[i].lookup =
            lookup_host(r->search->loop.io, fn, places[i].url.host, port, on_addresses, &places[i]);
    }
}

static bool is_asking(const struct records *r)
{
    bool any = r->secure.lookup || r->plain.lookup;
    for (size_t i = 0; i < r->found_n; i++)
        any |= r->found[i].lookup != NULL;
    for (size_t i = 0; i < r->own_n; i++)
        any |= r->own[i].lookup != NULL;
    return any;
}

static enum rc await_answers(const struct records *r)
{
    struct blocking_loop *loop = &r->search->loop;
    while (is_asking(r))
        if (blocking_loop_wait(loop, BLOCKING_FOREVER, loop->stop_fd))
            return RC_CANCELED;
    return RC_OK;
}

/* ---- Validating the records ---- */

/* Return true if peers must authenticate with certificates. Records for plaintext peers must then
 * be rejected, because a forged record would bypass the authentication. */
static bool wants_proof(const struct search *s)
{
    const struct conf_urls *own = &s->conf->initial_advertise_peer_urls;
    bool secure = *s->conf->peer_tls.ca != '\0';
    for (size_t i = 0; s->joins && i < own->n; i++)
        secure &= conf_url_is_tls(&own->v[i]);
    return secure || conf_peers_need_certificates(s->conf);
}

static void log_answer(const struct records *r, const struct kind *k)
{
    if (k->n > 0)
        log_info(r->search->log, "discovery.srv_records", "service-name", STR(k->service),
                 "discovery-srv", STR(r->search->conf->discovery.domain), "records", U64(k->n),
                 "dnssec", STR(k->validated ? "validated" : "not validated"));
}

static enum rc check_answers(const struct records *r, struct err *err)
{
    const struct kind *secure = &r->secure;
    const struct kind *plain = &r->plain;
    bool proof = wants_proof(r->search);
    log_answer(r, secure);
    log_answer(r, plain);
    if (secure->err.rc == RC_NOT_FOUND && plain->err.rc == RC_NOT_FOUND)
        return err_set(err, RC_NOT_FOUND,
                       "error querying DNS SRV records for _%s %s; for _%s %s (--discovery-srv)",
                       secure->service, secure->err.text, plain->service, plain->err.text);
    const struct kind *failed = secure->err.rc != RC_OK && secure->err.rc != RC_NOT_FOUND ? secure
                                : plain->err.rc == RC_OK || plain->err.rc == RC_NOT_FOUND ? NULL
                                : proof && secure->n > 0 && plain->n == 0                 ? NULL
                                                                                          : plain;
    if (failed)
        return err_set(
            err, failed->err.rc,
            "error querying DNS SRV records for _%s %s; the member list cannot be determined",
            failed->service, failed->err.text);
    if (proof && plain->n > 0)
        return err_set(
            err, RC_INVALID,
            "bootstrap from DNS for %s has scheme mismatch: these members would be contacted "
            "without TLS, but peer certificates are required; list all members only in _%s",
            plain->service, secure->service);
    return RC_OK;
}

/* ---- Finding this member's record ---- */

static void address_text(const struct addrinfo *a, char out[IO_PEER_TEXT_MAX])
{
    struct io_sockaddr at = {.len = a->ai_addrlen};
    memcpy(&at.any, a->ai_addr, a->ai_addrlen < sizeof(at.un) ? a->ai_addrlen : sizeof(at.un));
    io_sockaddr_text(&at, out);
}

static bool is_same_host(const struct peer_host *record, const struct peer_host *own)
{
    char texts[2][IO_PEER_TEXT_MAX];
    for (const struct addrinfo *a = record->addresses; a; a = a->ai_next) {
        address_text(a, texts[0]);
        for (const struct addrinfo *b = own->addresses; b; b = b->ai_next) {
            address_text(b, texts[1]);
            if (strcmp(texts[0], texts[1]) == 0)
                return true;
        }
    }
    return is_same_name(&record->url, &own->url);
}

static enum rc check_record(const struct records *r, struct peer_host *record, struct err *err)
{
    const struct peer_host *mismatch = NULL;
    for (size_t i = 0; i < r->own_n; i++) {
        if (!is_same_host(record, &r->own[i]))
            continue;
        if (record->url.scheme == r->own[i].url.scheme)
            record->self = true;
        else
            mismatch = &r->own[i];
    }
    if (mismatch && !record->self)
        return err_set(err, RC_INVALID,
                       "bootstrap at %s from DNS for %s has scheme mismatch with expected peer %s",
                       record->url.text,
                       conf_url_is_tls(&record->url) ? r->secure.service : r->plain.service,
                       mismatch->url.text);
    if (!record->addresses)
        log_warn(r->search->log, "discovery.srv_host_unknown", "url", STR(record->url.text), "why",
                 STR("the SRV record's host name does not resolve yet; the host still counts as a "
                     "member"));
    return RC_OK;
}

static enum rc find_self(struct records *r, resolve_fn *fn, struct err *err)
{
    const struct conf *conf = r->search->conf;
    const struct peer_host *self = NULL;
    for (size_t i = 0; i < conf->initial_advertise_peer_urls.n; i++)
        if (!conf_url_is_socket(&conf->initial_advertise_peer_urls.v[i]))
            r->own[r->own_n++].url = conf->initial_advertise_peer_urls.v[i];
    resolve(r, r->own, r->own_n, fn);
    resolve(r, r->found, r->found_n, fn);
    enum rc rc = await_answers(r);
    for (size_t i = 0; i < r->found_n && rc == RC_OK; i++) {
        rc = check_record(r, &r->found[i], err);
        if (rc == RC_OK && r->found[i].self && self)
            rc = err_set(err, RC_INVALID,
                         "the SRV records %s and %s both point to this member, so other members "
                         "would count it twice: keep one record for each member",
                         self->url.text, r->found[i].url.text);
        self = r->found[i].self ? &r->found[i] : self;
    }
    if (rc != RC_OK || self)
        return rc;
    return err_set(err, RC_NOT_FOUND,
                   "cannot find local etcd member \"%s\" in SRV records: none of the %zu records "
                   "of %s points to the host and port of --initial-advertise-peer-urls (%s)",
                   conf->name, r->found_n, conf->discovery.domain,
                   conf->initial_advertise_peer_urls.v[0].text);
}

/* ---- Building the member list ---- */

static void write_members(const struct records *r, struct buf *out)
{
    const char *own = r->search->conf->name;
    unsigned next = 0;
    for (size_t i = 0; i < r->found_n; i++) {
        char number[16];
        do
            snprintf(number, sizeof(number), "%u", next++);
        while (strcmp(number, own) == 0);
        AUTO(mem_free_at)
        char *node = mem_printf("%s=%s", r->found[i].self ? own : number, r->found[i].url.text);
        log_info(r->search->log, "got bootstrap from DNS for etcd-server", "node", STR(node));
        buf_printf(out, "%s%s", i ? "," : "", node);
    }
    buf_append_u8(out, 0);
}

static void peer_host_fini(struct peer_host *p)
{
    if (p->lookup)
        lookup_cancel(p->lookup);
    if (p->addresses)
        freeaddrinfo(p->addresses);
}

static void kind_fini(struct kind *k)
{
    if (k->lookup)
        lookup_cancel(k->lookup);
    free(k->service);
}

enum rc records_find(struct search *s, const struct records_source *from, struct buf *out,
                     struct err *err)
{
    struct records *r = mem_zalloc(sizeof(*r));
    r->search = s;
    log_info(s->log, "discovery.begins", "discovery-srv", STR(s->conf->discovery.domain));
    ask(r, &r->secure, true, from->ask);
    ask(r, &r->plain, false, from->ask);
    enum rc rc = await_answers(r);
    if (rc == RC_OK)
        rc = check_answers(r, err);
    if (rc == RC_OK && s->joins)
        rc = find_self(r, from->resolve, err);
    if (rc == RC_OK)
        write_members(r, out);
    kind_fini(&r->secure);
    kind_fini(&r->plain);
    for (size_t i = 0; i < r->own_n; i++)
        peer_host_fini(&r->own[i]);
    for (size_t i = 0; i < r->found_n; i++) {
        peer_host_fini(&r->found[i]);
        conf_url_fini(&r->found[i].url);
    }
    free(r);
    return rc;
}
