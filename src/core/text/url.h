/* url - the URLs that etcd's flags take. */
#ifndef MOAT_CORE_TEXT_URL_H
#define MOAT_CORE_TEXT_URL_H

#include "core/base/cc.h"
#include "core/base/err.h"
#include "core/base/slice.h"

#define CONF_URLS_MAX 64 /* in one list; more is a mistake, not a cluster */

enum conf_scheme { CONF_HTTP, CONF_HTTPS, CONF_UNIX, CONF_UNIXS };

struct conf_url {
    enum conf_scheme scheme;
    char *text;    /* the whole URL */
    char *host;    /* without brackets, its zone decoded; "" for a socket */
    char *path;    /* of the socket; "" for http and https */
    uint16_t port; /* 0 when the URL has none after its colon: the system picks one */
};

/* Sorted by text, each text once. */
struct conf_urls {
    struct conf_url *v;
    size_t n;
};

/* Parse one URL. Fills out only on RC_OK; else err has etcd's sentence and rc is RC_INVALID. */
MUST_USE enum rc conf_url_parse(struct slice in, struct conf_url *out, struct err *err);
void conf_url_fini(struct conf_url *url);

/* Parse a comma-separated list, which must hold at least one URL. */
MUST_USE enum rc conf_urls_parse(struct slice in, struct conf_urls *out, struct err *err);

/* Move the URLs of from into to. RC_LIMIT: there would be too many. from is empty after. */
MUST_USE enum rc conf_urls_merge(struct conf_urls *to, struct conf_urls *from);
void conf_urls_fini(struct conf_urls *urls);

/* Refuse a host name in a listen URL: a DNS lookup must not decide where we listen. */
MUST_USE enum rc conf_url_check_bind(const struct conf_url *url, struct err *err);

/* Refuse an empty host in a URL that is advertised to others. */
MUST_USE enum rc conf_url_check_host(const struct conf_url *url, struct err *err);

/* Do both mean the same address? localhost is 127.0.0.1. */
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
