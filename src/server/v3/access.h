/* access - who the caller is, and what it may do; for the files of this folder only.
 *
 * A call's identity is its token; without one, the common name of its client's certificate, if all
 * must have one (--client-cert-auth); else the caller is nobody. While authentication is off
 * every call passes. The first refusal of a user and method is logged with its keys, further ones
 * are counted (core/env/log_limit.h). The trailer moat-explain tells the client the reason. */
#ifndef MOAT_SERVER_V3_ACCESS_H
#define MOAT_SERVER_V3_ACCESS_H

#include "server/v3/inner.h"

/* Identify a caller by its token (p NULL: none) and the name in its certificate: nobody without
 * either, ETCD_INVALID_AUTH_TOKEN with an unknown token. The user's name borrows until the next
 * entry is applied. */
MUST_USE enum etcd_error access_identify(struct api *a, struct slice token, struct slice name,
                                         struct auth_who *out);
/* The same for a call. */
MUST_USE enum etcd_error access_who(struct api *a, struct rpc_call *call, struct auth_who *out);

/* A token with a higher index than this member has applied may come from a login on another member.
 * The call waits this long for that entry. The token may also be from before a restore. */
#define ACCESS_LOGIN_WAIT_MS 1000u
/* Must the call wait for the entry of its login? */
bool access_awaits_login(struct api *a, const struct rpc_call *call, uint64_t waited_ns);

/* rpc_options.has_users: is authentication on? */
bool access_has_users(void *arg);
/* rpc_options.admit: check what a method requires of every caller (wire_method.guard). */
bool access_admit(void *arg, struct rpc_call *call, struct slice message);

/* May the caller read, or write, these keys (etcd's notation)? A refusal is logged, not answered.
 * Where an answer says nothing about the present, the caller's auth revision must also be the
 * current one. */
MUST_USE enum etcd_error access_to_keys(struct api *a, struct rpc_call *call, enum auth_need need,
                                        struct slice key, struct slice range_end);
/* The same for every key of the lease; NULL is a lease without keys. */
MUST_USE enum etcd_error access_to_lease(struct api *a, struct rpc_call *call, enum auth_need need,
                                         struct lease *l);
/* As access_to_keys, but a refusal is answered, too. */
MUST_USE bool access_allows(struct api *a, struct rpc_call *call, enum auth_need need,
                            struct slice key, struct slice range_end);
MUST_USE bool access_allows_txn(struct api *a, struct rpc_call *call,
                                const struct pb_txn_request *r);

/* Log and answer a refusal; why may be NULL. */
void access_refuse(struct api *a, struct rpc_call *call, enum etcd_error e,
                   const struct auth_denial *why);

#endif
