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

/* Load the segments from their directory. The directory is created if it does not exist. */
MUST_USE enum rc wal_recover(struct segments *s, const struct wal_options *opt,
                             struct recovered *rec, struct wal_recovered *found, struct err *err);
/* Call `visit` for each recovered entry from index `from` on. */
MUST_USE enum rc wal_visit_recovered(struct segments *s, const struct wal_options *opt,
                                     uint64_t from,
                                     void (*visit)(void *arg, const struct wal_entry *e),
                                     struct err *err);

#endif
