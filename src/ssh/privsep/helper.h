/* helper - the hub's handle for a helper process (the monitor or the signer) and its pending calls.
 * Private to this folder.
 *
 * A helper inherits only one socket from the hub, and exits when that socket is closed. It leaves
 * signals that are sent to the whole process group to the hub. */
#ifndef MOAT_SSH_PRIVSEP_HELPER_H
#define MOAT_SSH_PRIVSEP_HELPER_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "net/io/fd_watch.h"
#include "ssh/privsep/call.h"
#include "ssh/privsep/message.h"

#include <sys/types.h>

/* The maximum number of requests sent to a helper and not answered yet, and of responses handled in
 * one loop iteration. Further requests wait in fair queues. Keep the number small: the helper works
 * in arrival order, and handling a response is not charged to an account's time slice. */
#define HELPER_WINDOW  4u
#define HELPER_EXIT_MS 5000 /* how long the hub waits for a helper to exit */

struct helper {
    pid_t pid;
    int socket;
    struct fd_watch *watch;
    struct list queues; /* queues that have unsent calls, served round-robin */
    /* calls waiting for a reply, and calls whose reply the helper deferred */
    struct list sent, deferred;
    struct map by_number; /* the calls whose reply was deferred, keyed by call number */
    unsigned sent_count;
    uint64_t last_number;
    struct buf out;
    struct message in;
    void (*on_event)(struct helper *h, const struct message *m);
    void (*lost)(void *arg);
    void *arg;
};

struct monitor_call {
    struct list link;
    struct map_node node;
    struct helper *helper;
    uint64_t number;    /* assigned when the request is sent */
    struct buf request; /* empty once the request has been sent */
    struct buf undo;    /* a request to send if the call is canceled after it was sent */
    /* NULL if the reply is to be ignored */
    void (*answered)(struct monitor_call *call, struct message *m);
    union {
        void (*with_fd)(void *arg, int fd, const struct err *err);
        void (*with_bytes)(void *arg, struct slice bytes);
    } done;
    void *arg;
};

/* Fork a helper that runs `serve`, and wait for its first message, which is stored in h->in. Call
 * helper_close even if this fails. */
MUST_USE enum rc helper_open(struct helper *h, const char *name,
                             void (*serve)(int socket, const void *arg), const void *arg,
                             struct err *err);
void helper_attach(struct helper *h, struct io_loop *loop, void (*lost)(void *arg), void *arg);
void helper_close(struct helper *h);

/* Queue a request. The caller then sets the callback fields of the returned call. */
struct monitor_call *helper_call(struct helper *h, enum message_kind kind, struct slice body);
/* Like helper_call, in the queue with this name. Calls stay in order only within one queue. */
struct monitor_call *helper_call_in(struct helper *h, const char *queue, enum message_kind kind,
                                    struct slice body);

#endif
