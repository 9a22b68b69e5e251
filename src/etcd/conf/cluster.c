#include "etcd/conf/cluster.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "etcd/conf/source.h"
#include "etcd/conf/value.h"

#include <stdlib.h>

bool conf_discovers(const struct conf *conf)
{
    return conf_discovery_token(conf) || *conf->discovery.domain;
}

const char *conf_discovery_token(const struct conf *conf)
{
    const struct conf_discovery *d = &conf->discovery;
    return *d->url ? d->url : *d->token ? d->token : NULL;
}

const char *conf_cluster_token(const struct conf *conf)
{
    const char *token = conf_discovery_token(conf);
    return token ? token : conf->initial_cluster_token;
}

/* ---- Members ---- */

struct members {
    struct conf_member *v;
    size_t n;
};

/* Return the member with this name, adding the member if necessary. Returns NULL if the list is
 * full. */
static struct conf_member *find_member(struct members *all, struct slice name)
{
    size_t at = 0;
    int order = 1;
    while (at < all->n && (order = slice_cmp(slice_str(all->v[at].name), name)) < 0)
        at++;
    if (at < all->n && order == 0)
        return &all->v[at];
    if (all->n == CONF_MEMBERS_MAX)
        return NULL;
    all->v = mem_realloc(all->v, (all->n + 1) * sizeof(*all->v));
    memmove(&all->v[at + 1], &all->v[at], (all->n - at) * sizeof(*all->v));
    all->n++;
    all->v[at] = (struct conf_member){mem_printf("%.*s", (int)name.n, (const char *)name.p)};
    return &all->v[at];
}

/* Parse NAME=URL, and add the URL to the peer URLs of the member NAME. */
static enum rc add_member(struct members *all, struct slice pair, struct err *err)
{
    struct slice url = pair;
    struct slice name = text_trim(slice_take_until(&url, '='));
    struct conf_urls one = {0};
    struct err why = {0};
    if (conf_urls_parse(url, &one, &why) != RC_OK)
        return err_set(err, why.rc, "error setting up initial cluster: %s", why.text);
    struct conf_member *member = find_member(all, name);
    if (!member) {
        conf_urls_fini(&one);
        return err_set(err, RC_LIMIT, "--initial-cluster has more than %d members",
                       CONF_MEMBERS_MAX);
    }
    enum rc rc = conf_urls_merge(&member->peer_urls, &one);
    if (rc != RC_OK)
        return err_set(err, rc, "--initial-cluster has more than %d URLs for %s", CONF_URLS_MAX,
                       member->name);
    return RC_OK;
}

enum rc conf_members_parse(struct slice text, struct conf_member **out, size_t *n, struct err *err)
{
    struct members all = {0};
    while (text.n > 0) {
        struct slice pair = text_trim(slice_take_until(&text, ','));
        enum rc rc = pair.n ? add_member(&all, pair, err) : RC_OK;
        if (rc != RC_OK) {
            conf_members_free(all.v, all.n);
            return rc;
        }
    }
    *out = all.v;
    *n = all.n;
    return RC_OK;
}

void conf_members_free(struct conf_member *members, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        free(members[i].name);
        conf_urls_fini(&members[i].peer_urls);
    }
    free(members);
}

enum rc conf_set_cluster(struct conf *conf, const char *text, struct err *err)
{
    struct members all;
    enum rc rc = conf_members_parse(slice_str(text), &all.v, &all.n, err);
    if (rc != RC_OK)
        return rc;
    conf_members_free(conf->members, conf->member_count);
    free(conf->initial_cluster);
    conf->initial_cluster = mem_strdup(text);
    conf->members = all.v;
    conf->member_count = all.n;
    return RC_OK;
}

/* ---- Flags ---- */

/* Warn "FLAG has no effect without ..." for each flag in the NULL-terminated list `names` that has
 * a non-default value. */
static void note_unused(struct conf_values *values, const char *const *names, const char *without)
{
    for (; *names; names++) {
        const struct conf_flag *flag = conf_flag_find(slice_str(*names));
        const struct conf_value *given = conf_values_given(values, *names);
        if (given && *given->text && !conf_value_same(flag, given->text, flag->initial))
            conf_note(&values->notes, LOG_WARN, "%s has no effect without %s", given->where,
                      without);
    }
}

static void note_all_unused(struct conf_values *values, const struct conf *conf)
{
    static const char *const of_url[] = {"discovery-fallback", "discovery-proxy", NULL};
    static const char *const of_domain[] = {"discovery-srv-name", "discovery-srv-require-domain",
                                            NULL};
    static const char *const of_endpoints[] = {
        "discovery-dial-timeout", "discovery-insecure-transport", "discovery-keepalive-time",
        "discovery-keepalive-timeout", NULL};
    static const char *const of_token[] = {"discovery-cacert",
                                           "discovery-cert",
                                           "discovery-insecure-skip-tls-verify",
                                           "discovery-key",
                                           "discovery-password",
                                           "discovery-request-timeout",
                                           "discovery-user",
                                           NULL};
    const struct conf_discovery *d = &conf->discovery;
    const struct conf_value *token = conf_values_given(values, "initial-cluster-token");
    if (!*d->url)
        note_unused(values, of_url, "--discovery");
    if (!*d->domain)
        note_unused(values, of_domain, "--discovery-srv");
    if (!*d->token)
        note_unused(values, of_endpoints, "--discovery-endpoints");
    if (!conf_discovery_token(conf))
        note_unused(values, of_token, "--discovery or --discovery-endpoints");
    else if (token)
        conf_note(&values->notes, LOG_WARN,
                  "%s has no effect: with discovery, the IDs are derived from the discovery token",
                  token->where);
}

static enum rc check_members_file(const struct conf *conf, struct err *err)
{
    const char *conflict = NULL;
    if (*conf->initial_cluster || conf_discovers(conf))
        conflict = "--initial-cluster or discovery, which it replaces";
    else if (conf->force_new_cluster)
        conflict = "--force-new-cluster: use `moat recover`";
    else if (*conf->wal_dir)
        conflict = "--wal-dir, because a member's data must be kept or lost as a whole. To keep "
                   "--wal-dir, use --initial-cluster instead: then change the members with `moat "
                   "ctl member`, and restore a snapshot on every member, as with etcd";
    else if (conf->proxy.mode != CONF_PROXY_OFF)
        conflict = "--proxy";
    return conflict ? err_set(err, RC_INVALID, "--members-file cannot be used with %s", conflict)
                    : RC_OK;
}

/* Check that at most one method of finding the other members is configured. */
enum rc conf_check_discovery(struct conf_values *values, const struct conf *conf, struct err *err)
{
    const struct conf_discovery *d = &conf->discovery;
    bool endpoints = d->endpoints.n > 0;
    if ((*conf->initial_cluster != 0) + (*d->url != 0) + endpoints + (*d->domain != 0) > 1)
        return err_set(err, RC_INVALID,
                       "multiple discovery or bootstrap flags are set. Choose one of "
                       "\"initial-cluster\", \"discovery\", \"discovery-endpoints\" or "
                       "\"discovery-srv\"");
    if ((*d->token != 0) != endpoints)
        return err_set(err, RC_INVALID,
                       "both --discovery-token and --discovery-endpoints must be set");
    for (size_t i = 0; i < d->endpoints.n; i++)
        if (!*d->endpoints.v[i])
            return err_set(err, RC_INVALID,
                           "--discovery-endpoints must not contain empty endpoints");
    note_all_unused(values, conf);
    return *conf->members_file ? check_members_file(conf, err) : RC_OK;
}

/* If --initial-cluster is empty, derive it from --name and --initial-advertise-peer-urls. moat does
 * this even without --name. etcd does not, so without --name it refuses to start with non-default
 * peer URLs. */
static void derive_cluster(struct conf *conf)
{
    struct buf text = {0};
    if (*conf->initial_cluster)
        return;
    for (size_t i = 0; i < conf->initial_advertise_peer_urls.n; i++)
        buf_printf(&text, "%s%s=%s", i ? "," : "", *conf->name ? conf->name : "default",
                   conf->initial_advertise_peer_urls.v[i].text);
    buf_append_u8(&text, '\0');
    free(conf->initial_cluster);
    conf->initial_cluster = (char *)text.p;
}

void conf_resolve_cluster(struct conf_values *values, struct conf *conf)
{
    const struct conf_value *token = conf_values_given(values, "initial-cluster-token");
    struct err why = {0};
    /* Only warn about suspicious characters in the token. Existing clusters may have been created
     * with such a token, and their IDs are derived from it. */
    if (token && text_check(slice_str(token->text), &why) != RC_OK)
        conf_note(&values->notes, LOG_WARN, "%s is used unchanged, but %s", token->where, why.text);
    derive_cluster(conf);
    conf->cluster_err.rc = conf_members_parse(slice_str(conf->initial_cluster), &conf->members,
                                              &conf->member_count, &conf->cluster_err);
}

void conf_discovery_fini(struct conf_discovery *d)
{
    char *const texts[] = {d->url, d->proxy, d->token, d->domain, d->service,
                           d->ca,  d->cert,  d->key,   d->user,   d->password};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        free(texts[i]);
    conf_strings_fini(&d->endpoints);
}
