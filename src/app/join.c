#include "app/join.h"

#include "app/others.h"
#include "base/arena.h"
#include "client/page.h"
#include "tunnel/url.h"
#include "wire/etcd.h"
#include "wire/json_lex.h"

#include <inttypes.h>
#include <stdlib.h>

#define ASK_MS 5000u /* for the answers of one URL */

struct found {
    uint64_t cluster;
    struct arena arena;
    struct pb_member *v;
    size_t n;
};

static struct slice keep(struct arena *a, struct slice s)
{
    uint8_t *p = arena_alloc(a, s.n + 1);
    memcpy(p, s.p, s.n);
    return slice_of(p, s.n);
}

static struct slice *read_urls(struct json_lex *l, struct arena *a, size_t *n)
{
    struct slice *urls = arena_alloc(a, CONF_URLS_MAX * sizeof(*urls));
    struct buf scratch = {0};
    bool first = true;
    if (!json_take(l, '['))
        json_fail_unexpected(l, l->at);
    while (json_more(l, ']', &first)) {
        struct slice url = json_string(l, &scratch);
        if (*n < CONF_URLS_MAX && l->failed == RC_OK)
            urls[(*n)++] = keep(a, url);
    }
    buf_fini(&scratch);
    return urls;
}

/* A member as etcd has it there (snapshot/member_json.h). */
static void read_member(struct json_lex *l, struct arena *a, struct pb_member *m)
{
    struct buf name = {0};
    struct buf scratch = {0};
    bool first = true;
    bool negative;
    if (!json_take(l, '{'))
        json_fail_unexpected(l, l->at);
    while (json_more(l, '}', &first)) {
        struct slice key = json_name(l, &name);
        if (slice_eq_fold(key, SLICE_LIT("id"))) {
            struct slice id = json_peek(l) == '"' ? json_string(l, &scratch) : json_number(l);
            if (id.n == 0 || json_number_len(id) != id.n ||
                !json_number_whole(id, &negative, &m->id))
                json_fail_syntax(l, l->at, "an ID is no number");
        } else if (slice_eq(key, SLICE_LIT("peerURLs"))) {
            m->peer_urls = read_urls(l, a, &m->peer_urls_n);
        } else if (slice_eq(key, SLICE_LIT("clientURLs"))) {
            m->client_urls = read_urls(l, a, &m->client_urls_n);
        } else {
            json_skip(l, &scratch);
        }
    }
    buf_fini(&name);
    buf_fini(&scratch);
}

/* In the answer to a client the list is one field of several. */
static void skip_to_members(struct json_lex *l)
{
    AUTO(buf_fini) struct buf scratch = {0};
    bool first = true;
    while (json_more(l, '}', &first) && !slice_eq(json_name(l, &scratch), SLICE_LIT("members")))
        json_skip(l, &scratch);
}

static bool read_members(struct slice page, struct found *out)
{
    struct json_lex l = {.all = page};
    bool first = true;
    out->v = arena_zalloc(&out->arena, 64 * sizeof(*out->v));
    out->n = 0; /* another one may have said half of it */
    if (json_take(&l, '{'))
        skip_to_members(&l);
    if (!json_take(&l, '['))
        return false;
    while (json_more(&l, ']', &first) && out->n < 64)
        read_member(&l, &out->arena, &out->v[out->n++]);
    return l.failed == RC_OK && out->n > 0;
}

/* ---- Asking ---- */

struct asking {
    struct client_loop loop;
    struct tls *tls;
    uint64_t deadline_ns;
};

static enum rc get(struct asking *a, const char *url, struct client_page page, struct buf *out,
                   struct err *err)
{
    struct client_endpoint at;
    page.tls = a->tls;
    buf_clear(out);
    client_endpoint_parse(slice_str(url), &at);
    enum rc rc = client_page_get(&a->loop, &at, &page, a->deadline_ns, out, err);
    client_endpoint_fini(&at);
    return rc;
}

/* The cluster's ID is in /version, which an etcd does not say there. 0: it is none of ours. */
static uint64_t cluster_in(struct buf *version)
{
    static const char name[] = "\"moat_cluster\":\"";
    buf_append_u8(version, 0);
    const char *at = strstr((const char *)version->p, name);
    return at ? strtoull(at + sizeof(name) - 1, NULL, 16) : 0;
}

static enum rc ask_one(struct asking *a, const char *url, struct found *out, struct err *err)
{
    AUTO(buf_fini) struct buf version = {0};
    AUTO(buf_fini) struct buf page = {0};
    a->deadline_ns = client_deadline(ASK_MS);
    enum rc rc = get(a, url, (struct client_page){"/version"}, &version, err);
    if (rc != RC_OK)
        return rc;
    out->cluster = cluster_in(&version);
    if (out->cluster == 0 && !strstr((const char *)version.p, "\"etcdserver\""))
        return err_set(err, RC_MALFORMED,
                       "%s is no member: its /version is neither moat's nor etcd's; check the port",
                       url);
    if (out->cluster == 0)
        return err_set(
            err, RC_FOREIGN,
            "%s is an etcd, and moat is no member of a cluster of etcd's: `moat import --from` "
            "copies that while it runs",
            url);
    rc = get(a, url, (struct client_page){"/members"}, &page, err);
    if (rc != RC_OK || read_members(buf_slice(&page), out))
        return rc;
    /* A seed may be a URL for clients. */
    rc = get(a, url, (struct client_page){"/v3/cluster/member/list", SLICE_INIT("{}")}, &page, err);
    if (rc == RC_OK && !read_members(buf_slice(&page), out))
        rc = err_set(err, RC_MALFORMED, "%s does not say who the members are", url);
    return rc;
}

/* Ask the seeds and the others in turn, until one has said it. An etcd settles it, too. */
static enum rc ask_all(struct asking *a, const struct conf *conf, struct found *out,
                       struct err *why)
{
    enum rc rc = RC_NOT_FOUND;
    for (size_t i = 0; i < conf->seeds.n && rc != RC_OK && rc != RC_FOREIGN; i++) {
        const char *url;
        *why = (struct err){0};
        rc = tunnel_seed_url(conf->seeds.v[i], &out->arena, &url, why);
        if (rc == RC_OK)
            rc = ask_one(a, url, out, why);
    }
    for (size_t i = 0; i < conf->member_count && rc != RC_OK && rc != RC_FOREIGN; i++) {
        const struct conf_member *m = &conf->members[i];
        bool self = strcmp(m->name, conf->name) == 0;
        for (size_t k = 0; !self && k < m->peer_urls.n && rc != RC_OK; k++) {
            *why = (struct err){0}; /* the last one counts */
            rc = ask_one(a, m->peer_urls.v[k].text, out, why);
        }
    }
    return rc == RC_OK ? rc : err_set(why, rc, "--initial-cluster names no other member");
}

static enum rc find_members(const struct conf *conf, struct tls *tls, struct found *out,
                            struct err *why)
{
    struct asking a = {.tls = tls};
    enum rc rc = client_loop_init(&a.loop, why);
    if (rc == RC_OK)
        rc = others_route(a.loop.io, conf, why);
    if (rc == RC_OK)
        rc = ask_all(&a, conf, out, why);
    client_loop_fini(&a.loop);
    return rc;
}

/* ---- Comparing ---- */

static bool has_url(const struct conf_urls *urls, struct slice url)
{
    for (size_t i = 0; i < urls->n; i++)
        if (slice_eq(slice_str(urls->v[i].text), url))
            return true;
    return false;
}

static bool same_urls(const struct conf_urls *urls, const struct pb_member *m)
{
    for (size_t i = 0; i < m->peer_urls_n; i++)
        if (!has_url(urls, m->peer_urls[i]))
            return false;
    return m->peer_urls_n == urls->n;
}

static enum rc compare(const struct conf *conf, const struct found *found, uint64_t *member,
                       struct err *err)
{
    if (found->n != conf->member_count)
        return err_set(err, RC_INVALID,
                       "error validating peerURLs: member count is unequal: the cluster has %zu "
                       "members, and --initial-cluster names %zu; `member add` prints what to give",
                       found->n, conf->member_count);
    for (size_t i = 0; i < conf->member_count; i++) {
        const struct conf_member *m = &conf->members[i];
        size_t k = 0;
        while (k < found->n && !same_urls(&m->peer_urls, &found->v[k]))
            k++;
        if (k == found->n)
            return err_set(err, RC_INVALID,
                           "error validating peerURLs: unmatched member while checking PeerURLs: "
                           "no member of the cluster has those of %s (%s)",
                           m->name, m->peer_urls.v[0].text);
        if (strcmp(m->name, conf->name) == 0)
            *member = found->v[k].id;
    }
    return RC_OK;
}

/* What a member has said with its vote must outlive it: without its data it must not vote again.
 * Who has client URLs has run. member: our ID, should we have begun with these flags; who joined
 * has another one, but its URLs. */
static enum rc refuse_lost(const struct conf *conf, const struct found *found, uint64_t member,
                           struct err *err)
{
    for (size_t i = 0; i < found->n; i++) {
        const struct pb_member *m = &found->v[i];
        bool self = m->id == member || same_urls(&conf->initial_advertise_peer_urls, m);
        if (self && m->client_urls_n > 0)
            return err_set(err, RC_FOREIGN,
                           "member %" PRIx64 " has already been bootstrapped, and %s has no data: "
                           "mount its volume, or put its data back. If they are lost, `member "
                           "remove %" PRIx64 "`, `member add`, and start with what that prints",
                           m->id, conf->data_dir, m->id);
    }
    return RC_OK;
}

enum rc join_ask(const struct conf *conf, struct tls *tls, uint64_t *cluster, uint64_t *member,
                 struct err *err)
{
    struct found found = {0};
    struct err why = {0};
    enum rc rc = find_members(conf, tls, &found, &why);
    if (rc == RC_FOREIGN)
        err_set(err, rc, "%s", why.text);
    else if (rc != RC_OK)
        err_set(err, rc,
                "cannot fetch cluster info from peer urls: %s (--initial-cluster-state=existing, "
                "and %s has no data: if it had, is its volume mounted? A new cluster begins with "
                "--initial-cluster-state=new)",
                why.text, conf->data_dir);
    else
        rc = refuse_lost(conf, &found, *member, err);
    if (rc == RC_OK)
        rc = compare(conf, &found, member, err);
    *cluster = found.cluster;
    arena_fini(&found.arena);
    return rc;
}

enum rc join_check_new(const struct conf *conf, struct tls *tls, uint64_t member, struct err *err)
{
    struct found found = {0};
    struct err why = {0};
    enum rc rc = find_members(conf, tls, &found, &why);
    if (rc == RC_OK)
        rc = refuse_lost(conf, &found, member, err);
    else if (rc == RC_FOREIGN)
        err_set(err, rc, "%s", why.text);
    else
        rc = RC_OK; /* nobody is there yet, as usual */
    arena_fini(&found.arena);
    return rc;
}
