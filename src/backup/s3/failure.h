/* failure - decides what a failed request means, and explains it to the operator.
 *
 * The error codes are those of "Error responses" in the Amazon S3 API Reference, and those that
 * other servers add. The retryable ones are those of "Retry behavior" in the AWS SDKs and Tools
 * Reference Guide. */
#ifndef MOAT_BACKUP_S3_FAILURE_H
#define MOAT_BACKUP_S3_FAILURE_H

#include "backup/s3/credentials.h"
#include "backup/s3/transfer.h"

enum s3_failure {
    S3_FAILURE_UNREACHABLE,
    S3_FAILURE_UNTRUSTED, /* the TLS handshake cannot succeed with these settings */
    S3_FAILURE_DISCONNECTED,
    S3_FAILURE_SLOW,
    S3_FAILURE_THROTTLED,
    S3_FAILURE_SERVER,
    S3_FAILURE_DAMAGED, /* the request was changed on its way */
    S3_FAILURE_FULL,
    S3_FAILURE_UNKNOWN_KEY,
    S3_FAILURE_SIGNATURE,
    S3_FAILURE_TOKEN,
    S3_FAILURE_DENIED,
    S3_FAILURE_PROXY_LOGIN,
    S3_FAILURE_CLOCK,
    S3_FAILURE_REGION,
    S3_FAILURE_REDIRECT,
    S3_FAILURE_PATH_STYLE, /* the server accepts only virtual-host addressing */
    S3_FAILURE_NO_BUCKET,
    S3_FAILURE_NO_OBJECT,
    S3_FAILURE_EXISTS,
    S3_FAILURE_ARCHIVED,
    S3_FAILURE_TOO_LARGE,
    S3_FAILURE_NOT_S3,
    S3_FAILURE_OTHER,
};

/* Classify a response that is not the expected success. */
enum s3_failure s3_failure_of(const struct s3_response *r);
/* Return true if the same request may succeed a moment later. */
bool s3_failure_is_temporary(enum s3_failure f);
/* Return true if other credentials may help. */
bool s3_failure_is_of_credentials(enum s3_failure f);

/* Return true if a server's text contains a part of the secret. */
bool s3_text_reveals(const char *text, struct slice secret);

struct s3_failure_context {
    const struct s3_settings *settings;
    const struct s3_credentials *credentials;
    const struct s3_endpoint *server;
    const char *proxy;      /* its URL, or NULL */
    const char *permission; /* what the request needs, such as s3:PutObject */
    unsigned attempts;
    size_t key_len; /* the caller adds the object's URL to the message */
    char *overflow; /* S3_MESSAGE_SIZE bytes, for a server's message that does not fit into err */
};

/* Set err to the cause and the fix, and return the result code for the failure. */
enum rc s3_failure_explain(enum s3_failure f, const struct s3_response *r,
                           const struct s3_failure_context *c, struct err *err);

#endif
