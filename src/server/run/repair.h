/* repair - the server's part in replacing a damaged or missing database (db/member/repair.h): it
 * sets the damaged file aside, asks peers for their database, and informs the operator.
 *
 * A damaged file is never deleted, and is renamed only if there is a source for a new one. After a
 * crash, the missing database makes the next start continue the repair. */
#ifndef MOAT_SERVER_RUN_REPAIR_H
#define MOAT_SERVER_RUN_REPAIR_H

#include "db/member/repair.h"
#include "server/run/peer_transport.h"

/* Damage this soon after a repair means that the disk is failing, so the server exits. */
#define REPAIR_RECURRENCE_S 86400
#define REPAIR_POLL_MS      20u
/* If no peer is sending its database after this time, a complete WAL rebuilds the database. */
#define REPAIR_PEER_WAIT_S 3u
/* A repair that cannot proceed is logged after REPAIR_WAIT_S, and again every REPAIR_REMIND_S. */
#define REPAIR_WAIT_S   5u
#define REPAIR_REMIND_S 60u

struct repair {
    struct env *env;
    const struct datadir *dir;
    const struct peer_transport *transport;
    bool active;              /* from repair_begin until repair_end */
    bool outdated;            /* the file db.repairing exists (member_options.repaired) */
    uint64_t damaged_index;   /* last entry in the damaged database; 0 if unknown */
    uint64_t caught_up_index; /* last applied entry when the repaired member began to serve */
    uint64_t begun_ns;
    uint64_t rebuild_ns;    /* when to stop waiting for a peer, if the WAL is complete */
    uint64_t complain_ns;   /* when to log that the repair cannot proceed */
    uint64_t check_file_ns; /* when to check that the database file still exists */
    struct timer poll;
    struct timer measure; /* keeps the metric of the set-aside file current */
};

void repair_init(struct repair *r, struct env *env, const struct datadir *dir,
                 const struct peer_transport *transport);
void repair_fini(struct repair *r);

/* Log and count the damage, which `what` describes. storage is NULL if it could not be opened. */
void repair_begin(struct repair *r, struct storage *storage, const char *what);
/* Choose the source of the new database and set the damaged one aside, which must be closed. m was
 * opened with member_options.repairs, or is NULL if there is no WAL. For REPAIR_FROM_PEER, open the
 * peer transport next; LIFE_SNAPSHOT or LIFE_REBUILD then ends the wait. On failure, err says what
 * the operator can do. */
MUST_USE enum rc repair_prepare(struct repair *r, const struct member *m, enum repair_source *out,
                                struct err *err);
/* Call this before the peer transport is closed. */
void repair_stop_fetching(struct repair *r);
/* Log that the member has a database again, if a repair was in progress. */
void repair_end(struct repair *r);
/* Call this in each event loop iteration of a member that has a database. */
void repair_turn(struct repair *r, struct member *m);

#endif
