#include "etcd/conf/peers.h"

#include "core/base/ip.h"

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
