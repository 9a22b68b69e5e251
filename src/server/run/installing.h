/* installing - a server between two states: its own is closed, and the leader's is not loaded yet.
 *
 * That takes seconds if they are large. The loop goes on meanwhile, and whoever asks is told why
 * nothing is served: /livez passes, and all else gets status 503, which is UNAVAILABLE to gRPC. */
#ifndef MOAT_SERVER_RUN_INSTALLING_H
#define MOAT_SERVER_RUN_INSTALLING_H

#include "net/http/fixed_page.h"
#include "net/io/loop.h"

#define INTERIM_REASON  "MEMBER INSTALLS SNAPSHOT"
#define INTERIM_BUSY_MS 20u /* between two turns of the loop */

struct interim {
    struct fixed_page page; /* answers the connections that arrive during the installation */
    struct io_loop *loop;
    uint64_t next_ns;
};

void interim_init(struct interim *i, struct io_loop *loop);

/* These two run the loop, so they are not for its callbacks. */

/* Let a worker call fn, and answer until that has returned. */
MUST_USE enum rc interim_await(struct interim *i, enum rc (*fn)(void *arg, struct err *err),
                               void *arg, struct err *err);
/* Answer for a moment, if it is time to. For long work that only the loop's thread can do. */
void interim_yield(void *interim);

#endif
