#include "server/run/announce.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/text/shell_quote.h"
#include "db/member/address.h"
#include "net/tls/own.h"
#include "server/datadir/bootstrap.h"

#include <inttypes.h>
#include <stdio.h>

/* Choose the URL for the example command in the startup banner. Use the listener's URL (`own`),
 * unless the server's certificate covers only an advertised URL. */
static const char *url_to_try(const struct conf *conf, const struct listening *at, const char *own)
{
    const struct conf_urls *urls = &conf->advertise_client_urls;
    const char *host = io_address_is_any(&at->address) ? "127.0.0.1" : at->address.host;
    if (!at->tls || at->address.kind == IO_ADDRESS_UNIX || tls_own_covers(at->tls->tls, host))
        return own;
    for (size_t i = 0; i < urls->n; i++)
        if (urls->v[i].scheme == CONF_HTTPS && tls_own_covers(at->tls->tls, urls->v[i].host))
            return urls->v[i].text;
    return own;
}

static void announce_to_people(const struct announce *a)
{
    const struct listening *first = NULL;
    char url[LISTENERS_URL_MAX];
    printf("moat %s, serving etcd's v3 API (%s)\n  data     %s\n", MOAT_VERSION, CONF_ETCD_VERSION,
           a->data);
    for (size_t i = 0; i < a->listeners->n; i++) {
        const struct listening *at = &a->listeners->v[i];
        if (at->role != LISTENERS_CLIENT)
            continue;
        listeners_url(at, false, url);
        printf("  clients  %s%s\n", url, at->mixed ? " (also without TLS)" : "");
        if (!first)
            first = at;
    }
    must(first);
    listeners_url(first, true, url);
    AUTO(mem_free_at) char *program = shell_word(a->program);
    AUTO(mem_free_at) char *endpoint = shell_word(url_to_try(a->conf, first, url));
    printf("  try      %s ctl --endpoints %s ", program, endpoint);
    if (first->tls && *a->conf->pki && first->tls->own.cert) {
        AUTO(mem_free_at) char *servers = mem_printf("%s/servers.pem", a->conf->pki);
        AUTO(mem_free_at) char *ca = shell_word(servers);
        printf("--cacert %s --cert YOURS.pem --key YOUR-KEY.pem ", ca);
    } else if (first->tls && first->tls->own.cert) {
        AUTO(mem_free_at) char *cert = shell_word(first->tls->own.cert);
        printf("--cacert %s ", cert);
    } else if (first->tls) {
        printf("--cacert CA.pem %s",
               *a->conf->client_tls.ca ? "--cert YOURS.pem --key YOUR-KEY.pem " : "");
    }
    printf("put hello world\n");
    fflush(stdout);
}

/* The event names match etcd 3.7. The "what" field repeats the message of older etcd versions, for
 * scripts that wait for that text in the log. */
void announce_published(const struct announce *a, struct log *log)
{
    const struct conf_urls *urls = &a->conf->advertise_client_urls;
    AUTO(buf_fini) struct buf what = {0};
    buf_printf(&what, "published {Name:%s ClientURLs:[", a->conf->name);
    for (size_t i = 0; i < urls->n; i++)
        buf_printf(&what, "%s%s", i ? " " : "", urls->v[i].text);
    buf_printf(&what, "]} to cluster %" PRIx64, a->cluster_id);
    log_info(log, "published local member to cluster through raft", "local-member-id",
             HEX64(a->member_id), "cluster-id", HEX64(a->cluster_id), "name", STR(a->conf->name),
             "what", BYTES(buf_slice(&what)));
}

static void announce_listener(const struct listening *at, struct log *log)
{
    char url[LISTENERS_URL_MAX];
    listeners_url(at, false, url);
    if (!at->tls || at->mixed) {
        char plain[LISTENERS_URL_MAX];
        listeners_url(&(struct listening){.address = at->address}, false, plain);
        log_info(log, "serving client traffic insecurely; this is strongly discouraged!", "address",
                 STR(plain));
    }
    if (!at->tls)
        return;
    AUTO(mem_free_at)
    char *what = mem_printf("serving client requests on %s", url + strcspn(url, "/") + 2);
    log_info(log, "serving client traffic securely", "address", STR(url), "what", STR(what));
}

void announce_ready(const struct announce *a, struct log *log)
{
    const struct slice minor =
        slice_of(CONF_ETCD_VERSION, strlen(CONF_ETCD_VERSION) - strlen(".0"));
    log_info(log, "enabled capabilities for version", "cluster-version", BYTES(minor));
    log_info(log, "ready to serve client requests");
    for (size_t i = 0; i < a->listeners->n; i++)
        if (a->listeners->v[i].role == LISTENERS_CLIENT)
            announce_listener(&a->listeners->v[i], log);
    if (a->program)
        announce_to_people(a);
}

void announce_restored(const struct conf *conf, struct log *log)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct pb_member *members = bootstrap_members(conf, &arena);
    uint64_t self;
    uint64_t cluster;
    bootstrap_ids(conf, &self, &cluster);
    for (size_t i = 0; i < conf->member_count; i++) {
        AUTO(mem_free_at) char *urls = address_join(members[i].peer_urls, members[i].peer_urls_n);
        log_info(log, "added member", "cluster-id", HEX64(cluster), "added-peer-id",
                 HEX64(members[i].id), "added-peer-peer-urls", STR(urls));
    }
}
