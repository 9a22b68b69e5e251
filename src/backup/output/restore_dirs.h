/* restore_dirs - the data directories of `moat backup restore --data-dir`: one member's, as etcdutl
 * makes it, or one below DIR for each member of --initial-cluster. */
#ifndef MOAT_BACKUP_OUTPUT_RESTORE_DIRS_H
#define MOAT_BACKUP_OUTPUT_RESTORE_DIRS_H

#include "backup/restore/image.h"
#include "db/snapshot/import.h"
#include "etcd/conf/conf.h"

#define RESTORE_MEMBER_WORDS_MAX 6

struct restore_dirs_options { /* the server flags of these names; NULL if not given */
    const char *name;
    const char *data_dir;
    const char *wal_dir;
    const char *initial_advertise_peer_urls;
    const char *initial_cluster;
    const char *initial_cluster_token;
};

struct restore_member {
    struct conf conf;
    char *words[RESTORE_MEMBER_WORDS_MAX]; /* the flags for `moat server`, as --name=value */
    int words_n;
    char *existing; /* the deepest directory on the way to the database that already exists */
};

struct restore_dirs { /* {0} is empty */
    struct restore_member *members;
    size_t n;
    bool partial; /* the cluster has further members, which are restored elsewhere */
};

/* List the members, and check that no directory has data. Nothing is created. Returns RC_EXISTS if
 * a directory is in use. Call restore_dirs_fini in either case. */
MUST_USE enum rc restore_dirs_plan(struct restore_dirs *d, const struct restore_dirs_options *opt,
                                   struct err *err);
/* Return the keys that backup_image_map_without_keys omits. */
struct import_keys restore_dirs_keys(const struct backup_image *image);
/* Create the directories. If bump is not 0, it is added to the revision, which is then marked
 * compacted. After a failure, SIGINT or SIGTERM, none of the directories remains. */
MUST_USE enum rc restore_dirs_write(const struct restore_dirs *d, struct backup_reader *reader,
                                    struct backup_image *image, uint64_t bump, struct err *err);
void restore_dirs_fini(struct restore_dirs *d);

#endif
