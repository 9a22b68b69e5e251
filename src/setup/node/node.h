/* node - the member that `moat init` or `moat join` sets up on this machine: its directories, and
 * how its server is run. */
#ifndef MOAT_SETUP_NODE_NODE_H
#define MOAT_SETUP_NODE_NODE_H

#include "core/x509/key.h"
#include "setup/command/account.h"
#include "setup/command/setup.h"
#include "setup/mailbox/message.h"
#include "setup/node/plan.h"
#include "setup/profile/places.h"
#include "setup/service/service.h"

struct node {
    struct setup *s;
    struct places places;
    const char *dir;        /* the directory of moat.yaml */
    const char *client_dir; /* the member's own client directory, dir/client */
    struct account account; /* runs the server */
    struct service server;
    const char *created; /* the outermost directory of `dir` that this command created, or NULL */
    bool stopped_server; /* a check has stopped the service, which was running */
    bool lacks_sshd;     /* node_ssh_check or node_ssh_prepare has failed because no sshd runs */
    int lock;
    struct plan plan;
    const struct operation *operation; /* these two belong to steps_run */
    const struct node_step *running;
    struct pki_key *issuer_key;
    struct pki_key *client_key;
    struct recovery_key *tried_key; /* belongs to init_key.h */
    struct connection *route;       /* keeps the SSH sessions of membership.h; may be NULL */
    struct err renew_problems[2]; /* last reported, for the own and the default client directory */
};

/* Find the member's directories, lock them against other commands, and load the plan. Without
 * --dir, an ordinary user's directory is named after `name`. n begins as {0}. Call node_close
 * afterwards, even on failure. Returns RC_LOCKED if another command has the lock. */
MUST_USE enum rc node_open(struct node *n, struct setup *s, const char *name);
/* The three parts of node_open. Only node_lock changes anything: it creates a missing directory. */
MUST_USE enum rc node_find(struct node *n, struct setup *s, const char *name);
MUST_USE enum rc node_lock(struct node *n);
MUST_USE enum rc node_load(struct node *n);
void node_close(struct node *n);
/* Choose the account and the kind of service. Repeat this after installing the units. */
void node_choose_service(struct node *n);

/* Read the facts about the directory, whose plan is in n->plan. This changes nothing. */
struct dir_facts node_read_facts(struct node *n);
enum dir_state node_read_state(struct node *n);

const char *node_leave_command(struct node *n);
/* Return the directory in which this machine has the CA of the member's cluster, or NULL. */
const char *node_find_ca(const struct node *n);

/* Store the plan after a change to its settings. Only steps.h changes its progress. */
MUST_USE enum rc node_save(struct node *n);

/* Load the member's two private keys, or generate and store them. */
MUST_USE enum rc node_make_keys(struct node *n);
/* Delete the keys, so that node_make_keys generates new ones. */
void node_drop_keys(struct node *n);

/* Write the member's issuer and its own client directory. */
MUST_USE enum rc node_install(struct node *n, const struct message_answer *a, bool standby);

/* Fail if the account's default client directory is needed and belongs to another cluster. */
MUST_USE enum rc node_check_client_dir(struct node *n, const char *cluster);
/* Copy the member's client directory to the account's default one, unless that is in use, and have
 * both renewed. A failure is only reported.
 *
 * `replaced` is NULL if the member is only being started again. Otherwise its certificate is new,
 * and overwrites a copy for the same user, or for the member that `replaced` names. */
void node_share_client_dir(struct node *n, const char *replaced);

#endif
