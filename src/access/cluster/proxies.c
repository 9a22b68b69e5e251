#include "access/cluster/proxies.h"

#include "access/rights/key_text.h"
#include "core/text/outbound.h"
#include "etcd/client/outbound_route.h"

#define MEMBER_MS 2000u /* how long a member that is down delays the command */

void access_proxies_add(struct access_cluster *c, const struct pb_diagnose_response *seen)
{
    for (size_t i = 0; seen && i < seen->trusted_proxies_n; i++) {
        const char *name = arena_string(&c->arena, seen->trusted_proxies[i]);
        if (*name && !texts_contain(c->proxies, name))
            texts_add(&c->proxies, &c->arena, name);
    }
}

/* Add the proxies of the member that answers. Returns its ID, or 0 after a failure. */
static uint64_t ask(struct calls *calls, struct access_cluster *c)
{
    struct pb_diagnose_response seen = {0};
    if (calls_run(calls, METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &seen) != RC_OK)
        return 0;
    access_proxies_add(c, &seen);
    return seen.header ? seen.header->member_id : 0;
}

/* Only an endpoint that the operator has given may get a password or a token. */
static bool ask_at(struct connection *link, struct slice url, uint64_t id, struct access_cluster *c)
{
    struct connect_settings to = link->settings;
    struct client_options opt;
    bool allowed = to.user.n + to.token.n == 0;
    for (size_t i = 0; i < to.endpoints_n; i++)
        allowed = allowed || slice_eq(to.endpoints[i], url);
    to.endpoints = &url;
    to.endpoints_n = 1;
    to.timeout_ms = outbound_route_timeout_ms(url, MEMBER_MS);
    if (!allowed || connect_client_options(&to, &opt, &(struct err){0}) != RC_OK)
        return false;
    AUTO(calls_fini) struct calls calls = {client_new(&link->loop, &opt), to.timeout_ms};
    bool answered = client_login(calls.client, &calls.status) == RC_OK && ask(&calls, c) == id;
    client_free(calls.client);
    return answered;
}

void access_proxies_read(struct connection *link, struct access_cluster *c,
                         struct access_remarks *warnings)
{
    if (c->server != ACCESS_SERVER_MOAT)
        return;
    uint64_t first = ask(&link->calls, c);
    for (size_t i = 0; i < c->members_n; i++) {
        const struct pb_member *m = &c->members[i];
        struct slice url = {0};
        bool answered = m->id == first;
        for (size_t k = 0; k < outbound_usable_urls(m->client_urls, m->client_urls_n) && !answered;
             k++) {
            if (!slice_has_prefix(m->client_urls[k], SLICE_LIT("https://")))
                continue; /* a proxy is recognized only by its certificate */
            url = m->client_urls[k];
            answered = ask_at(link, url, m->id, c);
        }
        if (!answered && url.n > 0)
            access_remark(warnings,
                          "cannot ask the member %s for its trusted proxies, which can act as "
                          "root. Check that %s is reachable and in --endpoints.",
                          key_text_word_str(&c->arena, m->name), key_text_word_str(&c->arena, url));
    }
}

struct access_model access_proxies_model(const struct access_cluster *c, struct arena *a)
{
    const struct access_model stored = access_cluster_model(c, a);
    struct access_model m = stored;
    m.users = arena_zalloc(a, (m.users_n + c->proxies.n + 1) * sizeof(*m.users));
    memcpy(m.users, stored.users, m.users_n * sizeof(*m.users));
    for (size_t i = 0; i < c->proxies.n; i++) {
        const struct slice name = slice_str(c->proxies.v[i]);
        const struct access_user *old = access_model_find(&stored, name);
        struct access_user *u = old ? &m.users[old - stored.users] : &m.users[m.users_n++];
        u->name = name;
        u->root_as_proxy = !u->may[ACCESS_MAY_ROOT];
        u->may[ACCESS_MAY_ROOT] = true;
    }
    access_model_finish(&m, a);
    return m;
}
