/* inspect - describes an etcd data directory, and checks whether the member can be switched.
 *
 * An inspection changes no file and takes no lock, so etcd may be running. */
#ifndef MOAT_SWITCH_DATADIR_INSPECT_H
#define MOAT_SWITCH_DATADIR_INSPECT_H

#include "core/base/arena.h"
#include "core/env/env.h"

struct switch_inspection {
    uint64_t cluster_id;
    uint64_t member_id;
    size_t member_n;      /* after the last committed entry */
    const char *database; /* member/snap/db, or a leader's snapshot that etcd has yet to install */
    uint64_t database_bytes;
    uint64_t later_writes; /* entries, committed or not, whose changes the database may lack */
    bool has_v2_keys;
    bool has_v2_users;  /* or v2 roles, or v2 authentication is enabled */
    struct err refusal; /* why moat would not start here, and the fix; rc is RC_OK if it would */
    struct arena arena;
};

/* Inspect a directory of kind SWITCH_DIR_ETCD. wal_dir "" means member/wal. Fails if the files
 * cannot be read, which also prevents a switch: with RC_NOT_FOUND if the WAL or the database is
 * missing. Call switch_inspection_fini even after a failure. */
MUST_USE enum rc switch_inspect(struct env *env, const char *data_dir, const char *wal_dir,
                                struct switch_inspection *out, struct err *err);
void switch_inspection_fini(struct switch_inspection *i);

#endif
