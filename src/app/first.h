/* first - a member's first start: who it is, and with whom it begins, is settled before it has
 * data.
 *
 * The flags name the members, or discovery finds them (discovery/discovery.h). Then the others are
 * asked what they know of this member (app/join.h). */
#ifndef MOAT_APP_FIRST_H
#define MOAT_APP_FIRST_H

#include "app/others.h"

struct first { /* all are the server's */
    struct conf *conf;
    struct env *env;
    struct datadir *dir;
    struct identity *id;
    struct others *others;
    struct secure *peers;
    bool undiscovered; /* discovery is to name the members, and was not asked */
};

/* Set dir and id, and check what a new member needs. Changes nothing. */
MUST_USE enum rc first_look(struct first *f, struct err *err);
/* Discovery, if it is asked for and there are no data. RC_CANCELED: a signal has ended the wait.
 * RC_EXISTS: the cluster is full. */
MUST_USE enum rc first_discover(struct first *f, struct err *err);

/* Was a first start by discovery cut off after it had made its files, and before it had noted the
 * members? m was opened as one that joins, since it must not begin alone. */
bool first_was_cut(const struct first *f, struct member *m);
/* Then discovery is repeated, and must find the cluster that the files are of. */
MUST_USE enum rc first_resume(struct first *f, struct member_identity was, struct err *err);

#endif
