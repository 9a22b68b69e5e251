#include "etcd/conf/advertise.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/route.h"
#include "etcd/conf/cluster.h"

#define PEER_FLAG   "initial-advertise-peer-urls"
#define CLIENT_FLAG "advertise-client-urls"

/* Return true if the advertised URL is the default one, and may be replaced with this machine's
 * address.
 *
 * If the operator has explicitly set the flag to its default value, etcd still replaces the URL.
 * moat does the same when started under the name etcd, but `moat server` keeps the explicit URL. */
static bool is_default(const struct conf_values *values, const char *flag,
                       const struct conf_urls *urls)
{
    const struct conf_value *given = conf_values_given(values, flag);
    return urls->n == 1 && strcmp(urls->v[0].text, conf_flag_find(slice_str(flag))->initial) == 0 &&
           (!given || !*given->text || values->as_etcd);
}

static bool replace(struct conf_values *values, const char *flag, const struct conf_urls *listen,
                    struct conf_urls *urls)
{
    char address[ROUTE_ADDRESS_MAX];
    if (!is_default(values, flag, urls) || listen->n == 0 ||
        strcmp(listen->v[0].host, "0.0.0.0") != 0 || !route_default_source(address))
        return false;
    AUTO(mem_free_at) char *url = mem_printf("http://%s:%u", address, listen->v[0].port);
    conf_note(&values->notes, LOG_INFO,
              "--%s has its default value, so this member advertises the address of the default "
              "route: %s",
              flag, url);
    conf_urls_fini(urls);
    enum rc rc = conf_urls_parse(slice_str(url), urls, NULL);
    must(rc == RC_OK);
    return true;
}

/* Return true if --initial-cluster lists the advertised peer URL. In that case, moat keeps a
 * default peer URL instead of replacing it with this machine's address. etcd replaces it, and then
 * fails to start because the URL no longer matches --initial-cluster. */
static bool is_listed(const struct conf *conf)
{
    struct conf_member *members = NULL;
    struct err unused = {0};
    size_t n = 0;
    bool listed = false;
    if (conf_members_parse(slice_str(conf->initial_cluster), &members, &n, &unused) != RC_OK)
        return false;
    for (size_t i = 0; i < n; i++)
        listed |=
            conf_url_same(&members[i].peer_urls.v[0], &conf->initial_advertise_peer_urls.v[0]);
    conf_members_free(members, n);
    return listed;
}

void conf_resolve_advertised(struct conf_values *values, struct conf *conf)
{
    if (!*conf->members_file && !is_listed(conf))
        conf->peer_url_from_route =
            replace(values, PEER_FLAG, &conf->listen_peer_urls, &conf->initial_advertise_peer_urls);
    replace(values, CLIENT_FLAG, &conf->listen_client_urls, &conf->advertise_client_urls);
}
