/* servers - finds the first key in which two servers differ at a revision. */
#ifndef MOAT_BACKUP_COMPARE_SERVERS_H
#define MOAT_BACKUP_COMPARE_SERVERS_H

#include "etcd/client/calls.h"

struct servers_difference {
    bool found;
    struct buf key;   /* the caller frees it */
    const char *what; /* such as "has a different value"; NULL if only one server has the key */
    const struct calls *server; /* the only server with the key, or the one whose call failed */
};

MUST_USE enum rc servers_compare(struct calls *a, struct calls *b, int64_t revision,
                                 struct servers_difference *out);

#endif
