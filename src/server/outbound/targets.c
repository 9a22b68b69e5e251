#include "server/outbound/targets.h"

#include "core/text/outbound.h"
#include "core/text/url_split.h"

static bool parse_https(struct slice url, struct address *out)
{
    return slice_is(url_take_scheme(&url), "https") &&
           outbound_address_parse(url_split(url, "/").host_port, out);
}

static bool has_address(const struct slice *urls, size_t n, const struct address *to)
{
    struct address at;
    for (size_t i = 0; i < n; i++)
        if (parse_https(urls[i], &at) && at.port == to->port &&
            slice_eq_fold(slice_str(at.name), slice_str(to->name)))
            return true;
    return false;
}

/* A member publishes its own client URLs, so only its peer URL proves that the name is its own. */
static bool has_name(const struct pb_member *m, const char *name)
{
    struct address at;
    for (size_t i = 0; i < m->peer_urls_n; i++)
        if (parse_https(m->peer_urls[i], &at) && slice_eq_fold(slice_str(at.name), slice_str(name)))
            return true;
    return false;
}

uint64_t outbound_targets_find(const struct members *list, const struct address *to)
{
    for (size_t i = 0; i < list->n && outbound_is_host(slice_str(to->name)); i++) {
        const struct pb_member *m = &list->v[i]->m;
        if (has_name(m, to->name) && (has_address(m->peer_urls, m->peer_urls_n, to) ||
                                      has_address(m->client_urls, m->client_urls_n, to)))
            return m->id;
    }
    return 0;
}

static bool find_client_address(const struct pb_member *m, struct address *out)
{
    for (size_t i = 0; i < m->client_urls_n; i++)
        if (parse_https(m->client_urls[i], out) && !address_host_is_localhost(out->name))
            return true;
    return false;
}

void outbound_targets_suggest(const struct members *list, uint64_t self,
                              struct outbound_reply *reply)
{
    for (size_t i = 0; i < list->n && reply->others_n < OUTBOUND_OTHERS_MAX; i++) {
        const struct pb_member *m = &list->v[i]->m;
        if (m->id != self && !outbound_in_urls(m->peer_urls, m->peer_urls_n) &&
            find_client_address(m, &reply->others[reply->others_n]))
            reply->others_n++;
    }
}
