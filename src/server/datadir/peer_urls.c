#include "server/datadir/peer_urls.h"

#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "db/member/address.h"

#include <netdb.h>

bool peer_urls_equal(const struct conf_urls *urls, const struct pb_member *m)
{
    size_t matched = 0;
    for (size_t i = 0; i < urls->n; i++) {
        size_t k = 0;
        while (k < m->peer_urls_n && !slice_eq(slice_str(urls->v[i].text), m->peer_urls[k]))
            k++;
        matched += k < m->peer_urls_n;
    }
    return matched == urls->n && matched == m->peer_urls_n;
}

static struct addrinfo *resolve(const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all = NULL;
    return !outbound_is_host(slice_str(host)) && getaddrinfo(host, NULL, &hints, &all) == 0 ? all
                                                                                            : NULL;
}

static bool share_address(const char *host, const char *other_host)
{
    struct addrinfo *these = resolve(host);
    struct addrinfo *those = these ? resolve(other_host) : NULL;
    bool shared = false;
    for (const struct addrinfo *a = these; a; a = a->ai_next)
        for (const struct addrinfo *b = those; b; b = b->ai_next)
            shared |= a->ai_addrlen == b->ai_addrlen &&
                      memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0;
    if (these)
        freeaddrinfo(these);
    if (those)
        freeaddrinfo(those);
    return shared;
}

static bool resolves_equal(const struct conf_url *url, struct slice text)
{
    struct conf_url other;
    struct err unused = {0};
    if (slice_eq(slice_str(url->text), text))
        return true;
    if (conf_url_parse(text, &other, &unused) != RC_OK)
        return false;
    bool equal = url->scheme == other.scheme && url->port == other.port &&
                 !conf_url_is_socket(url) && share_address(url->host, other.host);
    conf_url_fini(&other);
    return equal;
}

bool peer_urls_resolve_equal(const struct conf_urls *urls, const struct pb_member *m)
{
    bool taken[CONF_URLS_MAX] = {0};
    if (urls->n != m->peer_urls_n || urls->n > CONF_URLS_MAX)
        return false;
    for (size_t i = 0; i < urls->n; i++) {
        size_t k = 0;
        while (k < urls->n && (taken[k] || !resolves_equal(&urls->v[i], m->peer_urls[k])))
            k++;
        if (k == urls->n)
            return false;
        taken[k] = true;
    }
    return true;
}

bool peer_urls_adopt(struct conf_urls *urls, const struct conf_urls *wanted)
{
    struct slice texts[CONF_URLS_MAX];
    struct conf_urls copy = {0};
    struct err unused = {0};
    for (size_t i = 0; i < wanted->n; i++)
        texts[i] = slice_str(wanted->v[i].text);
    AUTO(mem_free_at) char *list = address_join(texts, wanted->n);
    const struct pb_member member = {.peer_urls = texts, .peer_urls_n = wanted->n};
    if (!peer_urls_resolve_equal(urls, &member) ||
        conf_urls_parse(slice_str(list), &copy, &unused) != RC_OK)
        return false;
    conf_urls_fini(urls);
    *urls = copy;
    return true;
}

const char **peer_urls_texts(const struct conf_urls *urls)
{
    const char **texts = mem_calloc(urls->n, sizeof(*texts));
    for (size_t i = 0; i < urls->n; i++)
        texts[i] = urls->v[i].text;
    return texts;
}
