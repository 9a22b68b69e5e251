/* url - parses and compares the URLs in etcd's flags, such as --listen-client-urls. */
#ifndef MOAT_CORE_TEXT_URL_H
#define MOAT_CORE_TEXT_URL_H

#include "core/base/cc.h"
#include "core/base/err.h"
#include "core/base/slice.h"

#define CONF_URLS_MAX 64 /* maximum number of URLs in one list */

enum conf_scheme { CONF_HTTP, CONF_HTTPS, CONF_UNIX, CONF_UNIXS };

struct conf_url {
    enum conf_scheme scheme;
    char *text;    /* the whole URL */
    char *host;    /* the host without brackets, with its IPv6 zone decoded; "" for a Unix socket */
    char *path;    /* the path of a Unix socket; "" for http and https */
    uint16_t port; /* 0 if no number follows the colon; the kernel then picks a port */
};

/* A list of URLs, sorted by text and without duplicates. */
struct conf_urls {
    struct conf_url *v;
    size_t n;
};

/* Parse one URL. On failure, out is unchanged and err has etcd's error message. Returns RC_INVALID
 * for a malformed URL and RC_LIMIT for one that is too long. */
MUST_USE enum rc conf_url_parse(struct slice in, struct conf_url *out, struct err *err);
void conf_url_fini(struct conf_url *url);

/* Parse a comma-separated list of at least one URL. */
MUST_USE enum rc conf_urls_parse(struct slice in, struct conf_urls *out, struct err *err);

/* Move all URLs from `from` into `to`. Returns RC_LIMIT if the lists together have more than
 * CONF_URLS_MAX URLs. `from` is empty afterwards, also on failure. */
MUST_USE enum rc conf_urls_merge(struct conf_urls *to, struct conf_urls *from);
void conf_urls_fini(struct conf_urls *urls);

/* Reject a listen URL whose host is a name other than localhost, because a DNS lookup must not
 * decide where the server listens. */
MUST_USE enum rc conf_url_check_bind(const struct conf_url *url, struct err *err);

/* Reject an advertised URL that has an empty host. */
MUST_USE enum rc conf_url_check_host(const struct conf_url *url, struct err *err);

/* Return true if both URLs have the same scheme and address. localhost equals 127.0.0.1. */
bool conf_url_same(const struct conf_url *a, const struct conf_url *b);

static inline bool conf_url_is_tls(const struct conf_url *url)
{
    return url->scheme == CONF_HTTPS || url->scheme == CONF_UNIXS;
}

static inline bool conf_url_is_socket(const struct conf_url *url)
{
    return url->scheme == CONF_UNIX || url->scheme == CONF_UNIXS;
}

#endif
