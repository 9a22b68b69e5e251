/* tunnel - keeps forwards through one or more SSH hosts open for as long as the process runs.
 *
 * Remote forwards are requested again at each login. Local forwards listen the whole time. A local
 * forward that is configured for several hosts uses the first of them that is connected. */
#ifndef MOAT_SSH_CLIENT_TUNNEL_H
#define MOAT_SSH_CLIENT_TUNNEL_H

#include "ssh/client/direct.h"
#include "ssh/config/client.h"

/* ssh's exit status for any failure other than the remote command's */
#define TUNNEL_FAILED 255

/* The retry function (ssh/client/retry.h) decides when to reconnect. The next two values are
 * lower limits, each randomized between half and all of the value. */
#define TUNNEL_BACKOFF_MS_MIN 50u
#define TUNNEL_BACKOFF_MS_LATE                                                                     \
    10000u /* if the host is overloaded, or one side rejects the other                             \
            */
/* maximum delay between requests for a forward in the first TUNNEL_EARLY_S seconds of a session */
#define TUNNEL_BACKOFF_MS_EARLY 800u
#define TUNNEL_EARLY_S          120u
/* maximum delay between later requests for a forward */
#define TUNNEL_BACKOFF_MS_MAX 30000u
/* maximum number of forwarded connections that may wait until an SSH host is connected */
#define TUNNEL_WAITING_MAX 512u
/* timeout for a SOCKS request, and for connecting to a local target */
#define TUNNEL_STEP_MS 30000u

struct tunnel_options {
    struct sshconf_host *const *hosts;
    size_t n_hosts;
    /* -W: the target for standard input and output; NULL connects them to the command */
    const struct address *stdio;
    bool reconnect; /* reconnect automatically; a command then runs at each login, without input */
    /* maximum number of connection attempts to a host that was never reached; 0 means no limit */
    uint32_t first_attempts;
    uint64_t wait_ns; /* how long an incoming connection may wait until an SSH host is connected */
    enum direct_names names;
    bool proxy_protocol; /* send a PROXY protocol header to targets, except for SOCKS forwards */
    /* the only addresses that remote forwards may reach; empty means no limit */
    struct sshconf_texts permitted;
    /* path of the status socket (ssh/client/status.h); NULL selects the default */
    const char *control;
    /* Called once, when a host has replied to all its forward requests. May be NULL. */
    void (*ready)(void *arg);
    void *arg;
};

/* Run the tunnel until a signal arrives, the remote command exits, or a fatal error occurs.
 * Messages go to standard error. Returns the exit status. */
int tunnel_run(const struct tunnel_options *opt);

#endif
