#include "backup/s3/s3.h"

#include "backup/s3/inner.h"
#include "backup/s3/sigv4.h"
#include "core/base/mem.h"

#include <stdlib.h>

#define S3_PAGE_BYTES_MAX (16u << 20)
/* A listing fails after so many pages in a row without a new key. AWS sends empty pages while it
 * skips deleted objects in a bucket with versioning. */
#define S3_EMPTY_PAGES_MAX    10000u
#define S3_REPEATED_PAGES_MAX 10u

enum rc s3_new(const struct s3_options *opt, int cancel_fd, struct s3 **out, struct err *err)
{
    struct s3 *c = mem_zalloc(sizeof(*c));
    enum rc rc = s3_settings_resolve(opt, &c->settings, err);
    if (rc != RC_OK) {
        free(c);
        return rc;
    }
    c->provider = s3_provider_new(opt, &c->settings);
    c->cancel_fd = cancel_fd;
    *out = c;
    return RC_OK;
}

struct s3 *s3_clone(const struct s3 *c, int cancel_fd)
{
    struct s3 *copy = mem_alloc(sizeof(*copy));
    *copy = (struct s3){.settings = c->settings,
                        .learned = c->learned,
                        .provider = s3_provider_share(c->provider),
                        .retry_ms = c->retry_ms,
                        .cancel_fd = cancel_fd};
    return copy;
}

void s3_free(struct s3 *c)
{
    if (!c)
        return;
    s3_link_close(&c->link);
    s3_credentials_fini(&c->credentials);
    s3_provider_release(c->provider);
    free(c);
}

void s3_set_retry(struct s3 *c, uint32_t retry_ms)
{
    c->retry_ms = retry_ms;
}

const struct s3_settings *s3_settings_of(const struct s3 *c)
{
    return &c->settings;
}

const char *s3_warning(const struct s3 *c)
{
    return c->learned.warning[0] ? c->learned.warning : NULL;
}

enum rc s3_put(struct s3 *c, const char *key, struct slice bytes, struct err *err)
{
    return s3_request_run(c, &(struct s3_request){S3_PUT, key, .body = bytes}, err);
}

enum rc s3_get(struct s3 *c, const char *key, size_t size_max, bool start_only, struct buf *out,
               struct err *err)
{
    const struct s3_request request = {S3_GET, key, .out = out, .out_max = size_max,
                                       .start_only = start_only};
    return s3_request_run(c, &request, err);
}

struct listing {
    const char *prefix;
    char *greatest; /* the greatest key so far, or the caller's start_after */
    char *token;    /* where the next page begins; if NULL, it begins after `greatest` */
    unsigned empty_pages;
    unsigned repeated_pages;
};

static enum rc read_page(struct s3 *c, const struct listing *l, struct s3_page *page,
                         struct err *err)
{
    AUTO(buf_fini) struct buf query = {0};
    AUTO(buf_fini) struct buf xml = {0};
    if (l->token)
        sigv4_append_parameter(&query, "continuation-token", l->token);
    /* Without this encoding, one key with a control character makes the XML invalid. */
    sigv4_append_parameter(&query, "encoding-type", "url");
    sigv4_append_parameter(&query, "list-type", "2");
    if (*l->prefix)
        sigv4_append_parameter(&query, "prefix", l->prefix);
    if (!l->token && *l->greatest)
        sigv4_append_parameter(&query, "start-after", l->greatest);
    const struct s3_request request = {S3_LIST, .query = buf_slice(&query), .out = &xml,
                                       .out_max = S3_PAGE_BYTES_MAX, .page = page};
    return s3_request_run(c, &request, err);
}

/* A listing that silently ends early would hide objects, so a lack of progress is an error. */
static enum rc advance(struct listing *l, const struct s3_page *page, struct err *err)
{
    const char *greatest = l->greatest;
    for (size_t i = 0; i < page->count; i++)
        if (strcmp(page->objects[i].key, greatest) > 0)
            greatest = page->objects[i].key;
    bool stuck = false;
    if (greatest != l->greatest) {
        char *copy = mem_strdup(greatest);
        free(l->greatest);
        l->greatest = copy;
        l->empty_pages = l->repeated_pages = 0;
    } else {
        stuck = !page->next_token || (l->token && strcmp(l->token, page->next_token) == 0) ||
                (page->count == 0 ? ++l->empty_pages > S3_EMPTY_PAGES_MAX
                                  : ++l->repeated_pages > S3_REPEATED_PAGES_MAX);
    }
    free(l->token);
    l->token = page->next_token ? mem_strdup(page->next_token) : NULL;
    if (stuck)
        return err_set(err, RC_INVALID,
                       "the server reports that the listing continues, but does not send the next "
                       "page; use a server that supports ListObjectsV2");
    return RC_OK;
}

enum rc s3_list(struct s3 *c, const char *prefix, const char *start_after,
                enum rc (*fn)(void *arg, const struct s3_object *object), void *arg,
                struct err *err)
{
    struct listing l = {.prefix = prefix, .greatest = mem_strdup(start_after)};
    enum rc rc = RC_OK;
    for (bool more = true; more && rc == RC_OK;) {
        AUTO(s3_page_fini) struct s3_page page = {0};
        rc = read_page(c, &l, &page, err);
        for (size_t i = 0; i < page.count && rc == RC_OK; i++) {
            const char *key = page.objects[i].key;
            if (slice_has_prefix(slice_str(key), slice_str(prefix)) && strcmp(key, start_after) > 0)
                rc = fn(arg, &page.objects[i]);
        }
        more = page.truncated;
        if (more && rc == RC_OK)
            rc = advance(&l, &page, err);
    }
    free(l.greatest);
    free(l.token);
    return rc;
}

enum rc s3_delete(struct s3 *c, const char *key, struct err *err)
{
    return s3_request_run(c, &(struct s3_request){S3_DELETE, key}, err);
}
