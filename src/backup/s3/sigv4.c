#include "backup/s3/sigv4.h"

#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/crypto/digest.h"
#include "core/text/time_text.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define DATE_LEN  8

static void append_encoded(struct buf *out, const char *text, bool keep_slashes)
{
    for (const uint8_t *c = (const uint8_t *)text; *c; c++) {
        bool letter = (*c | 0x20) >= 'a' && (*c | 0x20) <= 'z';
        if (letter || strchr("0123456789-._~", *c) || (*c == '/' && keep_slashes))
            buf_append_u8(out, *c);
        else
            buf_printf(out, "%%%02X", *c);
    }
}

bool sigv4_fits_header(struct slice value)
{
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] <= ' ' || value.p[i] >= 0x7f)
            return false;
    return true;
}

void sigv4_append_path(struct buf *out, const char *path)
{
    append_encoded(out, path, true);
}

void sigv4_append_parameter(struct buf *query, const char *name, const char *value)
{
    buf_printf(query, "%s%s=", query->n > 0 ? "&" : "", name);
    append_encoded(query, value, false);
}

static void write_hex(const uint8_t digest[DIGEST_SHA256_LEN], char out[SIGV4_HASH_SIZE])
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < DIGEST_SHA256_LEN; i++) {
        out[2 * i] = digits[digest[i] >> 4];
        out[2 * i + 1] = digits[digest[i] & 15];
    }
    out[SIGV4_HASH_SIZE - 1] = '\0';
}

void sigv4_hash(struct slice bytes, char out[SIGV4_HASH_SIZE])
{
    uint8_t digest[DIGEST_SHA256_LEN];
    digest_sha256(bytes, digest);
    write_hex(digest, out);
}

void sigv4_time(int64_t unix_s, char out[SIGV4_TIME_SIZE])
{
    if (strlen(time_text(unix_s, "%Y%m%dT%H%M%SZ", out, SIGV4_TIME_SIZE)) != SIGV4_TIME_SIZE - 1)
        memcpy(out, "19700101T000000Z", SIGV4_TIME_SIZE); /* the server will report the skew */
}

static struct slice header_value(const struct sigv4_request *r, const char *name)
{
    const struct http_request request = {.headers = r->headers, .header_count = r->header_count};
    return http_request_header(&request, name);
}

static void append_header_names(const struct sigv4_request *r, struct buf *out)
{
    for (size_t i = 0; i < r->header_count; i++) {
        must(i == 0 || slice_cmp(r->headers[i - 1].name, r->headers[i].name) < 0);
        if (i > 0)
            buf_append_u8(out, ';');
        buf_append_slice(out, r->headers[i].name);
    }
}

static void append_line(struct buf *out, struct slice text)
{
    buf_append_slice(out, text);
    buf_append_u8(out, '\n');
}

static void hash_canonical_request(const struct sigv4_request *r, char out[SIGV4_HASH_SIZE])
{
    AUTO(secret_buf_fini) struct buf text = {0}; /* it can contain a session token */
    append_line(&text, slice_str(r->method));
    append_line(&text, r->path);
    append_line(&text, r->query);
    for (size_t i = 0; i < r->header_count; i++) {
        buf_append_slice(&text, r->headers[i].name);
        buf_append_u8(&text, ':');
        append_line(&text, r->headers[i].value);
    }
    buf_append_u8(&text, '\n');
    append_header_names(r, &text);
    buf_append_u8(&text, '\n');
    buf_append_slice(&text, header_value(r, "x-amz-content-sha256"));
    sigv4_hash(buf_slice(&text), out);
}

/* The signing key is a chain of HMACs over the parts of the scope. */
static void derive_key(struct slice secret_key, struct slice scope, uint8_t out[DIGEST_SHA256_LEN])
{
    AUTO(secret_buf_fini) struct buf key = {0};
    buf_reserve(&key, secret_key.n + DIGEST_SHA256_LEN);
    buf_append_str(&key, "AWS4");
    buf_append_slice(&key, secret_key);
    while (scope.n > 0) {
        digest_hmac(buf_slice(&key), slice_take_until(&scope, '/'), out);
        buf_clear(&key);
        buf_append(&key, out, DIGEST_SHA256_LEN);
    }
}

void sigv4_sign(const struct sigv4_request *r, struct slice key_id, struct slice secret_key,
                struct buf *out)
{
    struct slice time = header_value(r, "x-amz-date");
    AUTO(buf_fini) struct buf scope = {0};
    must(time.n == SIGV4_TIME_SIZE - 1);
    buf_printf(&scope, "%.*s/%s/s3/aws4_request", DATE_LEN, (const char *)time.p, r->region);

    char hex[SIGV4_HASH_SIZE];
    AUTO(buf_fini) struct buf text = {0};
    hash_canonical_request(r, hex);
    append_line(&text, SLICE_LIT(ALGORITHM));
    append_line(&text, time);
    append_line(&text, buf_slice(&scope));
    buf_append_str(&text, hex);

    uint8_t key[DIGEST_SHA256_LEN];
    uint8_t signature[DIGEST_SHA256_LEN];
    derive_key(secret_key, buf_slice(&scope), key);
    digest_hmac(slice_of(key, sizeof(key)), buf_slice(&text), signature);
    secret_wipe(key, sizeof(key));
    write_hex(signature, hex);

    buf_printf(out, ALGORITHM " Credential=%.*s/%.*s, SignedHeaders=", (int)key_id.n,
               (const char *)key_id.p, (int)scope.n, (const char *)scope.p);
    append_header_names(r, out);
    buf_printf(out, ", Signature=%s", hex);
}
