/* image - a cluster's database as it was at one revision, assembled from a base and its logs.
 *
 * The decrypted data is kept in scratch files, which have no name and disappear when the image is
 * freed. Memory is needed for each lease and key, but not for values. */
#ifndef MOAT_BACKUP_RESTORE_IMAGE_H
#define MOAT_BACKUP_RESTORE_IMAGE_H

#include "backup/restore/reader.h"
#include "db/bbolt/reader.h"

/* The TTL of a lease that had ended before the writer could ask for its TTL. */
#define BACKUP_LEASE_TTL_UNKNOWN_S 60

struct backup_image_options {
    struct backup_target target;
    /* If the meta object for the target is missing or damaged, take users, roles and leases from an
     * older one or from the base, instead of failing. */
    bool older_meta;
    int64_t compact; /* leave out the history before this revision, at most the target; or 0 */
};

struct backup_image_facts {
    int64_t revision;
    int64_t arrival_ms;       /* when the revision reached the writer; 0 if no log was read */
    int64_t compact_revision; /* the history before it is incomplete; 0 if never compacted */
    struct backup_name base;
    /* The base or meta object that has supplied users, roles, leases and the v2 store. */
    struct backup_name meta;
    uint64_t cluster_id;
    uint64_t events; /* taken from logs */
    uint64_t keys;
    uint64_t history_bytes; /* of rows that a compaction at `revision` leaves out */
    uint64_t users;
    uint64_t roles;
    bool auth_enabled;
    uint64_t leases;
    uint64_t leases_unknown; /* of these, how many have BACKUP_LEASE_TTL_UNKNOWN_S */
    uint64_t alarms;         /* left out, because they name members of the old cluster */
    uint64_t size;           /* bytes of the snapshot */
};

/* Why backup_image_load has failed, if the cause is in the backup's objects. */
struct backup_image_loss {
    bool meta_only; /* the target itself can be restored with `older_meta` */
};

struct backup_image;

/* Fetch and verify everything that the target needs, using other objects in place of damaged ones.
 * Returns RC_NOT_FOUND if the target cannot be restored exactly; err then has the cause and the
 * last revision that can be restored, and r->offer and *loss are set. loss may be NULL. Returns
 * RC_FOREIGN if the keys do not decrypt the backup, or the error of the store or of the scratch
 * directory. The reader must outlive the image. */
MUST_USE enum rc backup_image_load(struct backup_reader *r, const struct backup_image_options *opt,
                                   struct backup_image **out, struct backup_image_loss *loss,
                                   struct err *err);
void backup_image_free(struct backup_image *image); /* accepts NULL */

const struct backup_image_facts *backup_image_facts(const struct backup_image *image);

/* Call fn for each row of etcd's bucket `key`, in the order of revisions, until it returns false.
 * The slices are valid until the image is freed. */
void backup_image_keys(const struct backup_image *image,
                       bool (*fn)(void *arg, struct slice revision, struct slice key_value),
                       void *arg);

/* Write an etcd snapshot, with its SHA-256, to fd. `name` names the file in messages. */
MUST_USE enum rc backup_image_write(const struct backup_image *image, int fd, const char *name,
                                    struct err *err);

/* Write the snapshot to a scratch file, and map it until the image is freed or mapped again. */
MUST_USE enum rc backup_image_map(struct backup_image *image, struct bbolt *out, struct err *err);
/* Like backup_image_map, but leave the bucket `key` empty. This saves a copy of the database for a
 * caller that can use backup_image_keys. */
MUST_USE enum rc backup_image_map_without_keys(struct backup_image *image, struct bbolt *out,
                                               struct err *err);

#endif
