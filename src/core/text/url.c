#include "core/text/url.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/text/outbound.h"
#include "core/text/url_split.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define URL_BYTES_MAX 1024
#define PORT_MAX      65535

static const uint8_t *find_byte(struct slice s, char c)
{
    return s.n ? memchr(s.p, c, s.n) : NULL;
}

/* Set a parse error in the format of Go's net/url. */
static enum rc parse_err(struct slice in, struct err *err, const char *why)
{
    char quoted[TEXT_QUOTED_MAX];
    return err_set(err, RC_INVALID, "parse %s: %s", text_quote(in, quoted), why);
}

/* Like parse_err, but the reason quotes the invalid `part` of the URL, between the texts `before`
 * and `after`. */
static enum rc parse_err_at(struct slice in, const char *before, struct slice part,
                            const char *after, struct err *err)
{
    char quoted[2][TEXT_QUOTED_MAX];
    return err_set(err, RC_INVALID, "parse %s: %s %s%s", text_quote(in, quoted[0]), before,
                   text_quote(part, quoted[1]), after);
}

/* Split off the scheme, as Go's url.Parse does: a letter, then letters, digits or "+-.", then a
 * colon. */
static enum rc split_scheme(struct slice in, struct slice *scheme, struct slice *rest,
                            struct err *err)
{
    size_t i = 0;
    while (i < in.n && (isalnum(in.p[i]) || strchr("+-.", in.p[i])) && in.p[i] != '\0')
        i++;
    bool found = i < in.n && in.p[i] == ':';
    if (found && i == 0)
        return parse_err(in, err, "missing protocol scheme");
    found = found && isalpha(in.p[0]);
    *scheme = slice_of(in.p, found ? i : 0);
    *rest = found ? slice_skip(in, i + 1) : in;
    const uint8_t *colon = find_byte(in, ':');
    const uint8_t *slash = find_byte(in, '/');
    if (!found && colon && (!slash || colon < slash))
        return parse_err(
            in, err, "first path segment in URL cannot contain colon: add http:// at the start");
    return RC_OK;
}

/* Reject the characters that Go's url.Parse rejects in a host. moat also rejects percent escapes,
 * except in an IPv6 zone. */
static enum rc check_host_bytes(struct slice in, struct slice host, struct err *err)
{
    for (size_t i = 0; i < host.n; i++) {
        uint8_t c = host.p[i];
        if (c == '%' && !find_byte(host, '['))
            return parse_err_at(in, "invalid URL escape",
                                slice_of(host.p + i, host.n - i < 3 ? host.n - i : 3), "", err);
        if (c <= ' ' || strchr("\"<>\\^`{|}", c))
            return parse_err_at(in, "invalid character", slice_of(&host.p[i], 1), " in host name",
                                err);
    }
    return RC_OK;
}

static enum rc parse_port(struct slice in, struct slice port, uint16_t *out, struct err *err)
{
    uint64_t v = 0;
    if (port.n > 1 && value_digits(slice_skip(port, 1), 10, PORT_MAX, &v) != RC_OK)
        return parse_err_at(in, "invalid port", port, " after host", err);
    *out = (uint16_t)v;
    return RC_OK;
}

/* Split "HOST:PORT" or "[HOST]:PORT". */
static enum rc split_host(struct slice in, struct slice authority, struct slice *host,
                          uint16_t *port, struct err *err)
{
    enum rc rc = check_host_bytes(in, authority, err);
    if (rc != RC_OK)
        return rc;
    struct url_host parts = url_split_host(authority);
    struct slice tail = parts.tail;
    if (!parts.bracketed && slice_has_prefix(authority, SLICE_LIT("[")))
        return parse_err(in, err, "missing ']' in host");
    *host = parts.name;
    if (tail.n == 0)
        return err_set(err, RC_INVALID, "URL address does not have the form \"host:port\": %.*s",
                       (int)in.n, (const char *)in.p);
    if (tail.p[0] != ':')
        return parse_err_at(in, "invalid port", tail, " after host", err);
    return parse_port(in, tail, port, err);
}

static enum rc parse_web(struct slice in, struct slice rest, struct conf_url *out, struct err *err)
{
    struct slice host = {0};
    const char *text = (const char *)in.p;
    if (!slice_has_prefix(rest, SLICE_LIT("//")))
        return err_set(err, RC_INVALID, "URL address does not have the form \"host:port\": %.*s",
                       (int)in.n, text);
    struct url_parts parts = url_split(slice_skip(rest, 2), "/?#");
    if (parts.has_userinfo)
        return err_set(err, RC_INVALID, "URL must not contain a user name: %.*s", (int)in.n, text);
    enum rc rc = split_host(in, parts.host_port, &host, &out->port, err);
    if (rc != RC_OK)
        return rc;
    if (slice_has_prefix(parts.rest, SLICE_LIT("/")))
        return err_set(err, RC_INVALID, "URL must not contain a path: %.*s", (int)in.n, text);
    if (parts.rest.n > 0)
        return err_set(err, RC_INVALID, "URL must not contain a query or fragment: %.*s", (int)in.n,
                       text);
    out->host = url_copy_host(host);
    out->path = mem_strdup("");
    return RC_OK;
}

/* As in etcd, the host and path together form the socket path: unix://localhost:1 is the relative
 * path "localhost:1", and unix:///run/x is /run/x. */
static enum rc parse_socket(struct slice in, struct slice rest, struct conf_url *out,
                            struct err *err)
{
    if (slice_has_prefix(rest, SLICE_LIT("//")))
        rest = slice_skip(rest, 2);
    if (rest.n == 0)
        return err_set(err, RC_INVALID, "URL has no socket path: %.*s", (int)in.n,
                       (const char *)in.p);
    out->host = mem_strdup("");
    out->path = mem_printf("%.*s", (int)rest.n, (const char *)rest.p);
    return RC_OK;
}

enum rc conf_url_parse(struct slice in, struct conf_url *out, struct err *err)
{
    static const char *const names[] = {
        [CONF_HTTP] = "http",
        [CONF_HTTPS] = "https",
        [CONF_UNIX] = "unix",
        [CONF_UNIXS] = "unixs",
    };
    struct slice scheme = {0};
    struct slice rest = {0};
    in = text_trim(in);
    if (in.n > 1 && in.p[in.n - 1] == '/' && in.p[in.n - 2] != '/' &&
        !slice_has_prefix(in, SLICE_LIT("unix")))
        in.n--; /* drop the trailing slash that browsers add */
    if (in.n > URL_BYTES_MAX)
        return err_set(err, RC_LIMIT, "URL is longer than %d bytes", URL_BYTES_MAX);
    for (size_t i = 0; i < in.n; i++) {
        if (in.p[i] < ' ' || in.p[i] == 0x7f)
            return parse_err(in, err, "net/url: invalid control character in URL");
    }
    enum rc rc = split_scheme(in, &scheme, &rest, err);
    if (rc != RC_OK)
        return rc;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        if (scheme.n != strlen(names[i]) ||
            strncasecmp(names[i], (const char *)scheme.p, scheme.n) != 0)
            continue;
        struct conf_url url = {.scheme = (enum conf_scheme)i};
        rc = conf_url_is_socket(&url) ? parse_socket(in, rest, &url, err)
                                      : parse_web(in, rest, &url, err);
        if (rc != RC_OK)
            return rc;
        url.text = mem_printf("%s:%.*s", names[i], (int)rest.n, (const char *)rest.p);
        *out = url;
        return RC_OK;
    }
    return err_set(err, RC_INVALID, "URL scheme must be http, https, unix, or unixs: %.*s",
                   (int)in.n, (const char *)in.p);
}

void conf_url_fini(struct conf_url *url)
{
    free(url->text);
    free(url->host);
    free(url->path);
    *url = (struct conf_url){0};
}

/* An outbound member's name comes first, because clients use a member's first URL. */
static int compare_urls(const char *a, const char *b)
{
    int order = outbound_is_url(slice_str(b)) - outbound_is_url(slice_str(a));
    return order != 0 ? order : strcmp(a, b);
}

/* Insert the URL in sorted order. A duplicate is freed instead. */
static void insert(struct conf_urls *urls, struct conf_url url)
{
    size_t at = 0;
    int order = 1;
    while (at < urls->n && (order = compare_urls(urls->v[at].text, url.text)) < 0)
        at++;
    if (at < urls->n && order == 0) {
        conf_url_fini(&url);
        return;
    }
    urls->v = mem_realloc(urls->v, (urls->n + 1) * sizeof(*urls->v));
    memmove(&urls->v[at + 1], &urls->v[at], (urls->n - at) * sizeof(*urls->v));
    urls->v[at] = url;
    urls->n++;
}

enum rc conf_urls_parse(struct slice in, struct conf_urls *out, struct err *err)
{
    struct conf_urls urls = {0};
    for (bool more = true; more;) {
        const uint8_t *comma = find_byte(in, ',');
        struct slice item = slice_of(in.p, comma ? (size_t)(comma - in.p) : in.n);
        struct conf_url url;
        more = comma;
        in = slice_skip(in, item.n + more);
        if (text_trim(item).n == 0 && (more || urls.n > 0))
            continue; /* ignore an extra comma */
        enum rc rc = urls.n < CONF_URLS_MAX
                         ? conf_url_parse(item, &url, err)
                         : err_set(err, RC_LIMIT, "more than %d URLs", CONF_URLS_MAX);
        if (rc != RC_OK) {
            conf_urls_fini(&urls);
            return rc;
        }
        insert(&urls, url);
    }
    *out = urls;
    return RC_OK;
}

enum rc conf_urls_merge(struct conf_urls *to, struct conf_urls *from)
{
    enum rc rc = to->n + from->n <= CONF_URLS_MAX ? RC_OK : RC_LIMIT;
    for (size_t i = 0; rc == RC_OK && i < from->n; i++) {
        insert(to, from->v[i]);
        from->v[i] = (struct conf_url){0};
    }
    conf_urls_fini(from);
    return rc;
}

void conf_urls_fini(struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        conf_url_fini(&urls->v[i]);
    free(urls->v);
    *urls = (struct conf_urls){0};
}

enum rc conf_url_check_bind(const struct conf_url *url, struct err *err)
{
    char address[IP_TEXT_MAX];
    if (conf_url_is_socket(url) || strcmp(url->host, "localhost") == 0 ||
        ip_is_address(ip_without_zone(url->host, address)))
        return RC_OK;
    return err_set(err, RC_INVALID, "expected IP in URL for binding (%s)", url->text);
}

enum rc conf_url_check_host(const struct conf_url *url, struct err *err)
{
    if (conf_url_is_socket(url) || *url->host)
        return RC_OK;
    return err_set(err, RC_INVALID, "unexpected empty host (%s)", url->text);
}

static const char *host_or_loopback(const struct conf_url *url)
{
    return strcmp(url->host, "localhost") == 0 ? "127.0.0.1" : url->host;
}

bool conf_url_same(const struct conf_url *a, const struct conf_url *b)
{
    return a->scheme == b->scheme && a->port == b->port && strcmp(a->path, b->path) == 0 &&
           strcasecmp(host_or_loopback(a), host_or_loopback(b)) == 0;
}
