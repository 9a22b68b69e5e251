#include "etcd/conf/v2.h"

void conf_resolve_v2(const struct conf_values *values, struct conf *out)
{
    if (!conf_values_given(values, "enable-v2"))
        out->v2 = CONF_V2_LOCAL;
    else
        out->v2 = out->enable_v2 ? CONF_V2_LOCAL | CONF_V2_TLS | CONF_V2_PLAIN : 0;
}

void conf_as_etcd(struct conf *conf)
{
    conf->as_etcd = true;
    if (conf->v2 == CONF_V2_LOCAL && *conf->client_tls.ca)
        conf->v2 |= CONF_V2_TLS;
}
