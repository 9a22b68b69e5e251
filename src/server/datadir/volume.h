/* volume - checks that there is enough disk space for a new store.
 *
 * This is asked only while there are no data. Later a full disk is a state that the server can
 * recover from. */
#ifndef MOAT_SERVER_DATADIR_VOLUME_H
#define MOAT_SERVER_DATADIR_VOLUME_H

#include "core/base/err.h"

/* db and log will be created there, on one volume or two. RC_NO_SPACE: err names the path whose
 * volume is too small, the space it needs, and the free space. */
MUST_USE enum rc volume_check(const char *db, const char *log, struct err *err);

#endif
