/* fuzz: ssh/client */
/* A line as each kind of URL, and the rest as the answer of the proxy that it names: what comes of
 * that is the same whether it arrives at once or byte by byte. */
#include "net/stream/proxy_connect.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/text/host_pattern.h"
#include "ssh/client/url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct outcome {
    struct layer above;
    size_t passed;
    bool opened;
    bool failed;
};

static enum rc above_feed(struct layer *l, struct slice in)
{
    CONTAINER_OF(l, struct outcome, above)->passed += in.n;
    return RC_OK;
}

static void above_close(struct layer *l, enum rc why)
{
    (void)l;
    (void)why;
}

static void wake(struct layer_below *b)
{
    (void)b;
}

static struct layer *on_opened(void *arg)
{
    struct outcome *o = arg;
    o->opened = true;
    return &o->above;
}

static void on_failed(void *arg, enum rc rc, const char *why)
{
    must(rc != RC_OK);
    ((struct outcome *)arg)->failed = *why;
}

static struct outcome answer(const struct proxy_connect_url *proxy, struct slice in, size_t piece)
{
    static const struct layer_ops ops = {above_feed, .close = above_close};
    struct outcome o = {.above.ops = &ops};
    struct layer_below below = {wake};
    struct layer *l = proxy_connect_new(proxy, &proxy->addr,
                                        (struct proxy_connect_callbacks){&o, on_opened, on_failed});
    l->below = &below;
    while (in.n > 0 && l->ops->feed(l, slice_of(in.p, piece)) == RC_OK)
        in = slice_skip(in, piece);
    l->ops->close(l, RC_END);
    must(o.opened != o.failed);
    return o;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    if (!end || size > PROXY_CONNECT_RESPONSE_MAX)
        return 0;
    AUTO(mem_free_at) char *url = mem_printf("%.*s", (int)(end - data), (const char *)data);
    AUTO(arena_fini) struct arena arena = {0};
    struct slice rest = slice_skip(slice_of(data, size), (size_t)(end - data) + 1);
    struct host_url parts;
    struct tunnel_seed seed;
    struct proxy_connect_url proxy;
    const char *key;
    if (tunnel_url_parse(&(struct tunnel_url){url}, &arena, &parts, &key, NULL) == RC_OK)
        must(*parts.addr.name && *parts.addr.name != '-');
    char name[ADDRESS_NAME_MAX];
    if (host_pattern_expand("%h", url, name, NULL) == RC_OK)
        must(*name && *name != '-' && !strpbrk(name, " \n\"'$`;&|<>()*?@,/\\"));
    if (tunnel_seed_parse(url, &seed, NULL) == RC_OK)
        must(seed.addr.is_path || seed.addr.port > 0);
    if (proxy_connect_parse(url, &proxy, NULL) != RC_OK)
        return 0;
    struct outcome whole = answer(&proxy, rest, rest.n);
    struct outcome split = answer(&proxy, rest, 1);
    must(whole.opened == split.opened && whole.passed == split.passed);
    return 0;
}
