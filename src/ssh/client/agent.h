/* agent - a client of ssh-agent (draft-miller-ssh-agent). Each call waits for its answer. */
#ifndef MOAT_SSH_CLIENT_AGENT_H
#define MOAT_SSH_CLIENT_AGENT_H

#include "core/x509/key.h"
#include "ssh/proto/client.h"

#define AGENT_ANSWER_MAX (256u << 10) /* bytes */
#define AGENT_LIST_S     5u
#define AGENT_SIGN_S     60u /* it may ask its user, or wait for a touch */

/* The descriptor is the caller's to close. Here and below err has the reason alone. */
MUST_USE enum rc agent_open(const char *path, int *fd, struct err *err);

/* Name the host that this connection's signatures are for (OpenSSH's PROTOCOL.agent 1). Keys that
 * were added with `ssh-add -h` sign only after that. RC_PERMISSION: the agent does not support it.
 */
MUST_USE enum rc agent_bind(int fd, const struct ssh_binding *binding, struct err *err);

/* Append its keys: for each a blob and a comment, as strings (ssh/proto/wire.h). */
MUST_USE enum rc agent_list(int fd, struct buf *out, struct err *err);

/* Append a signature by this algorithm. RC_PERMISSION: it refuses. */
MUST_USE enum rc agent_sign(int fd, struct slice blob, const char *algorithm, struct slice data,
                            struct buf *out, struct err *err);

struct agent_constraints {
    uint32_t lifetime_s; /* 0: for ever */
    bool confirm;        /* each use */
};

MUST_USE enum rc agent_add(int fd, const struct pki_key *key, const char *comment,
                           struct agent_constraints constraints, struct err *err);

#endif
