/* inspect - what a data directory contains, read before the member opens it.
 *
 * A store that nobody has ever written to is the only one that moat may discard. */
#ifndef MOAT_SERVER_DATADIR_INSPECT_H
#define MOAT_SERVER_DATADIR_INSPECT_H

#include "core/env/env.h"
#include "db/mvcc/storage.h"
#include "server/datadir/datadir.h"

struct survey {
    struct storage *storage; /* stays open, so that no other process can use the directory */
    uint64_t cluster;
    uint64_t member;
    bool unowned; /* restored without member flags, and never started */
    /* No client has changed the data or the membership. Health checks and the entries that a
     * server writes by itself do not count. The next fields are only set if this is true. */
    bool unwritten;
    bool single;    /* founded as a cluster of one */
    bool isolated;  /* has never received an entry from a leader or voted for another member */
    bool empty_log; /* has no entries at all */
};

/* Read the store at db and the log of dir. Call survey_close in every case. */
MUST_USE enum rc survey_open(struct survey *s, struct env *env, const struct datadir *dir,
                             const char *db, struct err *err);
void survey_close(struct survey *s);

/* Remove an unwritten store and its log, and close s. The store is renamed to dir->unused first and
 * removed last, so a crash leaves either the complete store or work for survey_resume_discard. */
MUST_USE enum rc survey_discard(struct survey *s, struct env *env, struct datadir *dir,
                                struct err *err);
/* Finish a survey_discard that was interrupted; does nothing if there was none. */
MUST_USE enum rc survey_resume_discard(struct env *env, const struct datadir *dir, struct err *err);

#endif
