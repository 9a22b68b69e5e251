/* agent - a client of ssh-agent (draft-miller-ssh-agent). Each call blocks until the agent
 * replies. */
#ifndef MOAT_SSH_CLIENT_AGENT_H
#define MOAT_SSH_CLIENT_AGENT_H

#include "core/x509/key.h"
#include "ssh/proto/client.h"

#define AGENT_ANSWER_MAX (256u << 10) /* maximum size of a reply from ssh-agent, in bytes */
#define AGENT_LIST_S     5u
/* timeout for signing; the agent may prompt the user or wait for a token touch */
#define AGENT_SIGN_S 60u

/* Connect to ssh-agent's socket. The caller closes *fd. Error messages from the agent_ functions
 * give only the cause; the caller adds the context. */
MUST_USE enum rc agent_open(const char *path, int *fd, struct err *err);

/* Tell the agent which host this connection's signatures are for (OpenSSH's PROTOCOL.agent 1). Keys
 * added with `ssh-add -h` can sign only after this call. Returns RC_PERMISSION if the agent does
 * not support it. */
MUST_USE enum rc agent_bind(int fd, const struct ssh_binding *binding, struct err *err);

/* Append the agent's keys, each as a blob and a comment, encoded as SSH strings
 * (ssh/proto/wire.h). */
MUST_USE enum rc agent_list(int fd, struct buf *out, struct err *err);

/* Ask the agent to sign `data` with this key and algorithm, and append the signature. Returns
 * RC_PERMISSION if the agent refuses. */
MUST_USE enum rc agent_sign(int fd, struct slice blob, const char *algorithm, struct slice data,
                            struct buf *out, struct err *err);

struct agent_constraints {
    uint32_t lifetime_s; /* 0 means no limit */
    bool confirm;        /* the user must confirm each use of the key */
};

MUST_USE enum rc agent_add(int fd, const struct pki_key *key, const char *comment,
                           struct agent_constraints constraints, struct err *err);

#endif
