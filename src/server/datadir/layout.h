/* layout - which of the two layouts a data directory has (docs/internals/formats/datadir.md).
 *
 * moat's layout keeps everything in DATA/moat. etcd's layout keeps moat's files at etcd's paths,
 * DATA/member/snap and DATA/member/wal, because deployment scripts test, move and remove these.
 * The files decide the layout. The symbolic links are a convenience and hold no data. */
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

/* Look, and change nothing. wal_dir is "" if the log is in the data directory. RC_FOREIGN: etcd
 * has written into DATA/member, or both layouts hold data. *out is set after a failure, too. */
MUST_USE enum rc layout_find(const char *data_dir, const char *wal_dir, enum layout *out,
                             struct err *err);

/* Is DATA/member/snap/db a database of etcd's, with no data of moat's in the directory? */
bool layout_is_convertible(const char *data_dir);

/* Before a start: was the link DATA/moat copied or moved in place of the data? RC_FOREIGN if that
 * is certain; a warning if DATA/member may also have been removed on purpose. */
MUST_USE enum rc layout_check_link(const char *data_dir, struct log *log, struct err *err);
/* After a restore, so that layout_check_link can recognize the directory's link elsewhere. */
void layout_mark_restored(const char *data_dir);

/* Create the missing directories and links of etcd's layout. DATA/member must exist. */
MUST_USE enum rc layout_complete(struct disk *disk, const char *data_dir, bool has_wal,
                                 struct err *err);

#endif
