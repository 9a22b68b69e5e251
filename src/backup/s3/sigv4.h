/* sigv4 - signs requests to S3 with AWS Signature Version 4, as the Amazon S3 API Reference
 * describes in "Signature Calculations for the Authorization Header: Transferring Payload in a
 * Single Chunk". */
#ifndef MOAT_BACKUP_S3_SIGV4_H
#define MOAT_BACKUP_S3_SIGV4_H

#include "core/base/buf.h"
#include "net/http/http.h"

#define SIGV4_HASH_SIZE 65 /* buffer size for a SHA-256 in hexadecimal */
#define SIGV4_TIME_SIZE 17 /* buffer size for a time such as 20130524T000000Z */

struct sigv4_request {
    const char *method;
    struct slice path;  /* encoded with sigv4_append_path */
    struct slice query; /* built with sigv4_append_parameter */
    /* The headers to sign, sorted by their lower-case names. They include host, x-amz-date and
     * x-amz-content-sha256. No value has surrounding or repeated spaces. */
    const struct http_header *headers;
    size_t header_count;
    const char *region;
};

bool sigv4_fits_header(struct slice value); /* only visible ASCII characters */
void sigv4_append_path(struct buf *out, const char *path);
/* Append name=value to a query. The caller adds the parameters in the order of their names. */
void sigv4_append_parameter(struct buf *query, const char *name, const char *value);
void sigv4_hash(struct slice bytes, char out[SIGV4_HASH_SIZE]);
void sigv4_time(int64_t unix_s, char out[SIGV4_TIME_SIZE]);

/* Append the value of the Authorization header. */
void sigv4_sign(const struct sigv4_request *r, struct slice key_id, struct slice secret_key,
                struct buf *out);

#endif
