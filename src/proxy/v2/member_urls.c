#include "proxy/v2/member_urls.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/json_lex.h"
#include "core/text/json_write.h"
#include "core/text/outbound.h"

#include <stdlib.h>

static bool is_url(struct slice url)
{
    static const char *const schemes[] = {"http://", "https://", "unix:", "unixs:"};
    for (size_t i = 0; i < url.n; i++)
        if (url.p[i] <= ' ' || url.p[i] >= 0x7f)
            return false;
    for (size_t i = 0; i < ARRAY_LEN(schemes); i++)
        if (slice_has_prefix(url, slice_str(schemes[i])))
            return url.n > strlen(schemes[i]) && url.n <= URL_SET_URL_BYTES_MAX;
    return false;
}

bool url_set_add(struct url_set *urls, struct slice url)
{
    size_t at = 0;
    if (!is_url(url))
        return false;
    while (at < urls->n && slice_cmp(slice_str(urls->v[at]), url) < 0)
        at++;
    if (urls->n == URL_SET_MAX || (at < urls->n && slice_eq(slice_str(urls->v[at]), url)))
        return true;
    memmove(urls->v + at + 1, urls->v + at, (urls->n++ - at) * sizeof(*urls->v));
    urls->v[at] = mem_printf("%.*s", (int)url.n, (const char *)url.p);
    return true;
}

void url_set_drop_http(struct url_set *urls)
{
    size_t kept = 0;
    for (size_t i = 0; i < urls->n; i++) {
        if (slice_has_prefix(slice_str(urls->v[i]), SLICE_LIT("http://")))
            free(urls->v[i]);
        else
            urls->v[kept++] = urls->v[i];
    }
    urls->n = kept;
}

bool url_set_have(const struct url_set *urls, const char *url)
{
    for (size_t i = 0; i < urls->n; i++)
        if (strcmp(urls->v[i], url) == 0)
            return true;
    return false;
}

bool url_set_equal(const struct url_set *a, const struct url_set *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++)
        if (strcmp(a->v[i], b->v[i]) != 0)
            return false;
    return a->n == b->n;
}

char *url_set_text(const struct url_set *urls, const char *quote)
{
    struct buf text = {0};
    buf_append_u8(&text, '[');
    for (size_t i = 0; i < urls->n; i++)
        buf_printf(&text, "%s%s%s%s", i ? " " : "", quote, urls->v[i], quote);
    buf_append(&text, "]", 2);
    return (char *)text.p;
}

void url_set_fini(struct url_set *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        free(urls->v[i]);
    urls->n = 0;
}

void member_urls_fini(struct member_urls *r)
{
    url_set_fini(&r->peers);
    url_set_fini(&r->clients);
    r->incomplete = false;
}

/* Read a JSON array of URLs. With `strict`, an invalid URL is an error. Otherwise it is skipped, so
 * that the other URLs remain usable. */
static void read_urls(struct json_lex *l, bool strict, struct url_set *out)
{
    AUTO(buf_fini) struct buf scratch = {0};
    char quoted[TEXT_QUOTED_MAX];
    for (bool first = true; json_each(l, "[]", &first);) {
        size_t at = l->at;
        struct slice url = json_text(l, &scratch);
        if (l->failed == RC_OK && !url_set_add(out, url) && strict)
            json_fail(l, RC_MALFORMED, at, "%s is not a valid URL", text_quote(url, quoted));
    }
}

static bool has_outbound_name(const struct url_set *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        if (outbound_is_url(slice_str(urls->v[i])))
            return true;
    return false;
}

/* An outbound member is skipped, because another machine may have its LAN address. */
static void read_member(struct json_lex *l, struct member_urls *out)
{
    AUTO(buf_fini) struct buf scratch = {0};
    AUTO(url_set_fini) struct url_set peers = {0};
    AUTO(url_set_fini) struct url_set clients = {0};
    bool first = true;
    bool learner = false;
    json_expect(l, '{');
    while (json_more(l, '}', &first)) {
        struct slice name = json_name(l, &scratch);
        if (slice_eq_fold(name, SLICE_LIT("peerURLs")))
            read_urls(l, false, &peers);
        else if (slice_eq_fold(name, SLICE_LIT("clientURLs")))
            read_urls(l, false, &clients);
        else if (slice_eq_fold(name, SLICE_LIT("isLearner")) && json_take_word(l, "true"))
            learner = true;
        else
            json_skip(l, &scratch);
    }
    if (has_outbound_name(&peers))
        return;
    for (size_t i = 0; i < peers.n; i++)
        (void)url_set_add(&out->peers, slice_str(peers.v[i]));
    out->incomplete |= !learner && clients.n == 0;
    for (size_t i = 0; !learner && i < clients.n; i++)
        (void)url_set_add(&out->clients, slice_str(clients.v[i]));
}

static enum rc check_end(struct json_lex *l, const struct url_set *peers, struct err *err)
{
    (void)json_peek(l);
    if (l->at < l->all.n)
        json_fail_unexpected(l, l->at);
    /* The JSON lexer imitates the messages of Go's protobuf package. Remove their prefix. */
    const struct slice mark = SLICE_LIT("proto: ");
    bool marked = slice_has_prefix(slice_str(l->why), mark);
    if (l->failed != RC_OK)
        return err_set(err, RC_MALFORMED, "%s", l->why + (marked ? mark.n : 0));
    return peers->n > 0 ? RC_OK : err_set(err, RC_MALFORMED, "no peer URL is listed");
}

enum rc member_urls_read_members(struct slice text, struct member_urls *out, struct err *err)
{
    struct json_lex l = {.all = text};
    bool first = true;
    json_expect(&l, '[');
    while (json_more(&l, ']', &first))
        read_member(&l, out);
    enum rc rc = check_end(&l, &out->peers, err);
    if (rc != RC_OK)
        member_urls_fini(out);
    return rc;
}

enum rc member_urls_read_file(struct slice text, struct url_set *out, struct err *err)
{
    AUTO(buf_fini) struct buf scratch = {0};
    bool marked = slice_has_prefix(text, SLICE_LIT(JSON_MARK));
    struct json_lex l = {.all = slice_skip(text, marked ? sizeof(JSON_MARK) - 1 : 0)};
    bool first = true;
    json_expect(&l, '{');
    while (json_more(&l, '}', &first)) {
        if (slice_eq_fold(json_name(&l, &scratch), SLICE_LIT("PeerURLs")))
            read_urls(&l, true, out);
        else
            json_skip(&l, &scratch);
    }
    enum rc rc = check_end(&l, out, err);
    if (rc != RC_OK)
        url_set_fini(out);
    return rc;
}

void member_urls_write_file(const struct url_set *peers, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    json_begin_array(&w, "PeerURLs");
    for (size_t i = 0; i < peers->n; i++)
        json_put_value(&w, NULL, STR(peers->v[i]));
    json_finish(&w);
}
