/* endpoints - compares endpoints, and derives a client directory's endpoints from a member list. */
#include "core/base/ip.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "net/fetch/endpoint.h"
#include "setup/profile/inner.h"

#include <strings.h>

bool endpoints_contain(const struct slice *v, size_t n, struct slice url)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint wanted;
    bool found = false;
    fetch_endpoint_parse(url, &wanted);
    for (size_t i = 0; i < n && !found && wanted.host && (wanted.tls || wanted.bare); i++) {
        AUTO(fetch_endpoint_fini) struct fetch_endpoint known;
        fetch_endpoint_parse(v[i], &known);
        found = known.host && ip_is_same_host(known.host, wanted.host) &&
                strcmp(known.port, wanted.port) == 0;
    }
    return found;
}

bool profile_knows_learner(const struct profile_settings *s, struct slice url)
{
    const struct slice standby = slice_str(s->standby_url);
    return endpoints_contain(s->learners, s->learners_n, url) ||
           endpoints_contain(&standby, standby.n > 0, url);
}

const char *profile_tunnel_urls(const struct profile_settings *s, struct arena *arena)
{
    AUTO(buf_fini) struct buf config = {0};
    const char *urls = "";
    (void)!atomic_file_read(s->tunnel, &config, NULL);
    for (const char *at = arena_string(arena, buf_slice(&config));
         (at = strstr(at, "\nLocalForward "));) {
        at += strcspn(at, " ") + 1;
        /* The members' certificates do not have the address 0.0.0.0. */
        bool is_local = slice_has_prefix(slice_str(at), SLICE_LIT("localhost:")) ||
                        slice_has_prefix(slice_str(at), SLICE_LIT("0.0.0.0:"));
        at += is_local ? strcspn(at, ":") : 0;
        urls = arena_printf(arena, "%s%shttps://%s%.*s", urls, *urls ? "," : "",
                            is_local ? "127.0.0.1" : "", (int)strcspn(at, " "), at);
    }
    return urls;
}

static bool is_loopback(struct slice url)
{
    static const uint8_t v6[16] = {[15] = 1};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint e;
    uint8_t ip[16];
    fetch_endpoint_parse(url, &e);
    size_t n = e.host ? ip_parse(e.host, ip) : 0;
    return (n == 4 && ip[0] == 127) || (n == 16 && memcmp(ip, v6, n) == 0) ||
           (e.host && strcasecmp(e.host, "localhost") == 0);
}

static bool is_advertised(const struct pb_member_list_response *r, struct slice url)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (endpoints_contain(r->members[i].client_urls, r->members[i].client_urls_n, url))
            return true;
    return false;
}

static bool is_current(const struct profile_settings *s, const struct pb_member_list_response *r,
                       struct slice url)
{
    return is_advertised(r, url) || (s->outbound_url && slice_is(url, s->outbound_url));
}

/* In another site, an outbound member's LAN address leads to a stranger. */
static void add_member(struct url_list *list, const struct pb_member *m, bool local)
{
    if (outbound_in_urls(m->peer_urls, m->peer_urls_n))
        return;
    for (size_t i = 0; i < m->client_urls_n; i++)
        if (endpoints_contain(list->v, list->n, m->client_urls[i]))
            return;
    for (size_t i = 0; i < m->client_urls_n && list->n < PROFILE_ENDPOINTS_MAX; i++) {
        if (profile_endpoint_valid(m->client_urls[i]) &&
            (local || !is_loopback(m->client_urls[i]))) {
            list->v[list->n++] = m->client_urls[i];
            return;
        }
    }
}

struct url_list endpoints_update(const struct profile_settings *s, struct slice answered,
                                 const struct pb_member_list_response *r, struct arena *arena)
{
    struct url_list list = {arena_alloc(arena, PROFILE_ENDPOINTS_MAX * sizeof(struct slice)), 0};
    bool local = is_loopback(answered);
    bool direct = false;
    for (size_t i = 0; i < s->endpoints_n; i++)
        direct |= is_current(s, r, s->endpoints[i]);
    for (size_t i = 0; i < s->endpoints_n; i++)
        if (!direct || slice_eq(s->endpoints[i], answered) || is_current(s, r, s->endpoints[i]))
            list.v[list.n++] = s->endpoints[i];
    for (size_t i = 0; direct && i < r->members_n; i++)
        if (!r->members[i].is_learner)
            add_member(&list, &r->members[i], local);
    return list;
}

void endpoints_rotate(struct url_list *list, struct slice url)
{
    for (size_t i = 1; i < list->n && !slice_eq(list->v[0], url); i++) {
        struct slice first = list->v[0];
        memmove(list->v, list->v + 1, (list->n - 1) * sizeof(first));
        list->v[list->n - 1] = first;
    }
}

struct url_list endpoints_of_learners(struct slice answered,
                                      const struct pb_member_list_response *r, struct arena *arena)
{
    struct url_list list = {arena_alloc(arena, PROFILE_ENDPOINTS_MAX * sizeof(struct slice)), 0};
    for (size_t i = 0; i < r->members_n; i++)
        if (r->members[i].is_learner)
            add_member(&list, &r->members[i], is_loopback(answered));
    return list;
}

bool endpoints_differ(const struct url_list *now, const struct slice *stored, size_t n)
{
    bool changed = now->n != n;
    for (size_t i = 0; !changed && i < n; i++)
        changed = !slice_eq(now->v[i], stored[i]);
    return changed;
}
