/* admission - limits the memory of large requests by making their clients wait for permission to
 * send them.
 *
 * A message that does not fit a stream's initial flow-control window (HTTP_WINDOW_FIRST) is
 * admitted when there is room for all of it among the large requests that are arriving or
 * unanswered. Until then its client waits; no request is rejected. Origins (connections or users)
 * are served in turn (core/base/fair.h). */
#ifndef MOAT_ETCD_RPC_ADMISSION_H
#define MOAT_ETCD_RPC_ADMISSION_H

#include "core/base/fair.h"
#include "core/env/env.h"

/* Maximum total size of the large requests that clients have been allowed to send and that are not
 * answered yet. A request larger than this limit is admitted when no other is in progress. */
#define ADMISSION_BYTES_MAX (32u << 20)
/* A large request stops counting towards ADMISSION_BYTES_MAX if it takes too long to arrive: longer
 * than ADMISSION_MS plus one millisecond for each ADMISSION_BYTES_PER_MS bytes. */
#define ADMISSION_MS           1000u
#define ADMISSION_BYTES_PER_MS 1024u

struct admission_item {
    struct fair_item fair; /* queue entry while the request waits for admission */
    struct list coming;    /* list entry from admission until the request has fully arrived */
    /* Called if the request is admitted after admission_ask has returned. */
    void (*on_admitted)(void *arg);
    void *arg;
    size_t bytes;
    size_t counted; /* this request's share of admission.bytes */
    /* For use by the transport: bytes received for which the flow-control window has not been
     * reopened. */
    size_t held;
    /* If the request has not fully arrived by this time, it stops counting towards the memory
     * limit. */
    uint64_t due_ns;
    bool open; /* the request has been admitted */
};

struct admission {
    struct env *env;
    struct fair waiting;
    struct list coming;
    uint64_t bytes;
    struct timer expire_late;
};

void admission_init(struct admission *in, struct env *env);
void admission_fini(struct admission *in); /* all requests must have left the admission queue */
/* Create the item of a request of this many bytes. The request is not admitted yet. */
struct admission_item *admission_item_new(void (*on_admitted)(void *arg), void *arg, size_t bytes);
/* Ask to admit a request, at most once. Returns true if the request is admitted already. Otherwise
 * its callback runs when it is admitted. */
bool admission_ask(struct admission *in, struct admission_item *i, uint64_t origin);
void admission_arrived(struct admission_item *i); /* the request has fully arrived */
/* Remove and free the item of a request that has been answered. */
void admission_leave(struct admission *in, struct admission_item *i);

#endif
