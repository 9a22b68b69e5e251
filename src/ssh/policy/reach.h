/* reach - where a key that has logged in may listen, and what it may open (moat-hub(8), REACH).
 *
 * Pure functions of the files and of the hub's endpoints. What no rule allows is refused, and a
 * refusal to open is made from the asker's own rights alone: it tells nothing of others' endpoints.
 * Nothing is kept, so the hub asks again at each channel, and for each endpoint after a reload. */
#ifndef MOAT_SSH_POLICY_REACH_H
#define MOAT_SSH_POLICY_REACH_H

#include "ssh/policy/policy.h"
#include "ssh/proto/key.h"

#define PERMIT_TEXT_MAX    880 /* bytes of a line for the client, terminating zero included */
#define PERMIT_RULE_MAX    400 /* the same for a rule */
#define PERMIT_ALLOWED_MAX 16  /* keys that an owner names with allow= */

struct permit_login;
struct sshconf_permit;

struct permit_allowed {
    char keys[PERMIT_ALLOWED_MAX][SSH_FINGERPRINT_MAX];
    size_t n;
};

/* What decisions need to know of an endpoint, whether its owner is there or away. To be embedded.
 */
struct permit_endpoint {
    const char *account;
    const char *owner; /* the key's fingerprint */
    /* From the last struct permit_listening, with the strings kept alive by the hub: */
    struct address name;
    bool published;
    bool invites;
    struct sshconf_at at;                 /* the owner's line; {0}: not known */
    const struct permit_allowed *allowed; /* NULL: nobody */
};

struct permit_hub {
    const struct permit_policy *policy; /* never NULL */
    bool strict;                        /* --strict-openssh: of the policy only limits count */
    /* The endpoints with exactly this name, of all accounts, oldest first: the one behind `after`,
     * or the first if that is NULL. NULL: no more. */
    const struct permit_endpoint *(*next)(void *arg, const struct address *name,
                                          const struct permit_endpoint *after);
    void *arg;
    /* Does a permitlisten in the login's account name this endpoint? May be NULL. */
    bool (*expects)(void *arg, const struct permit_login *login, const struct address *name);
};

enum permit_cause {
    PERMIT_BY_RULE,
    PERMIT_SWITCHED_OFF, /* no forward of this kind is allowed, wherever it leads */
    PERMIT_TAKEN,        /* another key has the name */
};

struct permit_verdict {
    bool allowed;
    enum permit_cause cause;    /* of a refusal */
    struct sshconf_at at;       /* the line that decided; borrowed from what was passed */
    char rule[PERMIT_RULE_MAX]; /* what it says */
    /* One line for the client and the log. A refusal is "open failed: " and the fix, behind sshd's
     * own sentence if listening is switched off. A listener is told who reaches it. */
    char text[PERMIT_TEXT_MAX];
};

/* ---- Listening ---- */

struct permit_listening {
    struct permit_verdict verdict;
    struct address name; /* localhost:PORT whatever host was asked for, or a clean path */
    bool invites;        /* its line invites the account's plain keys */
    bool pooled;         /* sessions of its key share it */
    bool published;      /* as a real port or socket, too */
    /* Of a published port; as in sshd, one that can be bound is enough. Addresses, but under
     * "GatewayPorts clientspecified" whatever the client wrote. */
    char binds[2][ADDRESS_NAME_MAX];
    size_t bind_count;
    const struct permit_endpoint *held; /* this key has the name already */
};

/* If port 0 is allowed, the hub picks a port and asks again with that. */
void permit_listen(const struct permit_hub *hub, const struct permit_login *login,
                   const struct address *asked, struct permit_listening *out);

/* The name that a listener on this place has, for cancels and administrators. False: it is a path
 * that is not absolute, or has ".." in it. */
MUST_USE bool permit_name(const struct address *asked, struct address *out);

/* The endpoint that an entry of permitlisten names. False: it has a wildcard, or names none. */
MUST_USE bool permit_name_of(const struct sshconf_permit *p, struct address *out);

/* A session's command "allow=SHA256:…[,…] …", for all endpoints of that session; permit_open asks
 * the policy each time. RC_NOT_FOUND: it is some other command. Otherwise a failure has a sentence
 * for the client: RC_INVALID, RC_LIMIT, RC_PERMISSION. */
MUST_USE enum rc permit_allow(const struct permit_hub *hub, const struct permit_login *login,
                              struct slice command, struct permit_allowed *out, struct err *err);

/* ---- Opening ---- */

/* If it is allowed: dial the target if `dials`; if not, or if nothing listens there, go to the
 * endpoint; if there is none, fail as a dial does where nothing listens. So a tenant's endpoint
 * cannot stand in for a real service. */
struct permit_opening {
    struct permit_verdict verdict;
    bool dials;
    struct address addr; /* normalized: the name in rules, and of an endpoint */
    /* What to dial: the address that was asked for. "localhost" is 127.0.0.1 and ::1, and is never
     * looked up. */
    struct address target;
    /* The right to dial does not cover what the hub publishes. A name can resolve to any address,
     * so the hub sees to it: where it has published this port, it takes each address of this
     * machine (127.0.0.2, 0.0.0.0, ::ffff:127.0.0.1, an interface's) for one where nothing listens.
     */
    bool skips_published;
    const struct permit_endpoint *endpoint;
    /* For the client, if neither a service nor an endpoint answers; may be "". It is the same
     * whether or not there is an endpoint that the key may not reach. */
    char if_absent[PERMIT_RULE_MAX];
};

void permit_open(const struct permit_hub *hub, const struct permit_login *login,
                 const struct address *asked, struct permit_opening *out);

/* ---- sshd's words for a refusal, for those who search logs. They return out. ---- */

/* client: the session's address. originator: what the channel's request says. */
const char *permit_open_log(const struct permit_verdict *v, const struct address *asked,
                            const struct address *client, const struct address *originator,
                            char out[PERMIT_TEXT_MAX]);
const char *permit_listen_log(const struct address *asked, const struct address *client,
                              char out[PERMIT_TEXT_MAX]);

#endif
