#include "setup/connect/settings.h"

struct connect_settings connect_settings_of(const char *user, struct tls_options tls)
{
    struct connect_settings s = {.tls = tls,
                                 .secure = tls.cacert || tls.cert || tls.key,
                                 .user = slice_str(user ? user : "")};
    (void)connect_split_user(&s);
    return s;
}

bool connect_split_user(struct connect_settings *s)
{
    if (s->user.n == 0 || s->token.n > 0 || s->password.n > 0)
        return true;
    if (!slice_has_byte(s->user, ':'))
        return false;
    s->password = s->user;
    s->user = slice_take_until(&s->password, ':');
    return true;
}

bool connect_has_dial_order(const struct connect_settings *s)
{
    const struct connect_dial_order *order = &s->dial_order;
    return order->n > 0 && order->endpoints == s->endpoints && order->endpoints_n == s->endpoints_n;
}

enum rc connect_client_options(const struct connect_settings *s, struct client_options *out,
                               struct err *err)
{
    *out = (struct client_options){.endpoints = s->endpoints,
                                   .endpoints_n = s->endpoints_n,
                                   .user = s->user,
                                   .password = s->password,
                                   .token = s->token,
                                   .secure = s->secure,
                                   .direct = s->direct,
                                   .dial_timeout_ms = s->timeout_ms,
                                   .keepalive_ms = s->keepalive_ms,
                                   .keepalive_timeout_ms = s->keepalive_timeout_ms,
                                   .send_max = s->send_max};
    if (connect_has_dial_order(s)) {
        out->endpoints = s->dial_order.urls;
        out->endpoints_n = s->dial_order.n;
    }
    if (s->ssh.fails_over && out->endpoints_n > 1 && s->user.n == 0) /* it also limits a login */
        out->dial_timeout_ms = CONNECT_FAILOVER_MS;
    if (!client_needs_tls(out))
        return RC_OK;
    out->tls = client_tls_new(&s->tls, err);
    return out->tls ? RC_OK : RC_INVALID;
}
