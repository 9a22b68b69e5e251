/* member_metrics - reads a member's metrics page. */
#include "net/fetch/get.h"
#include "setup/attendant/inner.h"

const char *members_fetch_metrics(struct turn *t, const char *url, uint64_t deadline_ns)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
    AUTO(buf_fini) struct buf page = {0};
    struct err ignored = {0};
    const struct tls_options files = identity_options(&t->a->identity);
    const struct fetch_get_options get = {"/metrics", .tls = tls_new(&files, &ignored)};
    fetch_endpoint_parse(slice_str(url), &at);
    (void)!fetch_get(&t->a->loop, &at, &get, deadline_ns, &page, &ignored);
    tls_destroy(get.tls);
    return arena_string(&t->calls.arena, buf_slice(&page));
}
