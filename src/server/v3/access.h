/* access - authenticates the caller of a v3 call and checks its permissions. Private to src/server.
 *
 * A caller is identified by its token. Without a token, the common name of the client certificate
 * is used if certificates are required (--client-cert-auth). Otherwise the caller is anonymous.
 * While authentication is off, every call is allowed. The first denial for each user and method is
 * logged with its keys; further denials are only counted (core/env/log_limit.h). The client gets
 * the reason in the trailer moat-explain. */
#ifndef MOAT_SERVER_V3_ACCESS_H
#define MOAT_SERVER_V3_ACCESS_H

#include "server/v3/inner.h"

/* Identify a caller by its token (token.p is NULL if there is none) and by the name in its
 * certificate. With neither, the caller is anonymous. Returns ETCD_INVALID_AUTH_TOKEN for an
 * unknown token. The user name in *out is valid until the next log entry is applied. */
MUST_USE enum etcd_error access_identify(struct api *a, struct slice token, struct slice name,
                                         struct auth_who *out);
/* Identify the caller of an RPC call, as access_identify does. */
MUST_USE enum etcd_error access_caller(struct api *a, struct rpc_call *call, struct auth_who *out);

/* Describe the caller for the leader, which authorizes renewals of leases. The name is appended to
 * `user`, from which *out borrows it. */
void access_describe_caller(struct api *a, struct rpc_call *call, struct buf *user,
                            struct auth_caller *out);

/* How long a call waits if its auth token was issued at a log index that this member has not
 * applied yet. Such a token may come from a recent login on another member, but may also date from
 * before a restore. */
#define ACCESS_LOGIN_WAIT_MS 1000u
/* Return true if the call must wait until this member has applied the login that issued its
 * token. */
bool access_awaits_login(struct api *a, const struct rpc_call *call, uint64_t waited_ns);

/* Return true if v3 authentication is enabled. This is the callback for rpc_options.has_users. */
bool access_has_users(void *arg);
/* Check the requirements that a method has for every caller (wire_method.guard). This is the
 * callback for rpc_options.admit. */
bool access_admit(void *arg, struct rpc_call *call, struct slice message);

/* Check that the caller may read or write the key range (key and range_end as in etcd). A denial is
 * logged, but the call is not answered. Returns ETCD_AUTH_OLD_REVISION if the caller's token has an
 * auth revision other than the current one. */
MUST_USE enum etcd_error access_to_keys(struct api *a, struct rpc_call *call, enum auth_need need,
                                        struct slice key, struct slice range_end);
/* Check, as access_to_keys does, that the caller may access every key attached to the lease. A NULL
 * lease counts as a lease without keys. */
MUST_USE enum etcd_error access_to_lease(struct api *a, struct rpc_call *call, enum auth_need need,
                                         struct lease *l);
/* Return true if the caller has a permission. Nothing is logged: this decides what a reply shows.
 */
bool access_may(struct api *a, struct rpc_call *call, enum auth_need need, struct slice key,
                struct slice range_end);
/* Check permissions as access_to_keys does. On a denial, also answer the call with the error and
 * return false. */
MUST_USE bool access_allows(struct api *a, struct rpc_call *call, enum auth_need need,
                            struct slice key, struct slice range_end);
/* Check only the owner of a lease (auth_may_know_lease), and answer a denial. l may be NULL. */
MUST_USE bool access_allows_lease(struct api *a, struct rpc_call *call, const struct lease *l);
MUST_USE bool access_allows_txn(struct api *a, struct rpc_call *call,
                                const struct pb_txn_request *r);

/* Store the caller of a stream in `user`, unless that is set: the token may expire while the stream
 * is open. While authentication is off, a certificate's name is kept for later. */
void access_note_user(struct api *a, struct rpc_call *call, struct buf *user);
/* Return true if the user of an open stream has a permission. Without `tenants`, an anonymous
 * stream from before authentication was enabled continues, as in etcd. */
bool access_still_allows(struct api *a, struct slice user, enum auth_need need, struct slice key,
                         struct slice range_end);

/* Append a name or key for an explanation: printable, quoted, and cut if it is long. */
void access_append_quoted(struct buf *out, struct slice s);

void access_log_denial(struct api *a, struct rpc_call *call, const struct auth_denial *why);
/* Log a denial and answer the call with the error e. why may be NULL. */
void access_deny(struct api *a, struct rpc_call *call, enum etcd_error e,
                 const struct auth_denial *why);

static inline bool call_is_method(const struct rpc_call *call, enum wire_method_id id)
{
    return call->method->spec == &wire_methods[id];
}

#endif
