/* recover - disaster recovery after a permanent loss of quorum. It reports what data a stopped
 * member has, and turns that member into a new single-member cluster.
 *
 * The recovered member gets a new cluster ID, so that its data cannot be mixed with that of the old
 * cluster. The other members of the old cluster are marked as removed, so that the recovered member
 * can report the removal to them if they connect. */
#ifndef MOAT_SERVER_DATADIR_RECOVER_H
#define MOAT_SERVER_DATADIR_RECOVER_H

#include "core/base/err.h"
#include "wire/etcd.h"

struct recover_place {
    const char *data_dir;
    const char *wal_dir; /* "" if the WAL is in data_dir */
    /* If not 0, recover_take adds this amount to the revision, and compacts the history. */
    uint64_t bump_revision;
};

/* Build a report from the database and the WAL without changing either. out points into arena.
 * out->left_cluster_id is set if a recover_take was interrupted in this directory.
 *
 * Returns RC_LOCKED if a server is using the directory. Returns RC_PERMISSION if the files belong
 * to another user, who could not open the files that a recovery would create. */
MUST_USE enum rc recover_report(const struct recover_place *at, struct arena *arena,
                                struct pb_recover_report *out, struct err *err);

/* Make the member that report r describes the only member of a new cluster, and set r->cluster_id
 * to the new cluster ID. An interruption is safe, but no server then starts in the data directory
 * until this function has been run again with a new report. */
MUST_USE enum rc recover_take(const struct recover_place *at, struct pb_recover_report *r,
                              struct err *err);

#endif
