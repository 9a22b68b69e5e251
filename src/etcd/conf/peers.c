#include "etcd/conf/peers.h"

#include "core/base/ip.h"
#include "core/text/outbound.h"
#include "etcd/conf/cluster.h"

bool conf_peers_need_certificates(const struct conf *conf)
{
    const struct conf_urls *own = &conf->listen_peer_urls;
    bool needed = own->n > 0 && (conf->peer_tls.ask || *conf->peer_tls.ca);
    for (size_t i = 0; needed && i < own->n; i++)
        needed = conf_url_is_tls(&own->v[i]);
    return needed;
}

static bool is_routable_address(const char *host)
{
    static const uint8_t zeros[16];
    uint8_t ip[16];
    size_t n = ip_parse(host, ip);
    if (n == 4)
        return ip[0] != 127 && memcmp(ip, zeros, 4) != 0;
    return n == 16 && (memcmp(ip, zeros, 15) != 0 || ip[15] > 1);
}

const char *conf_peers_source_address(const struct conf *conf)
{
    const struct conf_urls *own = &conf->initial_advertise_peer_urls;
    for (size_t i = 0; conf->gates.on[CONF_GATE_SET_MEMBER_LOCAL_ADDR] && i < own->n; i++)
        if (is_routable_address(own->v[i].host))
            return own->v[i].host;
    return NULL;
}

bool conf_peers_is_outbound(const struct conf *conf)
{
    const struct conf_urls *own = &conf->initial_advertise_peer_urls;
    for (size_t i = 0; i < own->n; i++)
        if (outbound_is_host(slice_str(own->v[i].host)))
            return true;
    return false;
}

enum rc conf_peers_check_outbound(const struct conf *conf, struct err *err)
{
    if (!conf_peers_is_outbound(conf))
        return RC_OK;
    if (conf->initial_advertise_peer_urls.n > 1)
        return err_set(err, RC_INVALID,
                       "an outbound member's name (*" OUTBOUND_SUFFIX ") must be the only URL in "
                       "--initial-advertise-peer-urls");
    if (*conf->members_file || conf_discovers(conf))
        return err_set(err, RC_INVALID,
                       "%s names an outbound member, which %s cannot reach: advertise an address "
                       "that the other members can dial, or use `moat init` and `moat join`",
                       conf->initial_advertise_peer_urls.v[0].text,
                       *conf->members_file ? "--members-file" : "discovery");
    return RC_OK;
}
