#include "etcd/client/discover.h"

#include "core/base/mem.h"

#include <stdlib.h>

struct kind {
    const char *service;
    const char *scheme;
    struct arena *arena;
    struct lookup *lookup; /* NULL when the lookup has finished */
    struct client_endpoints found;
    struct err err;
};

static void on_found(void *arg, const struct srv *all, size_t n, const struct err *why)
{
    struct kind *k = arg;
    k->lookup = NULL;
    if (why)
        k->err = *why;
    k->found.v = arena_alloc(k->arena, n * sizeof(struct slice));
    for (; k->found.n < n; k->found.n++) {
        const struct srv *at = &all[k->found.n];
        k->found.v[k->found.n] =
            slice_str(arena_printf(k->arena, "%s://%s:%u", k->scheme, at->host, at->port));
        /* DNSSEC status; the same for all records of one response */
        k->found.validated = at->validated;
    }
}

static void begin(struct kind *k, struct io_loop *loop, const struct client_domain *of)
{
    char *name =
        mem_printf("_%s%s%s._tcp.%s", k->service, *of->service ? "-" : "", of->service, of->name);
    k->lookup = lookup_srv(loop, of->ask ? of->ask : srv_query, name, on_found, k);
    free(name);
}

static enum rc gather(const struct kind kinds[2], struct arena *arena, struct client_endpoints *out,
                      struct err *err)
{
    if (kinds[0].err.rc != RC_OK && kinds[1].err.rc != RC_OK)
        return err_set(err, RC_NOT_FOUND, "dns lookup errors: %s and %s", kinds[0].err.text,
                       kinds[1].err.text);
    *out = (struct client_endpoints){.validated = true};
    out->v = arena_alloc(arena, (kinds[0].found.n + kinds[1].found.n) * sizeof(struct slice));
    for (size_t i = 0; i < 2; i++) {
        for (size_t k = 0; k < kinds[i].found.n; k++) {
            out->v[out->n++] = kinds[i].found.v[k];
            out->validated &= kinds[i].found.validated;
        }
    }
    return RC_OK;
}

enum rc client_discover(struct blocking_loop *loop, const struct client_domain *of,
                        struct arena *arena, struct client_endpoints *out, struct err *err)
{
    struct kind kinds[] = {{"etcd-client-ssl", "https", arena}, {"etcd-client", "http", arena}};
    begin(&kinds[0], loop->io, of);
    begin(&kinds[1], loop->io, of);
    while (kinds[0].lookup || kinds[1].lookup)
        (void)blocking_loop_wait(loop, BLOCKING_FOREVER, -1);
    return gather(kinds, arena, out, err);
}

void client_drop_insecure(struct client_endpoints *all, struct buf *warnings)
{
    size_t kept = 0;
    for (size_t i = 0; i < all->n; i++) {
        if (slice_has_prefix(all->v[i], SLICE_LIT("https://")))
            all->v[kept++] = all->v[i];
        else
            buf_printf(warnings, "ignoring discovered insecure endpoint \"%.*s\"\n",
                       (int)all->v[i].n, (const char *)all->v[i].p);
    }
    all->n = kept;
}

const char *client_required_domain(const char *domain, const char *cacert, bool always)
{
    return always || !cacert || !*cacert ? domain : "";
}
