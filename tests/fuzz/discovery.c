/* fuzz: etcd/discovery */
/* Any bytes as a token's URL, as a proxy's answer to CONNECT, and, line by line, as a token's size
 * and entries. What counts as complete can stand for --initial-cluster. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "etcd/conf/cluster.h"
#include "etcd/discovery/registrants.h"
#include "etcd/discovery/service_url.h"
#include "net/stream/proxy_connect.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum rc above_feed(struct layer *l, struct slice in)
{
    (void)l;
    must(in.n > 0);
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
    static const struct layer_ops ops = {above_feed, .close = above_close};
    static struct layer above = {.ops = &ops};
    ++*(unsigned *)arg;
    return &above;
}

static void on_failed(void *arg, enum rc rc, const char *why)
{
    must(rc == RC_CLOSED && *why);
    ++*(unsigned *)arg;
}

static void as_answer(struct slice bytes)
{
    unsigned calls = 0;
    struct layer_below below = {wake};
    struct layer *l = proxy_connect_new_https(
        "a:1", SLICE_LIT(""), (struct proxy_connect_callbacks){&calls, on_opened, on_failed});
    l->below = &below;
    (void)l->ops->feed(l, bytes);
    l->ops->close(l, RC_END);
    must(calls == 1);
}

static void as_roster(struct slice bytes)
{
    struct registrant v[2 * CONF_MEMBERS_MAX];
    struct registrants r = {.size = slice_of(bytes.p, bytes.n > 0), .v = v};
    struct registrants_view view;
    AUTO(buf_fini) struct buf text = {0};
    struct conf_member *members;
    size_t n;
    for (bytes = slice_skip(bytes, r.size.n); bytes.n > 1 && r.n < ARRAY_LEN(v); r.n++) {
        const uint8_t *end = memchr(bytes.p + 1, '\n', bytes.n - 1);
        size_t length = end ? (size_t)(end - bytes.p) : bytes.n;
        v[r.n] = (struct registrant){slice_of(bytes.p, 1), slice_of(bytes.p + 1, length - 1), r.n};
        bytes = slice_skip(bytes, length + (end != NULL));
    }
    if (registrants_decide(&r, NULL, &view, NULL) != RC_OK || view.verdict != REGISTRANTS_COMPLETE)
        return;
    registrants_write(&r, view.found, &text);
    if (conf_members_parse(slice_str((const char *)text.p), &members, &n, NULL) != RC_OK)
        return;
    must(n == view.size);
    conf_members_free(members, n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice bytes = slice_of(data, size);
    AUTO(arena_fini) struct arena arena = {0};
    struct service_url service_url;
    if (service_url_parse(bytes, true, &arena, &service_url, NULL) == RC_OK)
        must(!strpbrk((const char *)service_url.origin.p, " \r\n@"));
    as_answer(bytes);
    as_roster(bytes);
    return 0;
}
