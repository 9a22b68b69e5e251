/* first_store - prepares the first member's data, with authentication on, before any port opens.
 *
 * A temporary server that listens only on private Unix sockets does the work. New data is built
 * under another name and then renamed, so that a server never finds it half prepared. */
#ifndef MOAT_SETUP_NODE_FIRST_STORE_H
#define MOAT_SETUP_NODE_FIRST_STORE_H

#include "server/run/temp_server.h"
#include "setup/node/node.h"

struct first_store {
    struct conf conf;
    struct temp_server server;
};

/* Refuse data that cannot be adopted, as far as that is known without starting a server on it. */
MUST_USE enum rc first_store_check_adoption(struct node *n);

/* Start the temporary server. For data that is to be adopted, check that it can be. Call this
 * before the CA's key is in memory, and call first_store_close afterwards, even on failure. */
MUST_USE enum rc first_store_open(struct first_store *f, struct node *n);
/* The two halves of first_store_open. In between, the caller may fill f->conf's data directory. */
MUST_USE enum rc first_store_fork(struct first_store *f, struct node *n);
MUST_USE enum rc first_store_start(struct first_store *f, struct node *n);
void first_store_close(struct first_store *f);

/* Enable authentication, and stop the server. */
MUST_USE enum rc first_store_prepare(struct first_store *f, struct node *n);

/* Move the prepared data to its place, unless it is there. */
MUST_USE enum rc first_store_install(struct node *n);

#endif
