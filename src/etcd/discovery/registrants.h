/* registrants - decides what to do next from the members that have registered with a discovery
 * token. It does no I/O.
 *
 * A token has a cluster size and one entry per member, which holds the member's ID and
 * NAME=URL[,NAME=URL]. The first `size` entries form the cluster, so all readers agree on it even
 * if more members register at the same time (etcd's "Discovery service protocol"). */
#ifndef MOAT_ETCD_DISCOVERY_REGISTRANTS_H
#define MOAT_ETCD_DISCOVERY_REGISTRANTS_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/err.h"

struct registrant {
    struct slice id; /* the member ID in hexadecimal */
    struct slice value;
    uint64_t order; /* the index or revision at which the entry was created */
};

struct registrants { /* the entries of one token; a zeroed struct is empty */
    struct arena arena;
    struct slice size; /* the cluster size, as stored text */
    struct registrant *v;
    size_t n;
    uint64_t index; /* the store's index or revision when the entries were read */
    bool tls_only;  /* reject an entry without an https URL */
};

enum registrants_verdict {
    REGISTRANTS_REGISTER, /* the cluster is not full, and the member should register */
    REGISTRANTS_WAIT,     /* wait for more members to register */
    REGISTRANTS_COMPLETE, /* all members have registered */
};

struct registrants_view {
    enum registrants_verdict verdict;
    size_t size;
    size_t found; /* number of entries, from the first, that belong to the cluster */
};

/* Sort the entries and decide the next step for the member whose entry is `self`, or for a proxy if
 * self is NULL. Returns RC_EXISTS if the cluster is full without this member. Error messages begin
 * with etcd's wording. */
MUST_USE enum rc registrants_decide(struct registrants *r, const struct registrant *self,
                                    struct registrants_view *out, struct err *err);
/* Append the first n entries to out in the format of --initial-cluster, followed by a NUL. */
void registrants_write(const struct registrants *r, size_t n, struct buf *out);

#endif
