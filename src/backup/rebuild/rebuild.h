/* rebuild - `moat init --restore`: creates a cluster's first member from a backup or a snapshot. */
#ifndef MOAT_BACKUP_REBUILD_REBUILD_H
#define MOAT_BACKUP_REBUILD_REBUILD_H

#include "backup/restore/image.h"
#include "setup/node/init.h"

#define REBUILD_BUMP INT64_C(1000000000) /* the amount that etcd's documentation suggests */

struct rebuild_backup {
    struct backup_reader *reader;
    struct backup_timeline *timeline; /* of the image */
    struct backup_image *image;
    uint64_t bump;
    void *handle; /* for `close` */
};

struct rebuild_options {
    const char *source; /* a backup's URL, or a snapshot file */
    bool new_ca;
    /* Load the revision that the command line selects. `close` follows, even on failure. */
    enum rc (*open)(const struct cli *cli, struct rebuild_backup *out, struct err *err);
    void (*close)(void *handle);
};

bool rebuild_is_snapshot(const char *source);

/* Like init_cluster. init->restores must be set. */
int rebuild_cluster(const struct setup *s, const struct init_options *init,
                    const struct rebuild_options *opt);

#endif
