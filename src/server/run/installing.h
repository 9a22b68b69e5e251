/* installing - answers clients while a snapshot from the leader is being installed, when the old
 * database is closed and the new one is not loaded yet, and during a repair (repair.h).
 *
 * With a large database this takes seconds. The event loop keeps running and tells clients why
 * nothing is served: /livez passes, and every other request gets status 503, which gRPC reports as
 * UNAVAILABLE. During a repair, /metrics reports the damage. */
#ifndef MOAT_SERVER_RUN_INSTALLING_H
#define MOAT_SERVER_RUN_INSTALLING_H

#include "net/http/fixed_page.h"
#include "net/io/loop.h"

#define INSTALLING_REASON   "MEMBER INSTALLS SNAPSHOT"
#define REPAIRING_REASON    "MEMBER REPAIRS DATABASE"
#define INSTALLING_YIELD_MS 20u /* interval at which installing_yield runs the event loop */

struct installing {
    struct fixed_page page; /* answers the connections that arrive during the installation */
    struct io_loop *loop;
    const struct reconciling *reconciling; /* has the reason if the server has no member */
    uint64_t next_ns;
};

void installing_init(struct installing *i, struct io_loop *loop);

/* installing_await and installing_yield run the event loop, so do not call them from event loop
 * callbacks. */

/* Run fn on a worker thread, and answer clients until it has returned. */
MUST_USE enum rc installing_await(struct installing *i, enum rc (*fn)(void *arg, struct err *err),
                                  void *arg, struct err *err);
/* Briefly run the event loop to answer clients, at most once in INSTALLING_YIELD_MS. Call it during
 * long work that must run on the loop's thread. */
void installing_yield(void *installing);

#endif
