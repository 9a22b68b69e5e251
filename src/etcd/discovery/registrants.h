/* registrants - who has registered with a token, and what follows from that. It does no I/O.
 *
 * A token has a size, and an entry for each member: its ID, and NAME=URL[,NAME=URL]. The first
 * entries, as many as the size says, are the cluster. So all who read them agree on it, however
 * many more come at the same moment (etcd's "Discovery service protocol"). */
#ifndef MOAT_ETCD_DISCOVERY_REGISTRANTS_H
#define MOAT_ETCD_DISCOVERY_REGISTRANTS_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/err.h"

struct roster_entry {
    struct slice id; /* in hexadecimal digits */
    struct slice value;
    uint64_t order; /* the index or revision that has created it */
};

struct roster { /* {0} is empty */
    struct arena arena;
    struct slice size; /* as it is stored */
    struct roster_entry *v;
    size_t n;
    uint64_t index; /* of the store, when it was read */
    bool tls_only;  /* refuse an entry without an https URL */
};

enum roster_verdict {
    ROSTER_ENTER,    /* there is room, and the member is to register */
    ROSTER_WAIT,     /* for others */
    ROSTER_COMPLETE, /* all are there */
};

struct roster_view {
    enum roster_verdict verdict;
    size_t size;
    size_t found; /* the first so many entries count */
};

/* Sort the entries, and judge them for the member whose entry is self; NULL: for a proxy. Errors
 * begin with etcd's words. RC_EXISTS: the cluster is full without the member. */
MUST_USE enum rc roster_judge(struct roster *r, const struct roster_entry *self,
                              struct roster_view *out, struct err *err);
/* Append the first n entries as --initial-cluster has them, and a zero. */
void roster_write(const struct roster *r, size_t n, struct buf *out);

#endif
