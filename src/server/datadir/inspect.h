/* inspect - examines the contents of a data directory before the member opens it.
 *
 * moat may discard a database only if no client has ever written to it. */
#ifndef MOAT_SERVER_DATADIR_INSPECT_H
#define MOAT_SERVER_DATADIR_INSPECT_H

#include "core/env/env.h"
#include "db/mvcc/storage.h"
#include "server/datadir/datadir.h"

struct inspection {
    struct storage *storage; /* kept open so that no other process can use the directory */
    uint64_t cluster;
    uint64_t member;
    /* the data was restored without peer URLs or a cluster token, and was never started */
    bool unowned;
    /* No client has changed the data or the membership. Health checks and entries that the server
     * writes by itself do not count. The following fields are set only if `unwritten` is true. */
    bool unwritten;
    bool single; /* the database was created for a single-member cluster */
    /* The member has never received an entry from a leader or voted for another member. */
    bool isolated;
    bool empty_log; /* the WAL has no entries */
};

/* Examine the database at db and the WAL of dir. Call inspect_close even after a failure. */
MUST_USE enum rc inspect_open(struct inspection *s, struct env *env, const struct datadir *dir,
                              const char *db, struct err *err);
/* Like inspect_open for dir->db, but no file changes, and inspect_discard must not follow. */
MUST_USE enum rc inspect_open_read_only(struct inspection *s, struct env *env,
                                        const struct datadir *dir, struct err *err);
void inspect_close(struct inspection *s);

struct inspect_summary {
    size_t members;
    bool auth_enabled;
};

/* Summarize the data of a stopped member without changing it. Returns {0} if the data cannot be
 * read, or if the WAL has writes that the database lacks. */
struct inspect_summary inspect_summarize(struct env *env, const struct datadir *dir);

/* Remove a database that no client has written to, and its WAL, and close s. The database is first
 * renamed to dir->unused and is removed last. A crash therefore leaves either the complete database
 * or a removal that inspect_resume_discard finishes. */
MUST_USE enum rc inspect_discard(struct inspection *s, struct env *env, struct datadir *dir,
                                 struct err *err);
/* Finish an interrupted inspect_discard. Does nothing if there was none. */
MUST_USE enum rc inspect_resume_discard(struct env *env, const struct datadir *dir,
                                        struct err *err);

#endif
