/* init_steps - the steps of `moat init`, for every operation that creates a first member. */
#ifndef MOAT_SETUP_NODE_INIT_STEPS_H
#define MOAT_SETUP_NODE_INIT_STEPS_H

#include "setup/attendant/attendant.h"
#include "setup/node/first_store.h"
#include "setup/node/init.h"
#include "setup/node/steps.h"

struct init { /* {0} apart from opt and s is empty */
    const struct init_options *opt;
    struct setup s;
    struct node n;
    struct dir_decision decision;
    struct buf passphrase; /* NUL-terminated; empty if there is none */
    struct first_store store;
    struct attendant *attendant;
    const char *cluster; /* set by a restore that keeps a CA, which it has checked and unlocked */
    bool replaces_ca;    /* that CA takes the place of a retired CA of another cluster */
    bool has_read_key;   /* the restore has read the recovery key */
    struct new_ca_decision ca_decision;
};

/* Each takes a struct init. The table in init.c shows their order. */
MUST_USE enum rc init_plan(void *arg);
MUST_USE enum rc init_open_store(void *arg);
MUST_USE enum rc init_create_certificates(void *arg);
MUST_USE enum rc init_prepare_store(void *arg);
MUST_USE enum rc init_configure(void *arg);
MUST_USE enum rc init_start_member(void *arg);
MUST_USE enum rc init_form_cluster(void *arg);

/* Open the node, run the steps with c as their argument, and stay with a server in the foreground.
 * Frees what c holds, and returns the exit status. */
int init_run(struct init *c, const struct operation *op);

#endif
