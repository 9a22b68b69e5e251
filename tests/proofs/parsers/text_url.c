/* URLs and lists of URLs, such as those in a peer's hello, for all inputs.
 *
 * The list's array is checked for its bounds. Its elements are assumed to be the URLs that insert
 * has stored, because the models of realloc and memmove forget the contents. */
#include "lib/text.h"
/* The models must come first. */
#include "core/text/url.h"

STUBS(slice_skip, slice_eq_fold);

static bool is_list(const struct conf_urls *urls)
{
    if (urls->n == 0)
        return !urls->v;
    return urls->n <= CONF_URLS_MAX && can_write(urls->v, urls->n * sizeof(*urls->v)) &&
           __CPROVER_DYNAMIC_OBJECT(urls->v) && __CPROVER_POINTER_OFFSET(urls->v) == 0;
}

static struct conf_urls any_list(void)
{
    uint8_t n = any_up_to(CONF_URLS_MAX);
    struct conf_url *v = (struct conf_url *)any_bytes(n * sizeof(*v));
    return (struct conf_urls){n > 0 ? v : NULL, n};
}

static void havoc_list(struct conf_urls *urls)
{
    CHECK(is_list(urls));
    *urls = any_list();
}

#define LOOP_split_scheme_1     INDUCTION(i <= in.n, HAVOC(i))
#define LOOP_check_host_bytes_1 INDUCTION(i <= host.n, HAVOC(i))
#define LOOP_conf_url_parse_1   INDUCTION(i <= in.n, HAVOC(i))
#define LOOP_outbound_in_list_1 INDUCTION(true, havoc_slice(&urls))
#define LOOP_insert_1           INDUCTION(at <= urls->n, HAVOC(at), HAVOC(order))
#define LOOP_conf_urls_parse_1                                                                     \
    INDUCTION(more || urls.n > 0, havoc_slice(&in), havoc_list(&urls), more = any_bool())

#include "core/text/outbound.c"
#include "core/text/url.c"

static bool is_own_string(const char *s)
{
    return is_string(s) && __CPROVER_DYNAMIC_OBJECT(s) && __CPROVER_POINTER_OFFSET(s) == 0;
}

static bool is_url(const struct conf_url *url)
{
    return is_own_string(url->text) && is_own_string(url->host) && is_own_string(url->path);
}

static struct conf_url any_url(void)
{
    return (struct conf_url){ANY(enum conf_scheme), any_string(OBJECT_MAX), any_string(OBJECT_MAX),
                             any_string(OBJECT_MAX), ANY(uint16_t)};
}

char *mem_strdup(const char *s)
{
    CHECK(is_string(s));
    return any_string(OBJECT_MAX);
}

void *mem_realloc(void *p, size_t n)
{
    free(p);
    return any_bytes(n);
}

/* text_url_split.c proves this, for the same limit. */
char *url_copy_host(struct slice host)
{
    CHECK(is_slice(host) && host.n <= 1024);
    return any_string(OBJECT_MAX);
}

enum rc stub_split_scheme(struct slice in, struct slice *scheme, struct slice *rest,
                          struct err *err)
{
    *scheme = any_part_of(in);
    *rest = any_part_of(in);
    return ANY(enum rc);
}

enum rc stub_split_host(struct slice in, struct slice authority, struct slice *host, uint16_t *port,
                        struct err *err)
{
    CHECK(is_slice(in) && in.n <= URL_BYTES_MAX);
    *host = any_part_of(authority);
    HAVOC(*port);
    return ANY(enum rc);
}

enum rc stub_conf_url_parse(struct slice in, struct conf_url *out, struct err *err)
{
    CHECK(is_slice(in));
    if (any_bool())
        return any_failure();
    *out = any_url();
    return RC_OK;
}

int stub_compare_urls(const char *a, const char *b)
{
    CHECK(is_string(b));
    return ANY(int);
}

void stub_insert(struct conf_urls *urls, struct conf_url url)
{
    CHECK(urls->n < CONF_URLS_MAX && is_url(&url));
    havoc_list(urls);
    ASSUME(urls->n > 0);
}

void stub_conf_url_fini(struct conf_url *url)
{
    CHECK(is_url(url));
}

void stub_conf_urls_fini(struct conf_urls *urls)
{
    CHECK(is_list(urls));
    *urls = (struct conf_urls){0};
}

void prove_scheme(void)
{
    CADICAL();
    PLANTED("core/text/url.c", "found = i < in.n && ", "found = ");
    struct slice in = any_slice();
    struct slice scheme = {0};
    struct slice rest = {0};
    enum rc rc = split_scheme(in, &scheme, &rest, NULL);
    CHECK(is_slice(scheme) && scheme.n <= in.n && is_slice(rest) && rest.n <= in.n);
    REACH(rc == RC_OK && scheme.n > 0 && rest.n > 0);
}

void prove_host(void)
{
    PLANTED("core/text/url.c", "host.n - i < 3 ? host.n - i : 3", "3");
    struct slice authority = any_slice();
    struct slice host = {0};
    uint16_t port;
    enum rc rc = split_host(any_slice_of(any_up_to(URL_BYTES_MAX)), authority, &host, &port, NULL);
    CHECK(is_slice(host) && host.n <= authority.n);
    REACH(rc == RC_OK && port == PORT_MAX);
}

void prove_url(void)
{
    STUBS(split_scheme, split_host);
    PLANTED("core/text/url.c", "in.n > 1 && in.p", "in.n > 0 && in.p");
    struct conf_url url = {0};
    enum rc rc = conf_url_parse(any_slice(), &url, NULL);
    CHECK(rc == RC_OK ? is_url(&url) : !url.text && !url.host && !url.path);
    REACH(rc == RC_OK && url.scheme == CONF_HTTPS);
    REACH(rc == RC_OK && url.scheme == CONF_UNIX);
}

void prove_list(void)
{
    STUBS(conf_url_parse, insert, conf_urls_fini);
    PLANTED("core/text/url.c", "item.n + more", "item.n + 1");
    struct conf_urls urls = {0};
    enum rc rc = conf_urls_parse(any_slice(), &urls, NULL);
    CHECK(is_list(&urls) && (rc == RC_OK) == (urls.n > 0));
    REACH(urls.n == CONF_URLS_MAX);
}

void prove_insert(void)
{
    STUBS(compare_urls, conf_url_fini);
    PLANTED("core/text/url.c", "(urls->n + 1) * sizeof", "urls->n * sizeof");
    struct conf_urls urls = any_list();
    ASSUME(urls.n < CONF_URLS_MAX); /* stub_insert checks this */
    insert(&urls, any_url());
    CHECK(is_list(&urls) && urls.n > 0);
    REACH(urls.n == CONF_URLS_MAX);
}

void prove_outbound(void)
{
    PLANTED("core/text/outbound.c", "host.n > suffix.n && ", "");
    int order = compare_urls(any_string(OBJECT_MAX), any_string(OBJECT_MAX));
    bool found = outbound_in_list(any_slice());
    REACH(order == 1 && found);
}
