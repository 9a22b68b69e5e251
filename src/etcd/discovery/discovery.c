#include "etcd/discovery/discovery.h"

#include "etcd/discovery/records.h"
#include "etcd/discovery/registry.h"

static enum rc ask_registry(struct search *s, struct buf *out, struct err *err)
{
    struct err why = {0};
    struct registry *r =
        *s->conf->discovery.url ? registry_v2_new(s, &why) : registry_v3_new(s, &why);
    if (!r)
        return err_set(err, RC_INVALID, "%s", why.text);
    enum rc rc = registry_await_members(r, out, err);
    r->ops->free(r);
    return rc;
}

/* Run discovery, and append the members in the format of --initial-cluster, followed by a NUL. */
static enum rc search(struct search *s, struct buf *out, struct err *err)
{
    static const struct records_source dns = {srv_query, getaddrinfo};
    enum rc rc = search_open(s, err);
    if (rc == RC_OK)
        rc = *s->conf->discovery.domain ? records_find(s, &dns, out, err)
                                        : ask_registry(s, out, err);
    if (rc == RC_OK) /* check for a signal that arrived together with the last response */
        rc = search_sleep(s, 0);
    search_close(s);
    return rc;
}

/* Replace the advertised peer URLs with the URL of the member's SRV record. The other members know
 * this member by that URL, and derive its ID from it. */
static enum rc take_own_urls(struct conf *conf, struct err *err)
{
    for (size_t i = 0; i < conf->member_count; i++) {
        if (strcmp(conf->members[i].name, conf->name) != 0)
            continue;
        conf_urls_fini(&conf->initial_advertise_peer_urls);
        return conf_urls_parse(slice_str(conf->members[i].peer_urls.v[0].text),
                               &conf->initial_advertise_peer_urls, err);
    }
    return RC_OK;
}

enum rc discovery_join(struct conf *conf, uint64_t self, struct log *log, struct err *err)
{
    struct search s = {.conf = conf, .log = log, .joins = true, .self = self};
    AUTO(buf_fini) struct buf members = {0};
    enum rc rc = search(&s, &members, err);
    if (rc == RC_EXISTS && *conf->discovery.url && conf->discovery.fallback == CONF_FALLBACK_PROXY)
        conf->proxy.mode = CONF_PROXY_ON;
    if (rc == RC_OK)
        rc = conf_set_cluster(conf, (const char *)members.p, err);
    return rc == RC_OK && *conf->discovery.domain ? take_own_urls(conf, err) : rc;
}

enum rc discovery_find(const struct conf *conf, struct log *log, struct conf_urls *out,
                       struct err *err)
{
    struct search s = {.conf = conf, .log = log};
    AUTO(buf_fini) struct buf text = {0};
    struct conf_member *members = NULL;
    size_t n = 0;
    struct conf_urls urls = {0};
    enum rc rc = search(&s, &text, err);
    if (rc == RC_OK)
        rc = conf_members_parse(slice_of(text.p, text.n - 1), &members, &n, err);
    /* Stop when the URL list is full. The remaining URLs are not needed, because any one member can
     * supply the member list. */
    for (size_t i = 0; i < n && conf_urls_merge(&urls, &members[i].peer_urls) == RC_OK; i++)
        ;
    conf_members_free(members, n);
    if (rc == RC_OK)
        *out = urls;
    return rc;
}
