/* rights - the expected decisions about permissions, in the simplest possible form (etcd's
 * server/etcdserver/apply/auth.go), and the identities of the simulated clients.
 *
 * A client is identified by the token of its last login, if that is still valid, or states its user
 * and auth revision, like a JSON Web Token. Its requests are judged by the permissions in force
 * when they are applied. */
#ifndef MOAT_SIM_LIB_RIGHTS_H
#define MOAT_SIM_LIB_RIGHTS_H

#include "db/state/auth.h"
#include "sim/lib/auth_model.h"
#include "sim/lib/model.h"

/* May the user of this entry have its request applied now? */
enum etcd_error rights_judge(const struct auth_model *p, const struct model *m,
                             const struct raft_request *r);
/* May the user read these keys now? */
enum etcd_error rights_read(const struct auth_model *p, const struct auth_who *who,
                            struct slice key, struct slice range_end);

/* Choose who sends the next request. manages: it changes users and roles. Returns NULL, or what is
 * wrong with the client's token. */
const char *rights_who(const struct auth_model *p, struct rng *rng, struct auth *a, bool manages,
                       struct auth_who *out);

/* Compare the server's users, roles and permissions with the model. Returns NULL, or what is
 * wrong. */
const char *rights_check(const struct auth_model *p, const struct auth *a);

#endif
