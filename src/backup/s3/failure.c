#include "backup/s3/failure.h"

#include "core/base/mem.h"
#include "core/base/text.h"

#include <stdio.h>
#include <stdlib.h>

#define REASON_MIN  130u /* bytes of the server's message that are shown in any case */
#define FRAME_BYTES 50u  /* of a message, for the operation, the attempts and punctuation */
#define SECRET_RUN  8u   /* so many bytes of a secret make the server's text unprintable */

/* ---- Classification ---- */

static const struct {
    const char *code;
    enum s3_failure failure;
} codes[] = {
    {"AccessDenied", S3_FAILURE_DENIED},
    {"AuthorizationHeaderMalformed", S3_FAILURE_REGION},
    {"BadDigest", S3_FAILURE_DAMAGED},
    {"ConditionalRequestConflict", S3_FAILURE_SERVER},
    {"EntityTooLarge", S3_FAILURE_TOO_LARGE},
    {"ExpiredToken", S3_FAILURE_TOKEN},
    {"IllegalLocationConstraintException", S3_FAILURE_REGION},
    {"IncompleteBody", S3_FAILURE_DAMAGED},
    {"InternalError", S3_FAILURE_SERVER},
    {"InvalidAccessKeyId", S3_FAILURE_UNKNOWN_KEY},
    {"InvalidBucketName", S3_FAILURE_NO_BUCKET},
    {"InvalidObjectState", S3_FAILURE_ARCHIVED},
    {"InvalidPathAccess", S3_FAILURE_PATH_STYLE},
    {"InvalidRegion", S3_FAILURE_REGION},
    {"InvalidToken", S3_FAILURE_TOKEN},
    {"InvalidTokenId", S3_FAILURE_TOKEN},
    {"KMS.DisabledException", S3_FAILURE_DENIED},
    {"KMS.KMSInvalidStateException", S3_FAILURE_DENIED},
    {"KMS.NotFoundException", S3_FAILURE_DENIED},
    {"NoSuchBucket", S3_FAILURE_NO_BUCKET},
    {"NoSuchKey", S3_FAILURE_NO_OBJECT},
    {"OperationAborted", S3_FAILURE_SERVER},
    {"PathStyleDomainForbidden", S3_FAILURE_PATH_STYLE},
    {"PermanentRedirect", S3_FAILURE_REGION},
    {"PreconditionFailed", S3_FAILURE_EXISTS},
    {"QuotaExceeded", S3_FAILURE_FULL},
    {"RequestLimitExceeded", S3_FAILURE_THROTTLED},
    {"RequestTimeTooSkewed", S3_FAILURE_CLOCK},
    {"RequestTimeout", S3_FAILURE_SERVER},
    {"SecondLevelDomainForbidden", S3_FAILURE_PATH_STYLE},
    {"SignatureDoesNotMatch", S3_FAILURE_SIGNATURE},
    {"SlowDown", S3_FAILURE_THROTTLED},
    {"Throttling", S3_FAILURE_THROTTLED},
    {"ThrottlingException", S3_FAILURE_THROTTLED},
    {"TokenRefreshRequired", S3_FAILURE_TOKEN},
    {"XAmzContentSHA256Mismatch", S3_FAILURE_DAMAGED},
    {"XMinioAdminBucketQuotaExceeded", S3_FAILURE_FULL},
    {"XMinioStorageFull", S3_FAILURE_FULL},
};

static enum s3_failure failure_of_transfer(const struct s3_response *r)
{
    if (r->step == FETCH_POOL_DIAL)
        return S3_FAILURE_UNREACHABLE;
    if (r->step == FETCH_POOL_HANDSHAKE &&
        (strstr(r->why, "certificate") || strstr(r->why, "use http://")))
        return S3_FAILURE_UNTRUSTED;
    if (r->rc == RC_TIMEOUT)
        return S3_FAILURE_SLOW;
    return r->rc == RC_PROTOCOL && !r->status && !r->reused ? S3_FAILURE_NOT_S3
                                                            : S3_FAILURE_DISCONNECTED;
}

static enum s3_failure failure_of_status(const struct s3_response *r)
{
    bool from_s3 = r->error.code[0] || r->has_request_id;
    switch (r->status) {
    case 301:
    case 302:
    case 307:
    case 308:
        return r->bucket_region[0] && !*r->location ? S3_FAILURE_REGION : S3_FAILURE_REDIRECT;
    case 401:
    case 403:
        return from_s3 ? S3_FAILURE_DENIED : S3_FAILURE_NOT_S3;
    case 404:
        return from_s3 && !r->error.code[0] ? S3_FAILURE_NO_OBJECT
               : from_s3                    ? S3_FAILURE_OTHER
                                            : S3_FAILURE_NOT_S3;
    case 407:
        return S3_FAILURE_PROXY_LOGIN;
    case 412:
        return S3_FAILURE_EXISTS;
    case 413:
        return S3_FAILURE_TOO_LARGE;
    case 429:
        return S3_FAILURE_THROTTLED;
    case 507:
        return S3_FAILURE_FULL;
    default:
        break;
    }
    if (r->status == 408 || (r->status >= 500 && r->status != 501 && r->status != 505))
        return S3_FAILURE_SERVER;
    return r->error.code[0] ? S3_FAILURE_OTHER : S3_FAILURE_NOT_S3;
}

enum s3_failure s3_failure_of(const struct s3_response *r)
{
    if (r->rc != RC_OK)
        return failure_of_transfer(r);
    /* MinIO reports an internal error if its disk fills up during the upload, and Backblaze B2
     * answers 403 when an account has reached its cap. */
    if (strcasestr(r->error.message, "no space left") ||
        strcasestr(r->error.message, "storage cap exceeded"))
        return S3_FAILURE_FULL;
    for (size_t i = 0; i < ARRAY_LEN(codes); i++)
        if (strcmp(r->error.code, codes[i].code) == 0)
            return codes[i].failure;
    return failure_of_status(r);
}

bool s3_failure_is_temporary(enum s3_failure f)
{
    return f == S3_FAILURE_UNREACHABLE || f == S3_FAILURE_DISCONNECTED || f == S3_FAILURE_SLOW ||
           f == S3_FAILURE_THROTTLED || f == S3_FAILURE_SERVER || f == S3_FAILURE_DAMAGED;
}

bool s3_failure_is_of_credentials(enum s3_failure f)
{
    return f == S3_FAILURE_UNKNOWN_KEY || f == S3_FAILURE_SIGNATURE || f == S3_FAILURE_TOKEN ||
           f == S3_FAILURE_DENIED;
}

/* ---- Messages ---- */

/* $E is the server, $B the bucket, $C the source of the credentials, $P the permission, $R the
 * region, $L the target of a redirect, and $T a longer timeout. The server's own words come between
 * the cause and the fix. */
static const struct explanation {
    enum rc rc;
    const char *cause;
    const char *fix;
} explanations[] = {
    [S3_FAILURE_UNREACHABLE] = {RC_CLOSED, "cannot connect to $E",
                                "check that the server is running and reachable, and that "
                                "--s3-endpoint is right"},
    [S3_FAILURE_UNTRUSTED] = {RC_INVALID, "cannot establish TLS with $E",
                              "check --s3-endpoint, or give the server's CA with --s3-cacert FILE"},
    [S3_FAILURE_DISCONNECTED] = {RC_CLOSED, "the connection to $E was lost",
                                 "check the server and the network, and the scheme (https or http) "
                                 "of --s3-endpoint"},
    [S3_FAILURE_SLOW] = {RC_TIMEOUT, "the request to $E timed out",
                         "check the server and the network, or allow a slow server more time with "
                         "MOAT_S3_TIMEOUT=$T"},
    [S3_FAILURE_THROTTLED] = {RC_CLOSED, "$E is overloaded, or limits the request rate",
                              "try again later, or reduce the load on the bucket"},
    [S3_FAILURE_SERVER] = {RC_CLOSED, "$E is unavailable or failing",
                           "try again later, and check the server's log and its free space"},
    [S3_FAILURE_DAMAGED] = {RC_CLOSED, "$E received damaged data",
                            "check the network and any proxy before the server"},
    [S3_FAILURE_FULL] = {RC_NO_SPACE, "the bucket is full",
                         "add space or raise the quota, or run `moat backup prune` with a shorter "
                         "--keep"},
    [S3_FAILURE_UNKNOWN_KEY] = {RC_PERMISSION, "$E does not know the access key",
                                "check the credentials from $C, and --s3-endpoint"},
    [S3_FAILURE_SIGNATURE] = {RC_PERMISSION,
                              "the secret key is wrong, or a proxy changes the requests to $E",
                              "check the credentials from $C"},
    [S3_FAILURE_TOKEN] = {RC_PERMISSION, "the session token has expired or is invalid",
                          "renew the credentials from $C"},
    [S3_FAILURE_DENIED] = {RC_PERMISSION, "$E denied access",
                           "the credentials from $C need $P for the bucket $B"},
    [S3_FAILURE_PROXY_LOGIN] = {RC_PERMISSION, "the proxy requires a valid login for $E",
                                "set HTTP_PROXY=http://USER:PASSWORD@HOST:PORT"},
    [S3_FAILURE_CLOCK] = {RC_PERMISSION, "the clocks of this machine and $E differ too much",
                          "correct the wrong clock, for example with: timedatectl set-ntp true"},
    [S3_FAILURE_REGION] = {RC_INVALID, "$E does not serve the bucket in the region $R",
                           "give the bucket's region with --s3-region, and check --s3-endpoint"},
    [S3_FAILURE_REDIRECT] = {RC_INVALID, "$E redirects to $L",
                             "if that is the bucket's S3 server, give it with --s3-endpoint"},
    [S3_FAILURE_PATH_STYLE] = {RC_INVALID, "$E requires the bucket's name in the host name",
                               "remove --s3-path-style, and use a bucket name without dots"},
    [S3_FAILURE_NO_BUCKET] = {RC_INVALID, "the bucket $B does not exist at $E",
                              "check its name and --s3-endpoint, or create the bucket first"},
    [S3_FAILURE_NO_OBJECT] = {RC_NOT_FOUND, "the object does not exist", NULL},
    [S3_FAILURE_EXISTS] = {RC_EXISTS, "the object exists", NULL},
    [S3_FAILURE_ARCHIVED] = {RC_PERMISSION, "the object is in an archive storage class",
                             "restore it with `aws s3api restore-object`, and exclude the backup "
                             "from the bucket's lifecycle rules"},
    [S3_FAILURE_TOO_LARGE] = {RC_INVALID, "$E does not accept an upload of this size",
                              "raise the size limit of the server or its reverse proxy (in nginx, "
                              "client_max_body_size)"},
    [S3_FAILURE_NOT_S3] = {RC_INVALID, "$E does not respond like an S3 server",
                           "set --s3-endpoint to the scheme, host and port of the S3 API, without "
                           "the bucket's name (not to a web console)"},
    [S3_FAILURE_OTHER] = {RC_INVALID, "$E rejected the request",
                          "check --s3-endpoint and the bucket's settings"},
};

/* Only the server is shown, because the rest of a location can contain a token. */
static void append_location(struct buf *out, const char *location)
{
    struct slice rest = slice_str(location);
    struct s3_endpoint to;
    for (int slashes = 0; slashes < 3; slashes++)
        (void)slice_take_until(&rest, '/');
    struct slice origin = slice_before(slice_of(location, strlen(location) - rest.n), '?');
    AUTO(mem_free_at) char *url = NULL;
    if (strstr(location, "://") && s3_endpoint_parse(origin, &to, NULL) == RC_OK)
        url = s3_endpoint_origin(&to);
    buf_append_str(out, url ? url : "another page");
}

static unsigned longer_timeout_s(uint32_t timeout_ms)
{
    uint32_t ms = 3 * timeout_ms < S3_TIMEOUT_MS_MAX ? 3 * timeout_ms : S3_TIMEOUT_MS_MAX;
    return (ms + 999) / 1000;
}

static void append_field(struct buf *out, char name, const struct s3_response *r,
                         const struct s3_failure_context *c)
{
    AUTO(mem_free_at) char *origin = s3_endpoint_origin(c->server);
    if (name == 'E')
        buf_printf(out, "%s%s%s", origin, c->proxy ? " through the proxy " : "",
                   c->proxy ? c->proxy : "");
    else if (name == 'L')
        append_location(out, r->location ? r->location : "");
    else if (name == 'T')
        buf_printf(out, "%us", longer_timeout_s(c->settings->timeout_ms));
    else
        buf_append_str(out, name == 'B'   ? c->settings->bucket
                            : name == 'C' ? c->credentials->source
                            : name == 'P' ? c->permission
                                          : c->settings->region);
}

static void append_expanded(struct buf *out, const char *text, const struct s3_response *r,
                            const struct s3_failure_context *c)
{
    for (; *text; text++) {
        if (*text == '$')
            append_field(out, *++text, r, c);
        else
            buf_append_u8(out, (uint8_t)*text);
    }
}

bool s3_text_reveals(const char *text, struct slice secret)
{
    size_t run = secret.n < SECRET_RUN ? secret.n : SECRET_RUN;
    for (size_t i = 0; run > 0 && i + run <= secret.n; i++)
        if (memmem(text, strlen(text), secret.p + i, run))
            return true;
    return false;
}

/* Some servers repeat a part of the request in their messages. */
static bool is_printable(const char *text, const struct s3_credentials *c)
{
    return *text && !s3_text_reveals(text, secret_slice(&c->secret_key)) &&
           !s3_text_reveals(text, secret_slice(&c->token));
}

/* The fix must still fit into err. AWS names the denying policy at the end of its message. */
static void append_reason(struct buf *out, const char *reason, size_t fix_len,
                          const struct s3_failure_context *c)
{
    size_t used = FRAME_BYTES + strlen(c->settings->bucket) + c->key_len + out->n + fix_len;
    size_t room = used + REASON_MIN < ERR_TEXT_MAX ? ERR_TEXT_MAX - used : REASON_MIN;
    size_t n = strlen(reason);
    if (n <= room) {
        buf_printf(out, ": %s", reason);
        return;
    }
    buf_printf(out, ": %.*s...%s", (int)(room / 2), reason, reason + n - room / 2);
    AUTO(mem_free_at) char *whole = mem_printf("the S3 server's whole message: %s", reason);
    text_show(slice_str(whole), c->overflow, S3_MESSAGE_SIZE);
}

static void append_details(struct buf *out, enum s3_failure f, const struct s3_response *r,
                           const struct s3_failure_context *c, size_t fix_len)
{
    const struct s3_error *e = &r->error;
    /* For these failures, the server's message only repeats the cause at length. */
    bool redundant = f == S3_FAILURE_SIGNATURE || f == S3_FAILURE_UNKNOWN_KEY ||
                     f == S3_FAILURE_NO_BUCKET || f == S3_FAILURE_NO_OBJECT;
    if (r->rc != RC_OK)
        buf_printf(out, " (%s", r->why);
    else
        buf_printf(out, " (HTTP %u%s", r->status, r->is_html && !*e->code ? ", a web page" : "");
    if (is_printable(e->code, c->credentials))
        buf_printf(out, " %s", e->code);
    if (!redundant && is_printable(e->message, c->credentials))
        append_reason(out, e->message, fix_len, c);
    if (c->attempts > 1)
        buf_printf(out, "; %u attempts", c->attempts);
    buf_append_u8(out, ')');
}

/* Return a fix that is more precise than the table's, or NULL. */
static const char *special_fix(enum s3_failure f, const struct s3_response *r,
                               const struct s3_failure_context *c)
{
    struct slice document = buf_slice(&r->document);
    if (f == S3_FAILURE_UNTRUSTED && strstr(r->why, "use http://"))
        return "check the scheme of --s3-endpoint";
    if (f == S3_FAILURE_NOT_S3 && !c->server->tls && r->status == 400 && document.n > 0 &&
        memmem(document.p, document.n, "HTTPS", strlen("HTTPS")))
        return "the server expects TLS, so write https:// in --s3-endpoint";
    if (c->proxy && r->rc != RC_OK && r->step != FETCH_POOL_HTTP && f != S3_FAILURE_UNTRUSTED)
        return "check the proxy and its login in HTTPS_PROXY or HTTP_PROXY, or add the server to "
               "NO_PROXY";
    if (f == S3_FAILURE_DENIED && strcmp(c->permission, "s3:PutObject") == 0)
        return "the credentials from $C need $P for the bucket $B, and --s3-sse must match its "
               "policy";
    if (f == S3_FAILURE_UNREACHABLE && !c->settings->endpoint_given)
        return "check the network and --s3-region; if the bucket is not at AWS, give its server "
               "with --s3-endpoint";
    return NULL;
}

enum rc s3_failure_explain(enum s3_failure f, const struct s3_response *r,
                           const struct s3_failure_context *c, struct err *err)
{
    const struct explanation *e = &explanations[f];
    const char *fix = special_fix(f, r, c);
    AUTO(buf_fini) struct buf text = {0};
    append_expanded(&text, e->cause, r, c);
    if (e->fix) {
        AUTO(buf_fini) struct buf advice = {0};
        append_expanded(&advice, fix ? fix : e->fix, r, c);
        append_details(&text, f, r, c, advice.n);
        buf_printf(&text, "; %.*s", (int)advice.n, (const char *)advice.p);
    }
    return err_set(err, e->rc, "%.*s", (int)text.n, (const char *)text.p);
}
