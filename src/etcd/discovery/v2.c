/* v2 discovery. The token is the URL of a directory in the v2 keys API, which holds _config/size
 * and one key per member. */
#include "core/base/mem.h"
#include "etcd/client/v2_keys.h"
#include "etcd/discovery/registry.h"
#include "etcd/discovery/service_url.h"

#include <stdlib.h>

struct v2 {
    struct registry is;
    struct arena arena;
    struct service_url url;
    struct tls *tls;
    struct client_v2 *client;
    struct client_v2_failure failure;
};

static struct v2 *v2_of(struct registry *r)
{
    return CONTAINER_OF(r, struct v2, is);
}

static enum rc classify_result(const struct v2 *v, enum rc rc, struct err *err)
{
    const struct client_v2_failure *f = &v->failure;
    const char *said = *f->last.text ? f->last.text : (const char *)f->text.p;
    if (rc == RC_OK || rc == RC_CANCELED)
        return rc;
    if (rc == RC_MALFORMED || rc == RC_LIMIT)
        return err_set(
            err, RC_INVALID,
            "discovery: bad discovery endpoint: %s does not respond like the v2 keys API; check "
            "that --discovery is the token's full URL and that the server has the v2 API enabled",
            v->is.address);
    if (rc != RC_INVALID)
        return err_set(err, RC_AGAIN, "%s", said);
    if (f->code == CLIENT_V2_KEY_NOT_FOUND)
        return err_set(err, RC_NOT_FOUND,
                       "discovery: size key not found: the --discovery token is unknown to %s or "
                       "has expired; create a new token (/new?size=N)",
                       v->is.address);
    return err_set(err, RC_INVALID, "discovery: %s rejected the request%s: %s", v->is.address,
                   f->code == CLIENT_V2_UNAUTHORIZED ? " (see --discovery-user)" : "",
                   (const char *)f->text.p);
}

static enum rc call(struct v2 *v, struct client_v2_op op, struct arena *arena,
                    struct client_v2_event *out)
{
    op.prefix = (const char *)v->url.path.p;
    /* Use quorum reads, because a lagging server may not have this member's entry yet. */
    op.quorum = true;
    op.deadline_ns = search_deadline(v->is.search);
    return client_v2_keys(v->client, &op, arena, out, &v->failure);
}

static struct slice last_name(struct slice key)
{
    const uint8_t *slash = memrchr(key.p, '/', key.n);
    return slash ? slice_skip(key, (size_t)(slash + 1 - key.p)) : key;
}

static enum rc read_registrants(struct registry *r, struct registrants *out, struct err *err)
{
    struct v2 *v = v2_of(r);
    struct client_v2_event size;
    struct client_v2_event all;
    enum rc rc =
        call(v, (struct client_v2_op){.key = SLICE_INIT("_config/size")}, &out->arena, &size);
    if (rc == RC_OK)
        rc = call(v, (struct client_v2_op){0}, &out->arena, &all);
    if (rc != RC_OK)
        return classify_result(v, rc, err);
    out->size = size.node->value;
    out->index = all.index;
    out->v = arena_alloc(&out->arena, all.node->nodes_n * sizeof(*out->v));
    for (size_t i = 0; i < all.node->nodes_n; i++) {
        const struct client_v2_node *node = &all.node->nodes[i];
        struct slice id = last_name(node->key);
        if (!slice_eq(id, SLICE_LIT("_config")))
            out->v[out->n++] = (struct registrant){id, node->value, node->created_index};
    }
    return RC_OK;
}

static enum rc enter(struct registry *r, const struct registrant *self, struct err *err)
{
    struct v2 *v = v2_of(r);
    AUTO(arena_fini) struct arena arena = {0};
    struct client_v2_event made;
    enum rc rc = call(v,
                      (struct client_v2_op){.verb = CLIENT_V2_SET,
                                            .key = self->id,
                                            .value = self->value,
                                            .exists = CLIENT_V2_IF_MISSING},
                      &arena, &made);
    bool there = rc == RC_INVALID && v->failure.code == CLIENT_V2_NODE_EXISTS;
    return there ? RC_OK : classify_result(v, rc, err);
}

static enum rc await_change(struct registry *r, uint64_t index, uint64_t deadline_ns,
                            struct err *err)
{
    struct v2 *v = v2_of(r);
    struct blocking_loop *loop = &r->search->loop;
    AUTO(arena_fini) struct arena arena = {0};
    struct client_v2_event event;
    struct client_v2_watch *watch = client_v2_watch_new(
        v->client, &(struct client_v2_watch_options){.prefix = (const char *)v->url.path.p,
                                                     .recursive = true,
                                                     .after_index = index});
    enum rc rc = RC_AGAIN;
    while (rc == RC_AGAIN && blocking_now_ns() < deadline_ns) {
        rc = client_v2_watch_next(watch, &arena, &event, &v->failure);
        if (rc == RC_AGAIN && blocking_loop_wait(loop, deadline_ns, loop->stop_fd))
            rc = RC_CANCELED;
    }
    client_v2_watch_free(watch);
    if (rc == RC_OK || rc == RC_AGAIN || rc == RC_CANCELED)
        return rc == RC_AGAIN ? RC_OK : rc;
    /* Retry after any watch error, such as expired history. The next read reveals whether the error
     * is permanent. */
    return err_set(err, RC_AGAIN, "waiting for other nodes: %s",
                   *v->failure.last.text ? v->failure.last.text : (const char *)v->failure.text.p);
}

static void free_v2(struct registry *r)
{
    struct v2 *v = v2_of(r);
    client_v2_free(v->client);
    client_v2_failure_fini(&v->failure);
    tls_destroy(v->tls);
    arena_wipe(&v->arena);
    arena_fini(&v->arena);
    free(v);
}

static enum rc read_flags(struct v2 *v, struct service_url *proxy, struct err *err)
{
    const struct conf_discovery *d = &v->is.search->conf->discovery;
    struct err why = {0};
    if (service_url_parse(slice_str(d->url), false, &v->arena, &v->url, &why) == RC_OK &&
        v->url.path.n == 0)
        err_set(&why, RC_INVALID, "the URL has no token after the host");
    if (why.rc != RC_OK)
        return err_set(
            err, why.rc,
            "discovery: invalid URL: --discovery must be the URL that /new?size=N returned, but %s",
            why.text);
    if (!*d->proxy)
        return RC_OK;
    if (service_url_parse(slice_str(d->proxy), true, &v->arena, proxy, &why) == RC_OK && proxy->tls)
        err_set(&why, RC_UNSUPPORTED,
                "TLS to the proxy is not supported: use http://; an https discovery URL is still "
                "encrypted through the proxy");
    if (why.rc != RC_OK)
        return err_set(err, why.rc, "invalid proxy address (--discovery-proxy): %s", why.text);
    log_info(v->is.search->log, "running proxy with discovery", "proxy-url", BYTES(proxy->origin));
    return RC_OK;
}

struct registry *registry_v2_new(struct search *s, struct err *err)
{
    static const struct registry_ops ops = {read_registrants, enter, await_change, free_v2};
    struct v2 *v = mem_zalloc(sizeof(*v));
    struct service_url proxy = {0};
    v->is = (struct registry){.ops = &ops, .search = s, .once = true};
    if (read_flags(v, &proxy, err) == RC_OK)
        /* Set up TLS even for an http URL, which may redirect to https. */
        v->tls = search_tls(s, "http/1.1", err);
    if (!v->tls) {
        free_v2(&v->is);
        return NULL;
    }
    struct client_v2_options opt = {
        .user = v->url.user,
        .password = v->url.password,
        .tls = v->tls,
        .response_max = REGISTRY_ANSWER_MAX,
        .proxy = {.url = proxy.origin, .user = proxy.user, .password = proxy.password}};
    if (*s->conf->discovery.user)
        search_login(s, &opt.user, &opt.password);
    v->is.address = (const char *)v->url.origin.p;
    v->client = client_v2_new(&s->loop, &opt);
    client_v2_set_endpoints(v->client, &v->url.origin, 1);
    return &v->is;
}
