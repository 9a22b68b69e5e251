#include "etcd/conf/proxy.h"

#include "etcd/conf/value.h"

void conf_proxy_resolve(struct conf_values *values, struct conf *conf)
{
    static const char *const own[] = {
        "client-cert-file",   "client-key-file",        "proxy-dial-timeout", "proxy-failure-wait",
        "proxy-read-timeout", "proxy-refresh-interval", "proxy-write-timeout"};
    if (values->proxy && conf->proxy.mode == CONF_PROXY_OFF)
        conf->proxy.mode = CONF_PROXY_ON;
    if (conf_may_be_proxy(conf))
        return;
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        const struct conf_flag *flag = conf_flag_find(slice_str(own[i]));
        const struct conf_value *given = conf_values_given(values, own[i]);
        if (given && *given->text && !conf_value_same(flag, given->text, flag->initial))
            conf_note(&values->notes, LOG_WARN,
                      "%s has no effect on a member: it applies only to the v2 proxy (--proxy)",
                      given->where);
    }
}

bool conf_may_be_proxy(const struct conf *conf)
{
    return conf->proxy.mode != CONF_PROXY_OFF ||
           (*conf->discovery.url && conf->discovery.fallback == CONF_FALLBACK_PROXY);
}
