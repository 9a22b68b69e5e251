/* profile - reads one profile from AWS's shared files, ~/.aws/credentials and ~/.aws/config. */
#ifndef MOAT_BACKUP_S3_PROFILE_H
#define MOAT_BACKUP_S3_PROFILE_H

#include "core/base/buf.h"
#include "core/base/err.h"

struct s3_profile {
    char *name;
    char *credentials_path;
    struct buf credentials; /* the contents of the two files */
    struct buf config;
    /* Why a file could not be read. That matters only if the credentials are not found. */
    struct err unreadable;
};

/* Read the files that AWS_SHARED_CREDENTIALS_FILE and AWS_CONFIG_FILE name, or those in ~/.aws. */
void s3_profile_load(const char *name, struct s3_profile *out);
void s3_profile_fini(struct s3_profile *p); /* wipes the contents */

bool s3_profile_exists(const struct s3_profile *p);
/* Return a setting of the profile, or an empty slice. The credentials file takes precedence. A
 * setting that is indented below "s3 =" is found by its own name. The result points into p. */
struct slice s3_profile_get(const struct s3_profile *p, const char *key);

/* Return an environment variable without surrounding blanks and quotation marks. */
struct slice s3_environment(const char *name);

#endif
