#include "server/reconcile/members_file.h"

#include "core/base/fnv.h"
#include "core/base/text.h"
#include "core/cli/time_arg.h"
#include "core/os/atomic_file.h"
#include "core/text/encoding.h"
#include "core/text/outbound.h"
#include "core/text/url.h"
#include "core/text/utf8.h"

#include <sys/stat.h>

static enum rc check_url(struct slice text, bool tls_only, struct err *why)
{
    AUTO(conf_url_fini) struct conf_url url = {0};
    if (slice_has_byte(text, ','))
        return err_set(why, RC_INVALID, "write one NAME=PEER_URL per line, without commas");
    enum rc rc = conf_url_parse(text, &url, why);
    if (rc != RC_OK)
        return rc;
    if (!conf_url_is_socket(&url) && (!*url.host || url.port == 0))
        return err_set(why, RC_INVALID, "%s needs a host and a port", url.text);
    if (outbound_is_host(slice_str(url.host)))
        return err_set(why, RC_INVALID,
                       "%s names an outbound member, which a members file cannot manage: use an "
                       "address that the other members can dial",
                       url.text);
    if (tls_only && !conf_url_is_tls(&url))
        return err_set(why, RC_INVALID,
                       "%s does not use TLS, but this server requires peer certificates: use an "
                       "https URL",
                       url.text);
    return RC_OK;
}

static enum rc add_member(struct members_file *f, struct slice name, struct slice url,
                          struct err *why)
{
    if (name.n > MEMBERS_FILE_NAME_MAX)
        return err_set(why, RC_LIMIT, "the name is longer than %u bytes", MEMBERS_FILE_NAME_MAX);
    if (f->n == MEMBERS_MAX)
        return err_set(why, RC_LIMIT, "a cluster can have at most %u members", MEMBERS_MAX);
    for (const struct members_file_entry *e = f->v; e < f->v + f->n; e++)
        if (slice_is(name, e->name) || slice_is(url, e->url))
            return err_set(why, RC_INVALID, "%s is listed twice",
                           slice_is(name, e->name) ? e->name : e->url);
    f->v[f->n++] =
        (struct members_file_entry){arena_string(&f->arena, name), arena_string(&f->arena, url)};
    f->digest = fnv_hash(fnv_add(f->digest, '\n'), name);
    f->digest = fnv_hash(fnv_add(f->digest, '='), url);
    return RC_OK;
}

static enum rc parse_line(struct members_file *f, struct slice line, bool tls_only, struct err *why)
{
    struct slice name = text_trim(slice_take_until(&line, '='));
    struct slice value = text_trim(line);
    if (name.n == 0 || value.n == 0)
        return err_set(why, RC_INVALID, "expected NAME=PEER_URL");
    if (!utf8_valid(name) || !utf8_valid(value))
        return err_set(why, RC_INVALID, "the text is not valid UTF-8");
    if (text_check(name, why) != RC_OK || text_check(value, why) != RC_OK)
        return RC_INVALID;
    if (!slice_is(name, "bootstrap-until")) {
        enum rc rc = check_url(value, tls_only, why);
        return rc == RC_OK ? add_member(f, name, value, why) : rc;
    }
    if (f->has_deadline || !time_arg_absolute(value, &f->deadline_ms))
        return err_set(why, RC_INVALID,
                       "bootstrap-until must occur once, with a time such as 2030-01-31T12:00:00Z");
    f->has_deadline = true;
    return RC_OK;
}

enum rc members_file_parse(const char *path, struct slice text, bool tls_only,
                           struct members_file *out, struct err *err)
{
    AUTO(buf_fini) struct buf normalized = {0};
    encoding_normalize(text, &normalized);
    text = buf_slice(&normalized);
    *out = (struct members_file){.digest = FNV_SEED};
    enum rc rc = RC_OK;
    if (slice_has_byte(text, 0)) /* a power failure can replace the last lines with zeros */
        rc = err_set(err, RC_INVALID, "%s contains a NUL byte: write the file again", path);
    for (size_t number = 1; text.n > 0 && rc == RC_OK; number++) {
        struct slice line = text_trim_blanks(slice_before(slice_take_until(&text, '\n'), '#'));
        struct err why = {0};
        if (line.n > 0 && parse_line(out, line, tls_only, &why) != RC_OK)
            rc = err_set(err, RC_INVALID, "%s, line %zu: %s", path, number, why.text);
    }
    if (rc == RC_OK && out->n == 0)
        rc =
            err_set(err, RC_INVALID, "%s lists no members: write one NAME=PEER_URL per line", path);
    if (rc != RC_OK)
        members_file_fini(out);
    return rc;
}

enum rc members_file_read(const char *path, bool tls_only, struct members_file *out,
                          struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct stat st;
    *out = (struct members_file){0};
    /* A pipe or standard input could block for ever. */
    if (strcmp(path, "-") == 0 || (stat(path, &st) == 0 && !S_ISREG(st.st_mode)))
        return err_set(err, RC_INVALID,
                       "%s is not a regular file: save the list of members in a file, because the "
                       "server reads it repeatedly",
                       path);
    enum rc rc = atomic_file_read_large(path, MEMBERS_FILE_BYTES_MAX, &text, err);
    return rc == RC_OK ? members_file_parse(path, buf_slice(&text), tls_only, out, err) : rc;
}

void members_file_fini(struct members_file *f)
{
    arena_fini(&f->arena);
    *f = (struct members_file){0};
}

const char *members_file_url(const struct members_file *f, const char *name)
{
    for (size_t i = 0; i < f->n; i++)
        if (strcmp(f->v[i].name, name) == 0)
            return f->v[i].url;
    return NULL;
}

bool members_file_has_expired(const struct members_file *f, int64_t now_ms)
{
    return f->has_deadline && now_ms >= f->deadline_ms;
}
