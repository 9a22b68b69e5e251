/* snapshot - downloads a member's data: the database file, followed by its SHA-256 hash. */
#ifndef MOAT_ETCD_CLIENT_SNAPSHOT_H
#define MOAT_ETCD_CLIENT_SNAPSHOT_H

#include "etcd/client/calls.h"

struct client_snapshot { /* Set the first five fields, and leave the rest zero. */
    struct calls *calls;
    uint64_t deadline_ns;
    /* If a learner of etcd 3.4 rejects the request, switch to the next endpoint and return
     * RC_AGAIN. */
    bool skips_learner;
    void (*progress)(void *arg, uint64_t received, uint64_t remaining); /* in bytes */
    void *arg;

    bool started;     /* the request was sent */
    bool call_failed; /* calls->status has the reason */
    /* Set by client_snapshot_save if the member had applied every acknowledged write. */
    bool is_current;
    uint64_t size;      /* bytes received */
    struct buf version; /* the version that the server reported; may be empty */
    struct buf why;     /* the error message, in etcdctl's words, unless call_failed is set */
};
void client_snapshot_fini(struct client_snapshot *s);

/* Write the snapshot to a descriptor. Both functions block, and fail if they cannot connect
 * within the request timeout or the dial timeout, whichever is longer. */
MUST_USE enum rc client_snapshot_receive(struct client_snapshot *s, int fd);
/* Write the snapshot to PATH.part, and rename that file once it is complete and synced to disk.
 * Standard output, a pipe and a character device are written directly. */
MUST_USE enum rc client_snapshot_save(struct client_snapshot *s, const char *path);
/* Return true if the path is "-" or another name of standard output. */
bool client_snapshot_is_stdout(const char *path);

#endif
