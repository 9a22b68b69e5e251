/* hub - an SSH server that only forwards connections (moat-hub(8)).
 *
 * Access decisions are made in src/ssh/policy, and users' files are read by the privileged helper
 * in src/ssh/privsep. hub_run and hub_test print their own messages and return the same exit status
 * as sshd. */
#ifndef MOAT_SSH_HUB_HUB_H
#define MOAT_SSH_HUB_HUB_H

#include "ssh/hub/options.h"

#define HUB_EXIT_NO_KEYS 1
#define HUB_EXIT_FAILED  255

#define HUB_TICK_MS  500u   /* interval between checks for expired keys and idle channels */
#define HUB_PROBE_MS 1000u  /* how long a session has to answer a keepalive probe */
#define HUB_RETRY_MS 2000u  /* between attempts to resume a remote forward, or to publish it */
#define HUB_YIELD_MS 10000u /* the same, after `hub release` or while another session serves it */
/* timeout for a target, or the client that serves a tunnel endpoint, to accept a connection */
#define HUB_CONNECT_MS 30000u
#define HUB_NAMES_MAX  16384u /* limit on tunnel endpoints per key, unless the policy sets one */
/* maximum number of IP addresses on which the hub listens for one tunnel endpoint's port */
#define HUB_ADDRESSES_MAX 16u
/* maximum bytes that the hub buffers for one SSH key, unless the policy sets a limit */
#define HUB_MEMORY_MAX   (512u << 20)
#define HUB_SOCKETS_PART 75u /* percentage of the hub's file descriptors that one key may use */

/* Run the hub until a signal stops it. */
int hub_run(const struct hub_options *opt);

/* Check the configuration, the policy and the host keys, like sshd -t. With `print`, also print the
 * configuration, like sshd -T. `connection` is the argument of -C, or NULL. */
int hub_test(const struct hub_options *opt, bool print, const char *connection);

/* Return RC_INVALID if HostKeyAlgorithms matches none of the host keys. The check passes if the
 * current user cannot read all the keys. This forks, so call it before creating an event loop or a
 * thread. */
MUST_USE enum rc hub_check_host_keys(const struct sshconf_server *s, struct err *err);

#endif
