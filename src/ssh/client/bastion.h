/* bastion - routes all outgoing connections of an event loop (net/io/dial.h) through an SSH host,
 * without opening a local port.
 *
 * Each dial becomes a channel of one shared session, and the SSH host resolves the names and
 * addresses. The session is opened when a dial needs it, and again after it is lost. To the caller,
 * a lost session looks like a lost connection. Messages for the user go to the loop's log, or to
 * standard error if there is no log.
 *
 * If the URL's host contains %h (core/text/host_pattern.h), each dialed host is its own SSH host,
 * with its own session and ssh_config settings. The channel then goes to the dialed port on
 * localhost, or on the dialed host if localhost is refused.
 *
 * With a list of hosts (ssh/client/host_list.h), the channel goes only to 127.0.0.1, and this
 * machine's own IP addresses are dialed directly. */
#ifndef MOAT_SSH_CLIENT_BASTION_H
#define MOAT_SSH_CLIENT_BASTION_H

#include "core/cli/flags.h"
#include "net/io/loop.h"
#include "ssh/client/url.h"

/* ssh/client/retry.h decides when a login is repeated. During a longer pause than this, new
 * connections through the SSH host fail immediately, with the last error. */
#define BASTION_WAIT_MS 2000u
/* Unusable settings are read again after this long, and others at the next login after that. */
#define BASTION_BACKOFF_MS 10000u
/* A list of hosts is read again this long after a failure; the delay doubles with each failure. */
#define BASTION_RETRY_MS_MIN 50u
#define BASTION_RETRY_MS_MAX 1000u
#define BASTION_LOG_MS       60000u /* a failure that persists is logged again after this long */
#define BASTION_HOSTS_MAX    128u   /* maximum number of SSH hosts in use with %h */
/* With %h, a session without connections is closed after one to two times this long. A shorter
 * time would let occasional connections exceed the host's rate limit. */
#define BASTION_IDLE_MS     15000u
#define BASTION_UNLISTED_MS 5000u
#define BASTION_REFRESH_MS  60000u
/* With fails_over, a session ends after (BASTION_FAILOVER_PROBES + 1) silent intervals. */
#define BASTION_FAILOVER_PROBE_MS 1000u
#define BASTION_FAILOVER_PROBES   2u
/* Parts of the errors with a list of hosts, which callers may look for. */
#define BASTION_CERT_REFUSED   "refuses this machine's SSH certificate"
#define BASTION_KEY_UNKNOWN    "is not the cluster's published one"
#define BASTION_RATE_LIMIT     "a rate limit or ban (ufw limit, fail2ban) may be blocking this machine"
#define BASTION_REFUSED_METRIC "moat_ssh_login_refused"
/* upper limits for a server's ServerAliveInterval and ServerAliveCountMax */
#define BASTION_PROBE_S_MAX 3u
#define BASTION_PROBES_MAX  3u
/* With %h, a server replaces a dead session about as soon as a direct connection to a peer. */
#define BASTION_PEER_PROBE_S   2u
#define BASTION_PEER_PROBES    2u
#define BASTION_PEER_CONNECT_S 5u /* default ConnectTimeout for an IP address */
/* Unsent bytes that a session's socket may hold. Channels take turns only before the socket, so a
 * heartbeat waits behind this much of a snapshot. */
#define BASTION_UNSENT_MAX (32u << 10)

/* Lets short-lived programs share their refused logins through a directory. */
struct bastion_notes {
    /* Returns true, and sets *why, if no login to the host may be tried now. */
    bool (*find)(const char *dir, const char *host, struct err *why);
    void (*add)(const char *dir, const char *host, const char *error);
    const char *dir; /* NULL if there are no notes */
};

struct bastion_options {   /* The strings need to be valid only during bastion_open. */
    struct tunnel_url url; /* the SSH host; if url.url is NULL, connections are made directly */
    /* external SSH client such as "ssh", run with -W for each connection; may be NULL or "" */
    const char *command;
    /* if the server rejects one of localhost, 127.0.0.1 and ::1, try the other two */
    bool try_names;
    bool unattended; /* never prompt for a passphrase */
    bool is_member;  /* a member's server, which has the largest share of the hosts' limits */
    /* The remaining options apply to a list of hosts. */
    bool also_local; /* use SSH for this machine's addresses too */
    /* Accept any key of a host that has not been listed for BASTION_UNLISTED_MS. A member needs
     * this to get the current list from a member that has joined in its absence. */
    bool accepts_unlisted;
    bool fails_over; /* another host can take over, so a silent one is given up sooner */
    /* Optional: updates the list and the certificate. It is called with refresh_dir on another
     * thread, after trouble with a host and every BASTION_REFRESH_MS. */
    void (*refresh)(const char *dir);
    const char *refresh_dir;
    /* After a failed login or a lost session, dials to that host fail with the same error. */
    bool one_attempt;
    /* Optional: returns the error for a host that must not be contacted, or NULL. */
    const char *(*avoid)(void *arg, const char *host);
    void *avoid_arg;
    struct bastion_notes notes;
};

/* clang-format off */
#define SSH_URL_FLAGS                                                                              \
    {"ssh-hostkey", FLAG_STRING, NULL, "public key of the SSH host (default: use known_hosts)"},   \
    {"ssh-id", FLAG_STRING, NULL, "private key file (default: the SSH agent and ~/.ssh)"},         \
    {"ssh-try-loopback-names", FLAG_BOOL, "true",                                                  \
     "if the SSH server refuses to forward to one loopback name (localhost, 127.0.0.1 or ::1), "   \
     "try the other two"},                                                                         \
    {"ssh-url", FLAG_STRING, NULL,                                                                 \
     "SSH server to connect through, as [user@]host[:port][?hostkey=KEY]; with user@%h, log in "   \
     "at each endpoint's own host"}
#define BASTION_FLAGS                                                                              \
    {"ssh-command", FLAG_STRING, NULL, "use this program (such as ssh), not the built-in client"}, \
    SSH_URL_FLAGS
/* clang-format on */

/* Build the options from the parsed flags of a command that includes BASTION_FLAGS. */
struct bastion_options bastion_options_of(const struct flag_values *flags);

/* Install a bastion on the loop, which then owns it. Unless opt->unattended is set or the URL has
 * %h, this runs the loop until the first login has finished, and prints any details of a failure
 * that do not fit in err. Returns RC_INVALID for an invalid option. */
MUST_USE enum rc bastion_open(struct io_loop *loop, const struct bastion_options *opt,
                              struct err *err);

#endif
