/* target - opens the bucket or directory that the settings name, and checks that the keys belong
 * to the backup there. Nothing is printed. The functions block. */
#ifndef MOAT_BACKUP_CONFIG_TARGET_H
#define MOAT_BACKUP_CONFIG_TARGET_H

#include "backup/config/config.h"
#include "backup/store/store.h"

/* Open a handle (backup/store) without making a request. Each thread needs its own handle. */
MUST_USE enum rc backup_target_open(const struct backup_config *c, struct backup_store **out,
                                    struct err *err);

/* Return the options with which backup_target_open opens a handle. They point into c. */
struct backup_store_options backup_target_options(const struct backup_config *c);

/* Read the marker object, verify it, and complete c->keys. If c->keys.can_verify is set, the marker
 * must have the same verify keys and the same `plaintext`. Otherwise one of c->keys.identities must
 * be the backup's restore key, and the other keys are derived from it or taken from the marker.
 * Returns RC_NOT_FOUND if there is no marker, RC_FOREIGN if the keys belong to another backup,
 * RC_CORRUPT or RC_VERSION for a marker that cannot be used, or the store's error. */
MUST_USE enum rc backup_target_check(struct backup_config *c, struct backup_store *store,
                                     struct err *err);

/* For a target whose marker is missing or damaged: look for signed objects, and complete c->keys as
 * far as those show. Returns RC_NOT_FOUND if there are none, RC_FOREIGN if c->keys verify none, or
 * the store's error. */
MUST_USE enum rc backup_target_recognize(struct backup_config *c, struct backup_store *store,
                                         struct err *err);

/* Put, list, read and delete a test object. A failed deletion only sets *undeleted. */
MUST_USE enum rc backup_target_probe(struct backup_store *store, struct err *undeleted,
                                     struct err *err);

#endif
