#include "backup/store/location.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/percent.h"
#include "core/text/url_split.h"
#include "core/text/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define FORMS "s3://BUCKET/PREFIX or file:///DIRECTORY"

/* Append each segment of a path with a slash before it, except for empty segments and ".". */
static void append_segments(struct buf *out, struct slice path)
{
    while (path.n > 0) {
        struct slice segment = slice_take_until(&path, '/');
        if (segment.n == 0 || slice_is(segment, "."))
            continue;
        buf_append_u8(out, '/');
        buf_append_slice(out, segment);
    }
}

/* Apply each ".." at the start of *path to dir, which has no symbolic links. The URL then stays
 * valid if dir is deleted, or is closed to the writer's account. */
static struct slice go_up(struct slice dir, struct slice *path)
{
    for (struct slice rest = *path; slice_is(slice_take_until(&rest, '/'), ".."); *path = rest)
        while (dir.n > 0 && dir.p[--dir.n] != '/') {
        }
    return dir;
}

static char *file_url(const char *path)
{
    struct buf url = {0};
    buf_append_str(&url, "file://");
    for (const char *c = path; *c; c++) {
        /* A blank or a quotation mark at the end would be trimmed by the next parse. */
        if (*c == '%' || (!c[1] && strchr(" '\"", *c)))
            buf_printf(&url, "%%%02X", (unsigned)*c);
        else
            buf_append_u8(&url, (uint8_t)*c);
    }
    buf_append_u8(&url, 0);
    return (char *)url.p;
}

static enum rc parse_directory(struct slice path, struct backup_location *out, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (slice_has_byte(path, 0) || text_hidden(path))
        return err_set(err, RC_INVALID, "the backup directory %s contains an invisible character",
                       text_quote(path, quoted));
    if (path.p[0] == '~')
        return err_set(err, RC_INVALID,
                       "the backup directory %s begins with \"~\", which only a shell expands; "
                       "write the absolute path",
                       text_quote(path, quoted));
    struct buf absolute = {0};
    if (path.p[0] != '/') {
        AUTO(mem_free_at) char *current = getcwd(NULL, 0);
        if (!current)
            return err_set(err, RC_INVALID,
                           "cannot find the current directory: %s; write the absolute path of the "
                           "backup directory",
                           strerrordesc_np(errno));
        append_segments(&absolute, go_up(slice_str(current), &path));
    }
    append_segments(&absolute, path);
    if (absolute.n == 0)
        buf_append_u8(&absolute, '/');
    buf_append_u8(&absolute, 0);
    *out = (struct backup_location){.directory = (char *)absolute.p};
    out->url = file_url(out->directory);
    return RC_OK;
}

static enum rc parse_file_url(struct slice rest, struct backup_location *out, struct err *err)
{
    if (slice_has_prefix_fold(rest, SLICE_LIT("localhost/")))
        rest = slice_skip(rest, strlen("localhost"));
    if (!slice_has_prefix(rest, SLICE_LIT("/")))
        return err_set(err, RC_INVALID,
                       "a file URL needs three slashes and an absolute path, as in "
                       "file:///var/backups/etcd; write a relative path without \"file://\"");
    AUTO(buf_fini) struct buf path = {0};
    (void)percent_append(rest, &path); /* a "%" without two digits is part of the name */
    return parse_directory(buf_slice(&path), out, err);
}

/* More lenient than AWS's current rules, which old buckets and other servers do not follow. */
static bool is_bucket_name(struct slice name)
{
    for (size_t i = 0; i < name.n; i++)
        if (!isalnum(name.p[i]) && (i == 0 || !slice_has_byte(SLICE_LIT(".-_"), name.p[i])))
            return false;
    return name.n > 0 && name.n <= UINT8_MAX;
}

static enum rc check_prefix(struct slice prefix, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (prefix.n > BACKUP_LOCATION_PREFIX_MAX)
        return err_set(err, RC_INVALID, "the prefix in the s3:// URL is longer than %u bytes",
                       BACKUP_LOCATION_PREFIX_MAX);
    if (text_hidden(prefix) || !utf8_valid(prefix))
        return err_set(err, RC_INVALID, "the prefix %s contains an invisible or invalid character",
                       text_quote(prefix, quoted));
    for (struct slice rest = prefix; rest.n > 0;)
        if (slice_is(slice_take_until(&rest, '/'), ".."))
            return err_set(err, RC_INVALID,
                           "the prefix %s contains \"..\", which S3 servers treat inconsistently",
                           text_quote(prefix, quoted));
    return RC_OK;
}

static enum rc parse_s3_url(struct slice rest, struct backup_location *out, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (slice_has_byte(rest, '?'))
        return err_set(err, RC_INVALID,
                       "an s3:// URL cannot have a query; use --s3-endpoint and --s3-region");
    /* A secret key can contain a slash, so the "@" may come after the first slash. */
    bool has_password = slice_has_byte(slice_before(rest, '/'), ':') && slice_has_byte(rest, '@');
    struct slice bucket = slice_take_until(&rest, '/');
    if (has_password || slice_has_byte(bucket, '@'))
        return err_set(err, RC_INVALID,
                       "an s3:// URL cannot contain credentials; set AWS_ACCESS_KEY_ID and "
                       "AWS_SECRET_ACCESS_KEY instead");
    if (!is_bucket_name(bucket))
        return err_set(err, RC_INVALID,
                       "%s is not a bucket name; write s3://BUCKET/PREFIX, and give the server's "
                       "address with --s3-endpoint",
                       text_quote(bucket, quoted));
    enum rc rc = check_prefix(rest, err);
    if (rc != RC_OK)
        return rc;
    AUTO(buf_fini) struct buf path = {0};
    append_segments(&path, rest);
    buf_append_u8(&path, 0);
    const char *segments = (const char *)path.p;
    *out = (struct backup_location){.bucket = mem_printf("%.*s", (int)bucket.n, bucket.p)};
    out->prefix = *segments ? mem_printf("%s/", segments + 1) : mem_strdup("");
    out->url = mem_printf("s3://%s%s", out->bucket, segments);
    return RC_OK;
}

enum rc backup_location_parse(const char *text, struct backup_location *out, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    struct slice all = text_trim(slice_str(text ? text : ""));
    struct slice rest = all;
    struct slice scheme = all.n > 0 && all.p[0] != '/' ? url_take_scheme(&rest) : (struct slice){0};
    if (all.n == 0)
        return err_set(err, RC_INVALID, "the backup's URL is empty; expected " FORMS);
    if (slice_eq_fold(scheme, SLICE_LIT("s3")))
        return parse_s3_url(rest, out, err);
    if (slice_eq_fold(scheme, SLICE_LIT("file")))
        return parse_file_url(rest, out, err);
    if (scheme.p)
        return err_set(err, RC_INVALID,
                       "a backup cannot be stored at a URL with the scheme %s; expected " FORMS
                       " (give the address of an S3 server with --s3-endpoint)",
                       text_quote(scheme, quoted));
    /* A mistyped URL must not silently become a directory on the local disk. */
    if (slice_has_byte(slice_before(all, '/'), ':') ||
        slice_has_prefix_fold(all, SLICE_LIT("s3//")))
        return err_set(err, RC_INVALID,
                       "the backup's URL is malformed; expected " FORMS
                       " (write \"./\" before a directory name that contains a colon)");
    return parse_directory(all, out, err);
}

void backup_location_fini(struct backup_location *t)
{
    free(t->url);
    free(t->directory);
    free(t->bucket);
    free(t->prefix);
    *t = (struct backup_location){0};
}
