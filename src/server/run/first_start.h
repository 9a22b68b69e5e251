/* first_start - settles a member's identity before it stores data, and checks it at later starts.
 *
 * The flags name the members, or discovery finds them (etcd/discovery/discovery.h). Then the others
 * are asked what they know of this member (server/run/join.h). Two kinds of existing directory also
 * get their identity in this way: data that was restored without member flags, and a store that
 * nobody has written to (server/datadir/inspect.h). */
#ifndef MOAT_SERVER_RUN_FIRST_START_H
#define MOAT_SERVER_RUN_FIRST_START_H

#include "server/datadir/inspect.h"
#include "server/run/peer_transport.h"
#include "server/run/standalone.h"

enum first_plan {
    FIRST_OPEN,    /* open the directory as it is, or create it */
    FIRST_REPLACE, /* discard an unwritten store, and start as the configured member */
    FIRST_ADOPT    /* found the configured cluster on restored data */
};

struct first { /* the pointers are the server's */
    struct conf *conf;
    struct env *env;
    struct datadir *dir;
    struct identity *id;
    struct others *others;
    struct tls_config *peers;
    bool undiscovered; /* discovery is to name the members, and was not asked */
    bool split;        /* the configured cluster runs without this server (server/run/conflict.h) */
    bool beside_single; /* another configured member runs alone, too */
    struct singles singles;
    enum first_plan plan;
    struct survey survey;
};

/* Set dir and id, and check what a new member needs. Changes nothing, except that it finishes the
 * removal of an unwritten store. */
MUST_USE enum rc first_look(struct first *f, struct err *err);
/* Run discovery if the member needs it, then prepare the directory as first_look has planned.
 * RC_CANCELED: a signal has ended the wait. RC_EXISTS: the cluster is full. */
MUST_USE enum rc first_prepare(struct first *f, struct err *err);
void first_fini(struct first *f);

/* Was a first start by discovery cut off after it had made its files, and before it had noted the
 * members? m was opened as one that joins, since it must not begin alone. */
bool first_was_cut(const struct first *f, struct member *m);
/* Then discovery is repeated, and must find the cluster that the files are of. */
MUST_USE enum rc first_resume(struct first *f, struct member_identity was, struct err *err);

#endif
