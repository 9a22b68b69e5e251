/* limits - the limits document, which holds each user's limits and audit setting, and the setting
 * `tenants`.
 *
 * The document is replicated state. A RAFT_REQUEST_LIMITS_SET entry replaces it as a whole, and
 * needs feature level 4. Limits and `tenants` have no effect while authentication is disabled. The
 * state machine enforces the limits on bytes, keys and leases; the server enforces the other
 * kinds. */
#ifndef MOAT_DB_STATE_LIMITS_H
#define MOAT_DB_STATE_LIMITS_H

#include "wire/etcd.h"
#include "wire/status.h"

#define LIMIT_KINDS 8          /* number of values of enum pb_limit_kind */
#define LIMIT_NONE  UINT64_MAX /* unlimited */
/* The outcome of a RAFT_REQUEST_LIMITS_SET entry whose version is no longer the current one. */
#define LIMITS_VERSION_CHANGED ETCD_INVALID_AUTH_MGMT

struct state;

/* Return the name of a kind of limit as in the access file, such as "write-bytes". */
const char *limit_kind_name(enum pb_limit_kind kind);

/* Return the document, with its users sorted by name. It is valid until the next entry is
 * applied. */
const struct pb_limits_document *limits_document(const struct state *s);
/* Return the document's version, which is 0 while the document is empty. */
uint64_t limits_version(const struct state *s);
/* Return a nonzero number that changes whenever a result of limits_of may have changed. It is
 * local to this struct state. */
uint64_t limits_generation(const struct state *s);

/* The limits in force for one user, after the defaults were applied. */
struct user_limits {
    uint64_t max[LIMIT_KINDS]; /* by enum pb_limit_kind; rates are per second */
    bool enforce;              /* if false, a request beyond a limit is only reported */
};

/* Return a user's limits in O(log users). A name without a user gets the defaults. The empty name,
 * and every name while authentication is disabled, has no limits. */
struct user_limits limits_of(const struct state *s, struct slice user);
/* Return true if a limit on bytes, keys, writes or write-bytes is enforced. */
bool limits_bound_writes(const struct user_limits *l);
/* Return true if the user's changes are audited. The empty name stands for an anonymous caller. */
bool limits_audits(const struct state *s, struct slice user);
/* Return true if `tenants` is set and authentication is enabled. */
bool limits_has_tenants(const struct state *s);

/* ---- Usage ---- */

struct user_usage {
    uint64_t bytes;  /* size of the encoded key-value pairs that the user may write */
    uint64_t keys;   /* number of those keys */
    uint64_t leases; /* leases that the user granted while the document was not empty */
};

/* Measure a user's usage, in O(ranges * log keys). A user with the root role may write all keys. */
struct user_usage limits_usage(struct state *s, struct slice user);

/* Return true if the user exists, and may write at least one key. */
bool limits_user_can_write(struct state *s, struct slice user);

/* List the names of all existing users, in sorted order. A name is valid until the next entry is
 * applied. */
size_t limits_user_count(const struct state *s);
struct slice limits_user_name(const struct state *s, size_t i);

/* ---- Requests beyond a limit ---- */

struct limit_excess {
    struct slice user; /* borrowed; empty if no limit was exceeded */
    enum pb_limit_kind kind;
    uint64_t limit;
    bool refused; /* false if the request was allowed and only reported */
};

/* Report a request beyond a limit of any kind: log it at a limited rate, and call the
 * observer. Only the member that serves the client calls this, so each request is reported once. */
void limits_report(struct state *s, const struct limit_excess *e);
/* Set the one observer of limits_report. fn may be NULL. */
void limits_observe(struct state *s, void (*fn)(void *arg, const struct limit_excess *e),
                    void *arg);

#endif
