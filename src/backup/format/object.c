/* object - signs and verifies objects. The signature is checked before the header is parsed. */
#include "backup/format/object.h"

#include "backup/format/inner.h"
#include "core/base/base64.h"
#include "core/base/must.h"
#include "core/crypto/digest.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum rc backup_damaged(struct err *err, const char *name, const char *fmt, ...)
{
    char why[ERR_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(why, sizeof(why), fmt, args);
    va_end(args);
    return err_set(err, RC_CORRUPT, "object %s %s", name, why);
}

enum rc backup_too_new(struct err *err, const char *name)
{
    return err_set(
        err, RC_VERSION,
        "object %s has a newer format than backup format %d; use a newer version of moat", name,
        BACKUP_FORMAT);
}

void backup_object_sign(const struct backup_header *h, struct slice body,
                        const struct backup_keys *keys, struct buf *out)
{
    bool drill = h->name.kind == BACKUP_DRILL;
    struct backup_header complete = *h;
    uint8_t signature[SIGN_SIGNATURE_LEN];
    size_t start = out->n;
    must(drill ? keys->can_sign_drill : keys->can_sign);

    complete.body_size = (int64_t)body.n;
    digest_sha256(body, complete.body_sha256);
    backup_header_write(&complete, out);
    sign_message(drill ? &keys->drill_sign : &keys->writer_sign, slice_skip(buf_slice(out), start),
                 signature);
    base64_encode(slice_of(signature, sizeof(signature)), out);
    buf_append_u8(out, '\n');
    must(out->n - start <= BACKUP_HEADER_MAX);
    buf_append_slice(out, body);
}

/* Take a line with its newline. The result is empty if *rest has no newline. */
static struct slice take_line(struct slice *rest)
{
    struct slice line = {rest->p, slice_before(*rest, '\n').n + 1};
    if (line.n > rest->n)
        return (struct slice){0};
    *rest = slice_skip(*rest, line.n);
    return line;
}

/* Base64 has several spellings of the same bytes. Only one is accepted, so that every altered byte
 * of an object is noticed. */
static bool signature_valid(struct slice line, struct slice text, const struct verify_key *key)
{
    AUTO(buf_fini) struct buf signature = {0};
    AUTO(buf_fini) struct buf canonical = {0};
    text.n--;
    if (base64_decode(text, &signature) != RC_OK || signature.n != SIGN_SIGNATURE_LEN)
        return false;
    base64_encode(buf_slice(&signature), &canonical);
    return slice_eq(buf_slice(&canonical), text) && sign_verify(key, line, signature.p);
}

enum rc backup_object_open_header(const char *name, struct slice start, uint64_t size,
                                  const struct backup_keys *keys, struct backup_header *out,
                                  struct err *err)
{
    struct slice rest = {start.p, start.n < BACKUP_HEADER_MAX ? start.n : BACKUP_HEADER_MAX};
    struct slice line = take_line(&rest);
    struct slice signature = take_line(&rest);
    bool drill = slice_has_prefix(slice_str(name), SLICE_LIT("drill/"));
    struct backup_header h;
    char signed_name[BACKUP_NAME_MAX];
    must(keys->can_verify);

    if (size == 0)
        return backup_damaged(err, name, "is truncated: it is empty");
    if (signature.n == 0)
        return backup_damaged(err, name, "is truncated or forged: it has no signature");
    if (!signature_valid(line, signature, drill ? &keys->drill_verify : &keys->writer_verify))
        return backup_damaged(
            err, name, "was altered or forged: its signature does not match this backup's key");
    enum rc rc = backup_header_parse(line, &h);
    if (rc == RC_VERSION)
        return backup_too_new(err, name);
    if (rc != RC_OK)
        return backup_damaged(err, name, "is damaged: its header is malformed");
    if (strcmp(backup_name_text(&h.name, signed_name), name) != 0)
        return backup_damaged(err, name, "was renamed or replaced: its signature is for %s",
                              signed_name);
    uint64_t expected = line.n + signature.n + (uint64_t)h.body_size;
    if (size != expected)
        return backup_damaged(err, name, "%s: it has %" PRIu64 " bytes instead of %" PRIu64,
                              size < expected ? "is truncated" : "was altered", size, expected);
    *out = h;
    return RC_OK;
}

enum rc backup_object_open(const char *name, struct slice bytes, const struct backup_keys *keys,
                           struct backup_header *out, struct slice *body, struct err *err)
{
    struct backup_header h = {0};
    uint8_t sha256[BACKUP_DIGEST_LEN];
    enum rc rc = backup_object_open_header(name, bytes, bytes.n, keys, &h, err);
    if (rc != RC_OK)
        return rc;
    struct slice rest = slice_skip(bytes, bytes.n - (size_t)h.body_size);
    digest_sha256(rest, sha256);
    if (memcmp(sha256, h.body_sha256, sizeof(sha256)) != 0)
        return backup_damaged(err, name, "was altered: its SHA-256 checksum does not match");
    *out = h;
    if (body)
        *body = rest;
    return RC_OK;
}
