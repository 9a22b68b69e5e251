/* recover - reads and repairs the WAL at startup (docs/internals/formats/wal.md, Recovery). */
#ifndef MOAT_DB_WAL_RECOVER_H
#define MOAT_DB_WAL_RECOVER_H

#include "db/wal/segment.h"
#include "db/wal/terms.h"

struct recovered {
    struct wal_hard_state hard;
    struct terms terms; /* the caller must call terms_fini, even on failure */
    uint64_t next_index;
    bool created;
    bool torn;
};

/* Load the segments from their directory. The directory is created if it does not exist. skip
 * is wal_options.skip_index. */
MUST_USE enum rc segments_recover(struct segments *s, uint64_t skip, struct recovered *out,
                                  struct err *err);

#endif
