/* location - parses the URL of a backup: s3://BUCKET[/PREFIX], file:///DIR or DIR. */
#ifndef MOAT_BACKUP_STORE_LOCATION_H
#define MOAT_BACKUP_STORE_LOCATION_H

#include "core/base/err.h"

/* S3 allows 1024 bytes in a key, and the object's name needs the rest. */
#define BACKUP_LOCATION_PREFIX_MAX 760u

struct backup_location {
    char *url;       /* the normalized URL; parsing it again gives the same target */
    char *directory; /* an absolute path, or NULL for a bucket */
    char *bucket;    /* NULL for a directory */
    char *prefix;    /* "" or a text that ends with a slash; NULL for a directory */
};

/* Blanks and quotation marks around text are ignored. Returns RC_INVALID for a malformed URL. */
MUST_USE enum rc backup_location_parse(const char *text, struct backup_location *out,
                                       struct err *err);
void backup_location_fini(struct backup_location *t);

#endif
