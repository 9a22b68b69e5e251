/* first_start - determines a member's identity before it stores data, and verifies it at later
 * starts.
 *
 * The members come from the flags or from discovery (etcd/discovery/discovery.h). The other members
 * are then asked what they know about this member (server/run/join.h). Two kinds of existing
 * directory also get their identity in this way: data that was restored without member flags, and a
 * database that no client has written to (server/datadir/inspect.h). */
#ifndef MOAT_SERVER_RUN_FIRST_START_H
#define MOAT_SERVER_RUN_FIRST_START_H

#include "server/datadir/inspect.h"
#include "server/run/peer_transport.h"
#include "server/run/standalone.h"

enum first_start_plan {
    FIRST_START_OPEN,    /* open the directory as it is, or create it */
    FIRST_START_REPLACE, /* discard an unused database, and start as the configured member */
    FIRST_START_ADOPT    /* create the configured cluster from restored data */
};

struct first_start { /* the pointers refer to objects that the server owns */
    struct conf *conf;
    struct env *env;
    struct datadir *dir;
    struct identity *id;
    struct peer_transport *peer_transport;
    struct tls_config *peers;
    bool undiscovered; /* discovery must supply the members and has not run yet */
    bool split;        /* the configured cluster runs without this server (server/run/conflict.h) */
    bool beside_single; /* another configured member also runs as a single-member cluster */
    bool empty;         /* with --members-file: the directory holds no member */
    struct standalone standalone;
    enum first_start_plan plan;
    struct inspection inspection;
};

/* Examine the data directory, set *f->dir and *f->id, and run the checks for a new member. Changes
 * nothing on disk, except that it finishes an interrupted removal of an unused database. */
MUST_USE enum rc first_start_inspect(struct first_start *f, struct err *err);
/* Run discovery if the member needs it, then prepare the directory as first_start_inspect has
 * planned. Returns RC_CANCELED if a signal interrupted the wait, and RC_EXISTS if the discovered
 * cluster is full. */
MUST_USE enum rc first_start_prepare(struct first_start *f, struct err *err);
void first_start_fini(struct first_start *f);

/* Return true if a first start with discovery was interrupted after the data files were created but
 * before the member list was stored. m must have been opened as a joining member, so that m does
 * not start a cluster alone. */
bool first_start_was_interrupted(const struct first_start *f, struct member *m);
/* Repeat the discovery of an interrupted first start (first_start_was_interrupted). Fails unless
 * discovery finds the cluster that the existing files belong to. */
MUST_USE enum rc first_start_resume(struct first_start *f, struct member_identity was,
                                    struct err *err);

#endif
