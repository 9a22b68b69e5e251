/* rights - a reference model of permission checks (etcd's server/etcdserver/apply/auth.go), and the
 * identities of the simulated clients.
 *
 * A client either presents the token from its last login, if that is still valid, or states its
 * user and auth revision, as a JSON Web Token does. Each request is authorized by the permissions
 * in force when it is applied. */
#ifndef MOAT_SIM_LIB_RIGHTS_H
#define MOAT_SIM_LIB_RIGHTS_H

#include "db/state/auth.h"
#include "sim/lib/auth_model.h"
#include "sim/lib/model.h"

/* Return the expected result of authorizing this entry's request for its user now. */
enum etcd_error rights_judge(const struct auth_model *p, const struct model *m,
                             const struct raft_request *r);
/* Return the expected result of authorizing the user to read this key range now. */
enum etcd_error rights_read(const struct auth_model *p, const struct auth_who *who,
                            struct slice key, struct slice range_end);
/* Return whether the user with this index exists and may write the key. */
bool rights_may_write(const struct auth_model *p, size_t user, struct slice key);

/* Choose the user who sends the next request. Set `manages` if the request changes users or roles.
 * Returns NULL, or a description of what is wrong with the client's token. */
const char *rights_who(const struct auth_model *p, struct rng *rng, struct auth *a, bool manages,
                       struct auth_who *out);

/* Compare the server's users, roles and permissions with the model. Returns NULL, or a description
 * of the difference. */
const char *rights_check(const struct auth_model *p, const struct auth *a);

#endif
