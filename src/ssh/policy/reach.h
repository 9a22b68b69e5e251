/* reach - decides where a logged-in key may listen (-R) and what it may connect to (-L). See
 * moat-hub(8).
 *
 * These are pure functions of the configuration files and the hub's current tunnel endpoints.
 * Whatever no rule allows is denied. The denial of a connection depends only on the requester's own
 * permissions, so it reveals nothing about other keys' endpoints. Nothing is cached: the hub asks
 * again for each channel, and for each endpoint after a reload. */
#ifndef MOAT_SSH_POLICY_REACH_H
#define MOAT_SSH_POLICY_REACH_H

#include "ssh/policy/policy.h"
#include "ssh/proto/key.h"

#define PERMIT_TEXT_MAX    880 /* maximum size of a message for the client, including the NUL */
#define PERMIT_RULE_MAX    400 /* maximum size of a rule's text, including the NUL */
#define PERMIT_ALLOWED_MAX 16  /* maximum number of keys in a client's allow= command */

struct permit_login;
struct ssh_forward;
struct sshconf_permit;

struct permit_allowed {
    char keys[PERMIT_ALLOWED_MAX][SSH_FINGERPRINT_MAX];
    size_t n;
};

/* The properties of a tunnel endpoint that access decisions need, whether or not its owner is
 * connected. Embedded in the hub's struct endpoint. */
struct permit_endpoint {
    const char *account;
    const char *owner; /* fingerprint of the key that owns the tunnel endpoint */
    /* The next fields are copied from the latest result of permit_listen. The hub keeps the strings
     * valid. */
    struct address name;
    bool published;
    bool invites;
    struct sshconf_at at; /* the owning key's authorized_keys line; zeroed if unknown */
    /* the keys that the owning client named with allow=, or NULL */
    const struct permit_allowed *allowed;
};

struct permit_hub {
    const struct permit_policy *policy; /* never NULL */
    bool strict; /* --strict-openssh: only the `limits` section of the policy applies */
    /* Iterates over the tunnel endpoints with exactly this name in all accounts, oldest first.
     * Returns the endpoint that follows `after` (the first if `after` is NULL), or NULL at the
     * end. */
    const struct permit_endpoint *(*next)(void *arg, const struct address *name,
                                          const struct permit_endpoint *after);
    void *arg;
    /* Returns true if a permitlisten option in the login's account names this tunnel endpoint. May
     * be NULL. */
    bool (*expects)(void *arg, const struct permit_login *login, const struct address *name);
    /* Returns true if an invitation reserves this name in the login's account. May be NULL. */
    bool (*reserves)(void *arg, const struct permit_login *login, const struct address *name);
};

enum permit_cause {
    PERMIT_BY_RULE,
    PERMIT_SWITCHED_OFF, /* this kind of forwarding is disabled for all addresses */
    PERMIT_TAKEN,        /* another key owns the tunnel endpoint's name */
};

struct permit_verdict {
    bool allowed;
    enum permit_cause cause;    /* meaningful only for a denial */
    struct sshconf_at at;       /* the deciding line; borrowed from the arguments */
    char rule[PERMIT_RULE_MAX]; /* the text of the deciding rule */
    /* One line for the client and the log. A denial is "open failed: " followed by the fix; if
     * remote forwarding is disabled, sshd's own message comes first. For an allowed listener, the
     * line says who can reach it. */
    char text[PERMIT_TEXT_MAX];
};

/* ---- Remote forwards ---- */

struct permit_listening {
    struct permit_verdict verdict;
    /* the tunnel endpoint's name: localhost:PORT for any requested host, or a normalized path */
    struct address name;
    bool invites;   /* the account's unrestricted keys may connect, unless the owner is enrolled */
    bool pooled;    /* several sessions of the key may serve the tunnel endpoint at once */
    bool published; /* the tunnel endpoint is also a real port or socket */
    /* The IP addresses to bind for a published port; as in sshd, it is enough if one can be bound.
     * With "GatewayPorts clientspecified", this is the host that the client sent. */
    char binds[2][ADDRESS_NAME_MAX];
    size_t bind_count;
    /* the existing tunnel endpoint, if this key already owns the name */
    const struct permit_endpoint *held;
    /* with PERMIT_TAKEN: the tunnel endpoint, if another key of this account owns it */
    const struct permit_endpoint *contested;
};

/* Authorize a remote forward. If a request for port 0 is allowed, the hub picks a port and calls
 * this again with that port. */
void permit_listen(const struct permit_hub *hub, const struct permit_login *login,
                   const struct address *asked, struct permit_listening *out);

/* Return in *out the name of the tunnel endpoint that a listener on this address creates, as used
 * in cancel requests and by administrators. Returns false for a path that is relative or contains
 * "..". */
MUST_USE bool permit_name(const struct address *asked, struct address *out);

/* Return in *out the tunnel endpoint that a permitlisten entry names. Returns false if the entry
 * has a wildcard or names no endpoint. */
MUST_USE bool permit_name_of(const struct sshconf_permit *p, struct address *out);

/* Parse a session's "allow=SHA256:…[,…] …" command, which opens all tunnel endpoints of that
 * session to the listed keys. permit_open still checks the policy for each connection. Returns
 * RC_NOT_FOUND for any other command. On RC_INVALID, RC_LIMIT or RC_PERMISSION, err has a message
 * for the client. */
MUST_USE enum rc permit_allow(const struct permit_hub *hub, const struct permit_login *login,
                              struct slice command, struct permit_allowed *out, struct err *err);

/* ---- Local forwards ---- */

/* The decision on a local forward. If the forward is allowed and `dials` is set, the hub first
 * connects to the real address `target`. If `dials` is not set or nothing listens there, the hub
 * connects to the tunnel endpoint `endpoint`. If that is NULL too, the hub reports a refused
 * connection. This order keeps a tunnel endpoint from impersonating a real service. */
struct permit_opening {
    struct permit_verdict verdict;
    bool dials;
    struct address addr; /* the normalized address, as used in rules and tunnel endpoint names */
    /* The address to dial, as the client requested it. "localhost" means 127.0.0.1 and ::1, and is
     * never resolved. */
    struct address target;
    /* If true, the key may connect to real services but not to ports that the hub itself has opened
     * for tunnel endpoints. A host name can resolve to any address, so the hub enforces this after
     * resolving: if the hub has opened this port, it treats every local address (127.0.0.2,
     * 0.0.0.0, ::ffff:127.0.0.1, an interface's address) as if nothing listened there. */
    bool skips_published;
    const struct permit_endpoint *endpoint;
    /* The message for the client if neither a service nor a tunnel endpoint accepts the connection;
     * may be "". The message never reveals whether an endpoint exists that the key may not
     * reach. */
    char if_absent[PERMIT_RULE_MAX];
};

void permit_open(const struct permit_hub *hub, const struct permit_login *login,
                 const struct address *asked, struct permit_opening *out);

/* ---- A key's own rules ---- */

/* List the addresses and patterns that the key's line, the permit lists of sshd_config and the
 * policy's grants name for this login. Another rule may still deny an address. Skips the first
 * `skip` entries, stores at most SSH_RULES_PAGE_MAX (ssh/proto/rights.h), and returns their number.
 */
size_t permit_own_rules(const struct permit_hub *hub, const struct permit_login *login, size_t skip,
                        struct ssh_forward *out);

/* ---- sshd's log messages for denied forwards. Both functions return out. ---- */

/* `client` is the session's remote address. `originator` is the address given in the channel open
 * request. */
const char *permit_open_log(const struct permit_verdict *v, const struct address *asked,
                            const struct address *client, const struct address *originator,
                            char out[PERMIT_TEXT_MAX]);
const char *permit_listen_log(const struct address *asked, const struct address *client,
                              char out[PERMIT_TEXT_MAX]);

#endif
