/* recover - what a stopped member has, and how it goes on alone when the majority is lost.
 *
 * The member gets a new cluster ID, so that nothing it has can be mixed up with what the old
 * cluster may still do; and the old members are removed, so that this one can tell them so. */
#ifndef MOAT_SERVER_DATADIR_RECOVER_H
#define MOAT_SERVER_DATADIR_RECOVER_H

#include "core/base/err.h"
#include "wire/etcd.h"

struct recover_place {
    const char *data_dir;
    const char *wal_dir; /* "": below data_dir */
};

/* Read what is stored and the log, and change neither. out borrows from arena. RC_LOCKED: a server
 * runs on them. RC_PERMISSION: they are another user's, who could not open what this would leave.
 * left_cluster_id is set if a recover_take was cut off here. */
MUST_USE enum rc recover_report(const struct recover_place *at, struct arena *arena,
                                struct pb_recover_report *out, struct err *err);

/* Make the member of this report the only one of a new cluster, whose ID is r->cluster_id then. It
 * may be cut off at any time: until it is repeated, with a new report, no server starts there. */
MUST_USE enum rc recover_take(const struct recover_place *at, struct pb_recover_report *r,
                              struct err *err);

#endif
