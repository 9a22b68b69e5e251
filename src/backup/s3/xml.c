#include "backup/s3/xml.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/cli/time_arg.h"
#include "core/text/percent.h"

#include <expat.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define PATH_BYTES_MAX 512u /* bounds the nesting of elements */

struct reader {
    XML_Parser parser;
    struct buf path;
    struct buf text;
    s3_element_fn *fn;
    void *arg;
    bool failed;
};

static void fail(struct reader *r)
{
    r->failed = true;
    XML_StopParser(r->parser, XML_FALSE);
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    struct reader *r = arg;
    const char *colon = strrchr(name, ':');
    (void)attributes;
    buf_printf(&r->path, "/%s", colon ? colon + 1 : name);
    buf_clear(&r->text);
    if (r->path.n > PATH_BYTES_MAX)
        fail(r);
}

static void on_text(void *arg, const char *text, int n)
{
    struct reader *r = arg;
    buf_append(&r->text, text, (size_t)n);
}

static void on_end(void *arg, const char *name)
{
    struct reader *r = arg;
    (void)name;
    if (!r->failed && !r->fn(r->arg, buf_slice(&r->path), buf_slice(&r->text)))
        fail(r);
    while (r->path.n > 0 && r->path.p[--r->path.n] != '/') {
    }
    buf_clear(&r->text);
}

/* S3 sends no document type, and its entities could expand to any size. */
static void on_doctype(void *arg, const char *name, const char *system, const char *public,
                       int has_subset)
{
    (void)name;
    (void)system;
    (void)public;
    (void)has_subset;
    fail(arg);
}

bool s3_xml_read(struct slice xml, s3_element_fn *fn, void *arg)
{
    /* Some servers send white space before the XML declaration, to keep the connection alive. */
    xml = text_trim_blanks(xml);
    if (xml.n == 0 || xml.n > INT_MAX)
        return false;
    struct reader r = {.parser = XML_ParserCreate(NULL), .fn = fn, .arg = arg};
    must(r.parser); /* only memory can be missing */
    XML_SetUserData(r.parser, &r);
    XML_SetElementHandler(r.parser, on_start, on_end);
    XML_SetCharacterDataHandler(r.parser, on_text);
    XML_SetStartDoctypeDeclHandler(r.parser, on_doctype);
    bool parsed = XML_Parse(r.parser, (const char *)xml.p, (int)xml.n, XML_TRUE) == XML_STATUS_OK;
    XML_ParserFree(r.parser);
    buf_fini(&r.path);
    buf_fini(&r.text);
    return parsed && !r.failed;
}

static int64_t time_of(struct slice text)
{
    int64_t ms = 0;
    return time_arg_absolute(text_trim_blanks(text), &ms) ? ms / 1000 : 0;
}

/* ---- Errors ---- */

static void copy_text(struct slice text, char *out, size_t size)
{
    text = text_trim_blanks(text);
    snprintf(out, size, "%.*s", (int)text.n, text.n > 0 ? (const char *)text.p : "");
}

static bool on_error_element(void *arg, struct slice path, struct slice text)
{
    struct s3_error *e = arg;
    if (slice_has_prefix(path, SLICE_LIT("/ErrorResponse/"))) /* from STS */
        path = slice_skip(path, strlen("/ErrorResponse"));
    if (slice_is(path, "/Error/Code"))
        copy_text(text, e->code, sizeof(e->code));
    else if (slice_is(path, "/Error/Message"))
        copy_text(text, e->message, sizeof(e->message));
    else if (slice_is(path, "/Error/Region"))
        copy_text(text, e->region, sizeof(e->region));
    else if (slice_is(path, "/Error/ServerTime"))
        e->server_time_s = time_of(text);
    return true;
}

bool s3_error_parse(struct slice xml, struct s3_error *out)
{
    *out = (struct s3_error){0};
    if (s3_xml_read(xml, on_error_element, out) && out->code[0])
        return true;
    *out = (struct s3_error){0};
    return false;
}

/* ---- Listings ---- */

struct page_reader {
    struct s3_page *page;
    size_t cap;
    struct s3_object object; /* the one that is being read */
    bool has_size;
    bool url_encoded;
};

static bool add_object(struct page_reader *r)
{
    struct s3_page *page = r->page;
    if (!r->object.key || !*r->object.key || !r->has_size)
        return false;
    if (page->count == r->cap) {
        r->cap = 2 * r->cap + 16;
        page->objects = mem_realloc(page->objects, r->cap * sizeof(*page->objects));
    }
    page->objects[page->count++] = r->object;
    r->object = (struct s3_object){0};
    r->has_size = false;
    return true;
}

static bool on_page_element(void *arg, struct slice path, struct slice text)
{
    struct page_reader *r = arg;
    struct slice word = text_trim_blanks(text);
    if (slice_take_until(&path, '/').n > 0 ||
        !slice_is(slice_take_until(&path, '/'), "ListBucketResult"))
        return false;
    if (slice_is(path, "Contents"))
        return add_object(r);
    if (slice_is(path, "Contents/Key"))
        r->object.key = arena_string(&r->page->texts, text);
    else if (slice_is(path, "Contents/Size"))
        r->has_size = value_digits(word, 10, INT64_MAX, &r->object.size) == RC_OK;
    else if (slice_is(path, "Contents/LastModified"))
        r->object.modified_s = time_of(word);
    else if (slice_is(path, "EncodingType"))
        r->url_encoded = slice_is(word, "url");
    else if (slice_is(path, "NextContinuationToken") && text.n > 0)
        r->page->next_token = arena_string(&r->page->texts, text);
    else if (slice_is(path, "IsTruncated"))
        return value_bool(word, &r->page->truncated, NULL) == RC_OK;
    return true;
}

/* A key with a NUL would look like a shorter key, so it stays encoded. */
static void decode_key(struct s3_object *object, struct arena *texts)
{
    struct slice encoded = slice_str(object->key);
    struct slice key =
        percent_decode(encoded, PERCENT_PLUS_IS_SPACE, arena_zalloc(texts, encoded.n + 1), NULL);
    if (!slice_has_byte(key, 0))
        object->key = (const char *)key.p;
}

bool s3_page_parse(struct slice xml, struct s3_page *out)
{
    struct page_reader r = {.page = out};
    *out = (struct s3_page){0};
    if (!s3_xml_read(xml, on_page_element, &r))
        return false;
    /* <EncodingType> can follow the keys, and is missing if the server ignored the parameter. */
    for (size_t i = 0; r.url_encoded && i < out->count; i++)
        decode_key(&out->objects[i], &out->texts);
    return true;
}

void s3_page_fini(struct s3_page *page)
{
    free(page->objects);
    arena_fini(&page->texts);
    *page = (struct s3_page){0};
}
