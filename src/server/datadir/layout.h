/* layout - detects which of the two layouts a data directory has
 * (docs/internals/formats/datadir.md).
 *
 * moat's layout keeps everything in DATA/moat. etcd's layout keeps moat's files at etcd's paths,
 * DATA/member/snap and DATA/member/wal, because deployment scripts test, move and remove those
 * paths. The data files determine the layout; the symbolic links are only a convenience. */
#ifndef MOAT_SERVER_DATADIR_LAYOUT_H
#define MOAT_SERVER_DATADIR_LAYOUT_H

#include "core/base/err.h"
#include "core/base/log.h"
#include "core/env/disk.h"

enum layout {
    LAYOUT_NONE, /* neither DATA/moat nor DATA/member exists */
    LAYOUT_MOAT,
    LAYOUT_ETCD,
};

/* Detect the layout without changing anything. wal_dir is "" if the WAL is in the data directory.
 * Returns RC_FOREIGN if etcd has written into DATA/member, during a switch, or if both layouts hold
 * data. *out is set even after a failure. */
MUST_USE enum rc layout_find(const char *data_dir, const char *wal_dir, enum layout *out,
                             struct err *err);

/* Return true if DATA/member/snap/db is an etcd database and the directory contains no moat
 * data. */
bool layout_is_convertible(const char *data_dir);
/* Return true if moat has run in etcd's place on the directory, and has not locked etcd out. Unless
 * etcd has been put back since, DATA/member/snap/db then lacks all writes after the swap. */
bool layout_was_swapped(const char *data_dir);

/* Before a start, detect that only the symbolic link DATA/moat was copied or moved, instead of the
 * data that it points to. Returns RC_FOREIGN if that is certain. Only logs a warning if DATA/member
 * may have been removed on purpose. */
MUST_USE enum rc layout_check_link(const char *data_dir, struct log *log, struct err *err);
/* Mark a data directory as restored, so that layout_check_link can recognize the directory's
 * symbolic link DATA/moat after the link has been copied elsewhere. */
void layout_mark_restored(const char *data_dir);

/* Create the missing directories and links of etcd's layout. DATA/member must exist. */
MUST_USE enum rc layout_complete(struct disk *disk, const char *data_dir, bool has_wal,
                                 struct err *err);

#endif
