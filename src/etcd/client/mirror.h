/* mirror - copies keys to another cluster, and then replicates their changes. */
#ifndef MOAT_ETCD_CLIENT_MIRROR_H
#define MOAT_ETCD_CLIENT_MIRROR_H

#include "etcd/client/calls.h"

struct mirror {
    struct calls *source;
    struct client *destination;
    struct slice prefix;
    struct slice dest_prefix; /* replaces `prefix` in the destination's keys */
    size_t ops_max;           /* maximum operations in one transaction; at least 1 */
    int64_t total;            /* keys and changes copied so far */
    struct slice ended;       /* why the watch ended; allocated in source->arena */
};

/* Replicate the changes after a revision; if it is not positive, copy all keys first. Blocks until
 * the watch ends (RC_END) or a request to either cluster fails (see m->source->status). */
MUST_USE enum rc mirror_run(struct mirror *m, int64_t revision);

#endif
