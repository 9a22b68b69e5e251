/* inviter - creates, lists and revokes the invitations of a hub on this machine. The hub need not
 * be running. */
#ifndef MOAT_SETUP_TUNNEL_INVITER_H
#define MOAT_SETUP_TUNNEL_INVITER_H

#include "setup/command/setup.h"
#include "setup/tunnel/token.h"
#include "ssh/enrol/store.h"
#include "ssh/hub/inquiry.h"

struct inviter_terms { /* What was not given is NULL or 0. */
    const char *name;
    const char *address; /* HOST[:PORT] */
    const char *account;
    const char *key_file;   /* enrol this public key instead of creating a token */
    const char *invitation; /* the cluster's; a name that is taken then gets a number */
    uint16_t listen;
    struct texts reach; /* NAME, PORT or HOST:PORT */
    bool publishes, shares, replaces;
    bool is_guest; /* for the hub of `moat share`, whose address is a tunnel endpoint */
    int64_t valid_s, for_s;
};

struct inviter {
    struct setup *s;
    struct hub_inquiry hub;
    struct enrol_store store;
    bool may_start; /* the user has named no hub, so the default one is started if necessary */
    const char *given_key;
    /* inviter_prepare sets these. */
    struct enrol_record record;
    struct tunnel_token token; /* without a seed if a key was given or is kept */
    const char *former_rights; /* set if the name keeps its key, and gets other destinations */
    const char *new_default;   /* the default address to store, or NULL */
    bool is_detected;          /* the token's address is from a network interface */
};

/* Takes over `opt`, which must be completed. Call inviter_fini afterwards. */
struct inviter inviter_of(struct setup *s, struct hub_options opt);
void inviter_fini(struct inviter *v);

/* Lock and read the records. The following functions do this themselves. */
MUST_USE enum rc inviter_open(struct inviter *v);
/* Read terms->key_file, if there is one. inviter_prepare does this unless it has been done. */
MUST_USE enum rc inviter_read_key(struct inviter *v, const struct inviter_terms *terms);
/* Check an invitation against the hub's files and records, without changing them. */
MUST_USE enum rc inviter_prepare(struct inviter *v, const struct inviter_terms *terms);
/* Store the prepared invitation, revoke what it replaces, and unlock the records. */
MUST_USE enum rc inviter_commit(struct inviter *v);
/* Revoke a key or token with its guests, and end their connections. Returns RC_NOT_FOUND for an
 * unknown name. On success, v->record is the revoked record. */
MUST_USE enum rc inviter_revoke(struct inviter *v, const char *name);

#endif
