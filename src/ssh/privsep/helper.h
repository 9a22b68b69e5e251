/* helper - a process of the hub's, and the calls that wait for it. Only for this folder.
 *
 * It has no descriptor of the hub's but one socket, and ends when that is closed. Signals to the
 * whole process group are left to the hub. */
#ifndef MOAT_SSH_PRIVSEP_HELPER_H
#define MOAT_SSH_PRIVSEP_HELPER_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "net/io/fd_watch.h"
#include "ssh/privsep/call.h"
#include "ssh/privsep/message.h"

#include <sys/types.h>

#define HELPER_WINDOW  16u  /* calls that are sent at a time; canceling the others saves the work */
#define HELPER_EXIT_MS 5000 /* how long the hub waits for it to end */

struct helper {
    pid_t pid;
    int socket;
    struct fd_watch *watch;
    struct list queues;         /* that have calls waiting; they take turns */
    struct list sent, deferred; /* calls */
    struct map by_number;       /* the deferred calls; the number serves as the hash */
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
    uint64_t number;    /* once it has been sent */
    struct buf request; /* empty: it has been sent */
    struct buf undo;    /* a request to send if it is canceled after that */
    void (*answered)(struct monitor_call *call, struct message *m); /* NULL: nobody cares */
    union {
        void (*with_fd)(void *arg, int fd, const struct err *err);
        void (*with_bytes)(void *arg, struct slice bytes);
    } done;
    void *arg;
};

/* Fork, let the child call `serve`, and wait for its first message: h->in. To be closed in any
 * case. */
MUST_USE enum rc helper_open(struct helper *h, const char *name,
                             void (*serve)(int socket, const void *arg), const void *arg,
                             struct err *err);
void helper_attach(struct helper *h, struct io_loop *loop, void (*lost)(void *arg), void *arg);
void helper_close(struct helper *h);

/* The caller fills in who gets the answer. */
struct monitor_call *helper_call(struct helper *h, enum message_kind kind, struct slice body);
/* The same in a queue of this name. Calls keep their order only within a queue. */
struct monitor_call *helper_call_in(struct helper *h, const char *queue, enum message_kind kind,
                                    struct slice body);

#endif
