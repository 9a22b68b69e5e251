/* hub - an SSH server for tunnels only (moat-hub(8)).
 *
 * It decides nothing itself (src/ssh/policy), and reads no file of anybody's (src/ssh/privsep).
 * hub_run and hub_test say what there is to say, and return the exit status that sshd would. */
#ifndef MOAT_SSH_HUB_HUB_H
#define MOAT_SSH_HUB_HUB_H

#include "ssh/hub/options.h"

#define HUB_EXIT_NO_KEYS 1
#define HUB_EXIT_FAILED  255

#define HUB_TICK_MS       500u         /* how often it looks for what has expired, or is idle */
#define HUB_PROBE_MS      1000u        /* for a session to show that it is alive */
#define HUB_CONNECT_MS    30000u       /* for a target, or an endpoint's owner, to answer */
#define HUB_NAMES_MAX     16384u       /* of one key, unless the policy has a limit */
#define HUB_ADDRESSES_MAX 16u          /* on which one endpoint's port is published */
#define HUB_MEMORY_MAX    (512u << 20) /* likewise: bytes that wait in its streams */
#define HUB_SOCKETS_PART  75u          /* per cent of the hub's descriptors that one key may have */

/* Serve until a signal says to stop. */
int hub_run(const struct hub_options *opt);

/* sshd's -t: read the configuration, the policy and the host's keys. With print its -T, where
 * connection is its -C, or NULL. */
int hub_test(const struct hub_options *opt, bool print, const char *connection);

/* RC_INVALID: HostKeyAlgorithms fits none of the host's keys. It passes if this user cannot read
 * all of them. Call it before there is a loop or a thread. */
MUST_USE enum rc hub_check_host_keys(const struct sshconf_server *s, struct err *err);

#endif
