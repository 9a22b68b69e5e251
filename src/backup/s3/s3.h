/* s3 - a blocking client for the objects of one S3 bucket.
 *
 * A client owns an event loop and at most one connection, and is used by one thread at a time.
 * Temporary failures are retried, and the client adapts to the bucket's region and the server's
 * clock. The result codes are those of backup/store/store.h. A message gives the cause and the fix,
 * but not the operation, and never contains a secret. */
#ifndef MOAT_BACKUP_S3_S3_H
#define MOAT_BACKUP_S3_S3_H

#include "backup/s3/settings.h"
#include "backup/s3/xml.h"

struct s3;

/* Create a client without making a request. Its calls return RC_CANCELED, without a message, while
 * cancel_fd is readable. */
MUST_USE enum rc s3_new(const struct s3_options *opt, int cancel_fd, struct s3 **out,
                        struct err *err);
/* Create a client for another thread. It shares the credentials, and starts with what c has learned
 * about the server. */
struct s3 *s3_clone(const struct s3 *c, int cancel_fd);
void s3_free(struct s3 *c); /* accepts NULL */

/* Set for how long one request is retried. */
void s3_set_retry(struct s3 *c, uint32_t retry_ms);
const struct s3_settings *s3_settings_of(const struct s3 *c);
/* Return a sentence about a wrong clock or region that the client has worked around, or NULL. */
const char *s3_warning(const struct s3 *c);

/* Returns RC_EXISTS, without a message, if the object exists and the server has conditional
 * writes. */
MUST_USE enum rc s3_put(struct s3 *c, const char *key, struct slice bytes, struct err *err);
/* Append an object to out. A larger object than size_max is cut if start_only is set, and otherwise
 * gives RC_LIMIT. */
MUST_USE enum rc s3_get(struct s3 *c, const char *key, size_t size_max, bool start_only,
                        struct buf *out, struct err *err);
/* Call fn for each object whose key begins with prefix and sorts after start_after. If fn returns
 * anything but RC_OK, the listing ends with that result and without a message. */
MUST_USE enum rc s3_list(struct s3 *c, const char *prefix, const char *start_after,
                         enum rc (*fn)(void *arg, const struct s3_object *object), void *arg,
                         struct err *err);
MUST_USE enum rc s3_delete(struct s3 *c, const char *key, struct err *err);

#endif
