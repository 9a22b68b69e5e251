/* tunnel - forwards through one or more SSH hosts, kept up for as long as the process runs.
 *
 * Each host is asked for its remote forwards at each login. Local ones listen from the start to
 * the end; one that several hosts have goes by the first of them that is there. */
#ifndef MOAT_SSH_CLIENT_TUNNEL_H
#define MOAT_SSH_CLIENT_TUNNEL_H

#include "ssh/client/direct.h"
#include "ssh/config/client.h"

#define TUNNEL_FAILED 255 /* ssh's exit status for all that is not the command's own */

#define TUNNEL_BACKOFF_MS_MIN   50u  /* between two attempts. It doubles, … */
#define TUNNEL_BACKOFF_MS_EARLY 800u /* … up to this while the host may only be restarting, … */
#define TUNNEL_EARLY_S          120u /* … which is for so long, … */
#define TUNNEL_BACKOFF_MS_LATE  10000u /* … and then up to this; */
#define TUNNEL_BACKOFF_MS_MAX   30000u /* or up to this, if the host is there and says no */
#define TUNNEL_WAITING_MAX      512u   /* connections that wait for a host */
#define TUNNEL_STEP_MS          30000u /* for a SOCKS request, and for connecting to a target here */

struct tunnel_options {
    struct sshconf_host *const *hosts;
    size_t n_hosts;
    const struct address *stdio; /* standard input and output lead there; NULL: to the command */
    bool reconnect;              /* then a command runs at each login, and has no input */
    uint32_t first_attempts;     /* at a host that was never reached; 0: any number */
    uint64_t wait_ns;            /* of a connection, for a host */
    enum direct_names names;
    bool proxy_protocol;            /* targets are told who has come, but for those of SOCKS */
    struct sshconf_texts permitted; /* all that remote forwards may reach; empty: no such limit */
    const char *control;            /* the path of the socket for ssh/client/status.h; NULL: ours */
    void (*ready)(void *arg); /* once: a host has answered for all its forwards. May be NULL */
    void *arg;
};

/* Until a signal, the command's end, or a failure; all of which it tells on standard error. Returns
 * the exit status. */
int tunnel_run(const struct tunnel_options *opt);

#endif
