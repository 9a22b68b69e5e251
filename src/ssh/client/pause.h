/* pause - applies the retry function (ssh/client/retry.h) to all bastions of this process.
 *
 * A process can have several bastions, on several threads or one after another. For example, a
 * client renews its certificate on a thread with its own event loop. A host counts their
 * connections together, so they share one history for each host. All functions are thread-safe. */
#ifndef MOAT_SSH_CLIENT_PAUSE_H
#define MOAT_SSH_CLIENT_PAUSE_H

#include "core/base/err.h"
#include "core/env/env.h"
#include "ssh/client/link.h"
#include "ssh/client/retry.h"

/* Report whether the operator has declared this machine exempt from the hosts' limits. */
bool pause_is_exempt(void);

/* Classify a host for the retry function. `seen` is from the last link that it has greeted. */
enum ssh_retry_host pause_host_kind(const struct sshconf_host *host, enum ssh_retry_host seen);

struct pause_attempt {
    const char *name;
    const struct sshconf_host *host;
    enum ssh_retry_share share;
    uint64_t stamp; /* of the credentials and the host key; a change ends the pause */
};

struct pause {
    uint64_t ns;        /* until the next attempt; 0 if this one was admitted */
    struct err failure; /* of the last attempt; RC_OK if it has worked */
};

/* Admit and record an attempt, or return the pause. */
struct pause pause_begin(struct env *env, const struct pause_attempt *a);
/* Record the result of the last attempt. `failure` is NULL if it has worked. */
void pause_end(struct env *env, const char *name, struct link_outcome outcome,
               const struct err *failure);
/* Report whether pause_begin would admit an attempt with the same stamp. */
bool pause_is_over(struct env *env, const char *name, enum ssh_retry_share share);
/* Set ssh_retry.sharers for all hosts but the outbound members, which are reached without a NAT. */
void pause_share_address(unsigned sharers);
/* Call ssh_retry_wake for the host. */
void pause_wake(struct env *env, const char *name, enum ssh_retry_sign sign);

/* Append BASTION_REFUSED_METRIC for each host whose last login was refused. */
void pause_metrics(struct buf *out);

#endif
