/* joining - a `moat join` with a token, and its connection to the cluster. */
#ifndef MOAT_SETUP_NODE_JOINING_H
#define MOAT_SETUP_NODE_JOINING_H

#include "setup/command/account.h"
#include "setup/command/setup.h"
#include "setup/mailbox/identity.h"
#include "setup/mailbox/newcomer.h"
#include "setup/profile/profile.h"

struct joining { /* {0} apart from s.options and s.cli is empty */
    struct setup s;
    struct token token;
    struct blocking_loop loop;
    struct identity ssh_identity;
    struct newcomer *newcomer;
    struct err waiting;  /* the last reason for waiting that was printed */
    const char *pending; /* the cluster's reason, until it has lasted long enough to print it */
};

struct joining_hub { /* the steps that a token from `moat invite --ssh` adds to join_user */
    enum rc (*check)(struct joining_hub *hub, const char *dir, const struct account *owner);
    enum rc (*enrol)(struct joining_hub *hub, const char *key_file);
    enum rc (*start_tunnel)(struct joining_hub *hub, const char *dir, const struct account *owner);
    /* Called instead of `enrol` if the token was already used for this directory. May be NULL. */
    enum rc (*resume)(struct joining_hub *hub, const char *dir);
    struct texts listen; /* the tunnel's local addresses, which `check` sets */
};

/* Fail if --ssh contradicts the token. */
MUST_USE enum rc joining_check_route(struct joining *j);
/* Return true if the token has an SSH route, and no flag selects another way to connect. */
bool joining_uses_route(const struct joining *j);

/* Connect with the token, unless that has been done. The SSH settings may be "". Fails like
 * newcomer_connect. */
MUST_USE enum rc joining_connect(struct joining *j, const char *ssh_url, const char *ssh_id,
                                 const char *ssh_hostkey);
void joining_disconnect(struct joining *j);

/* Wait a few seconds for the next answer. Returns RC_AGAIN if none has come; a new reason for that
 * has then been printed. Otherwise like newcomer_await_answer. */
MUST_USE enum rc joining_await(struct joining *j, struct message_answer *out);

/* Run `moat join` with a member's token. Frees j->s, and returns the exit status. */
int join_member(struct joining *j);
/* Like join_member, with a user's token. The files' `owner` and `hub` may be NULL. */
int join_user(struct joining *j, const char *owner, struct joining_hub *hub);
/* Apply --ssh and --listen to an enrolled client. j has no token. */
int join_user_again(struct joining *j, const char *owner);

/* Start the member that has joined here. Frees s, and returns the exit status or JOIN_NO_MEMBER. */
#define JOIN_NO_MEMBER (-1)
int join_again(struct setup *s);

#endif
