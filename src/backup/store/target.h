/* target - parses the URL of a backup: s3://BUCKET[/PREFIX], file:///DIR or DIR. */
#ifndef MOAT_BACKUP_STORE_TARGET_H
#define MOAT_BACKUP_STORE_TARGET_H

#include "core/base/err.h"

/* S3 allows 1024 bytes in a key, and the object's name needs the rest. */
#define BACKUP_TARGET_PREFIX_MAX 760u

struct backup_target {
    char *url;       /* the normalized URL; parsing it again gives the same target */
    char *directory; /* an absolute path, or NULL for a bucket */
    char *bucket;    /* NULL for a directory */
    char *prefix;    /* "" or a text that ends with a slash; NULL for a directory */
};

/* Blanks and quotation marks around text are ignored. Returns RC_INVALID for a malformed URL. */
MUST_USE enum rc backup_target_parse(const char *text, struct backup_target *out, struct err *err);
void backup_target_fini(struct backup_target *t);

#endif
