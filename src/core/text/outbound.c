#include "core/text/outbound.h"

#include "core/text/url_split.h"

bool outbound_is_host(struct slice host)
{
    const struct slice suffix = SLICE_LIT(OUTBOUND_SUFFIX);
    if (slice_has_suffix(host, SLICE_LIT(".")))
        host.n--;
    return host.n > suffix.n && slice_eq_fold(slice_skip(host, host.n - suffix.n), suffix);
}

bool outbound_is_url(struct slice url)
{
    (void)url_take_scheme(&url);
    return outbound_is_host(url_split_host(url_split(url, "/?#").host_port).name);
}

bool outbound_in_urls(const struct slice *urls, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (outbound_is_url(urls[i]))
            return true;
    return false;
}

bool outbound_in_list(struct slice urls)
{
    while (urls.n > 0)
        if (outbound_is_url(slice_take_until(&urls, ',')))
            return true;
    return false;
}

size_t outbound_usable_urls(const struct slice *client_urls, size_t n)
{
    return n > 0 && outbound_is_url(client_urls[0]) ? 1 : n;
}
