/* client - resolves the settings for one host from ssh's command line and ssh_config(5).
 *
 * The first value of a setting wins, so the command line overrides the files. In the result,
 * defaults are filled in, and ~, ${NAME} and %-tokens are expanded. ~ expands to $HOME if that is
 * set. */
#ifndef MOAT_SSH_CONFIG_CLIENT_H
#define MOAT_SSH_CONFIG_CLIENT_H

#include "core/base/arena.h"
#include "ssh/config/files.h"
#include "ssh/config/forward.h"
#include "ssh/proto/session.h"

#define SSHCONF_JUMPS_MAX 8u /* maximum number of ProxyJump hosts */
/* maximum number of files read through Include for one host */
#define SSHCONF_CLIENT_FILES_MAX 1000u
/* maximum number of values of a repeatable option (such as forwards) for one host */
#define SSHCONF_CLIENT_LIST_MAX  4096u
#define SSHCONF_CLIENT_DEPTH_MAX 16u /* maximum nesting of Include */

struct sshconf_texts {
    const char **at;
    size_t n;
};

enum sshconf_choice { SSHCONF_NO, SSHCONF_YES, SSHCONF_ASK, SSHCONF_ACCEPT_NEW };
enum sshconf_adding { SSHCONF_ADD_NO, SSHCONF_ADD_YES, SSHCONF_ADD_ASK, SSHCONF_ADD_CONFIRM };
enum sshconf_pubkey {
    SSHCONF_PUBKEY_NO,
    SSHCONF_PUBKEY_YES,
    SSHCONF_PUBKEY_UNBOUND,
    SSHCONF_PUBKEY_BOUND
};
enum sshconf_family { SSHCONF_FAMILY_ANY, SSHCONF_FAMILY_INET, SSHCONF_FAMILY_INET6 };
enum sshconf_log { SSHCONF_LOG_QUIET, SSHCONF_LOG_ERROR, SSHCONF_LOG_INFO, SSHCONF_LOG_DEBUG };

/* The resolved ssh_config settings of one host. A string that is unset or "none" is NULL. */
struct sshconf_host {
    const char *alias;     /* the host name as the user typed it */
    const char *hostname;  /* a lower-case name, or a canonical IP address without brackets */
    const char *dial_name; /* the name that CanonicalizeHostname resolved; NULL means `hostname` */
    const char *user;
    uint16_t port;
    const char *home; /* the local user's home directory */

    /* How to connect. At most one of jump, proxy_command and proxy_url is set. */
    const struct sshconf_host *jump; /* the ProxyJump host through which this host is reached */
    const char *proxy_command;       /* run by the user's shell */
    /* ProxyURL, a moat extension: http://… or socks5://…; not validated here */
    const char *proxy_url;
    const char *jumps; /* ProxyJump: comma-separated hosts */
    enum sshconf_family family;
    const char *bind_address;
    const char *bind_interface; /* ignored if bind_address is set */
    bool tcp_keep_alive;
    uint32_t connect_timeout_s; /* 0 if not set */
    uint32_t attempts;          /* ConnectionAttempts; 0 if not set */
    /* ServerAliveInterval; 0 disables keepalive probes, which moat enables by default */
    uint32_t alive_interval_s;
    uint32_t alive_count_max;
    /* the algorithm lists to offer to the server; a list is NULL if not configured */
    struct ssh_offer offer;
    /* PubkeyAcceptedAlgorithms, resolved by ssh_algorithms_select; NULL if not set */
    const char *user_algorithms;
    uint64_t rekey_bytes; /* RekeyLimit in bytes; 0 means the default */
    uint32_t rekey_s;

    /* User authentication. */
    struct sshconf_texts identity_files;
    /* no IdentityFile was given, so identity_files holds ssh's defaults, which need not exist */
    bool default_identities;
    bool scan_identities; /* set by the caller to try each ~/.ssh/id_* file that has a .pub file */
    struct sshconf_texts certificate_files;
    bool identities_only;
    enum sshconf_pubkey pubkey_authentication;
    const char *preferred_authentications; /* comma-separated; NULL allows any method */
    const char *agent; /* the agent's socket: IdentityAgent, or else $SSH_AUTH_SOCK */
    enum sshconf_adding add_keys_to_agent;
    uint32_t agent_lifetime_s; /* lifetime of keys added to the agent; 0 means no limit */
    bool batch_mode;           /* never prompt the user */

    /* Host key verification. */
    const char *pinned_host_key; /* set by the caller to accept only this host key, in base64 */
    bool any_host_key; /* set by a caller that authenticates the other end of each channel */
    /* Set by the caller: the identity is a TLS key. Only its certificate is offered, and the file
     * may have the permissions that TLS accepts. */
    bool has_tls_identity;
    struct sshconf_texts user_known_hosts; /* new keys are added to the first file; may be empty */
    struct sshconf_texts global_known_hosts;
    const char *host_key_alias;
    struct sshconf_texts revoked_host_keys;
    /* The words of KnownHostsCommand. All but the first may contain the tokens %f, %H, %I, %K, %t
     * and %%. */
    struct sshconf_texts known_hosts_command;
    /* use the order of HostKeyAlgorithms instead of preferring known keys */
    bool host_keys_in_order;
    bool check_host_ip;
    /* Fingerprint of a new host key that this process accepted but could not write to known_hosts,
     * or "". The buffer has SSH_FINGERPRINT_MAX bytes, and a login may update it. */
    char *unsaved_key;
    const char *ca_algorithms; /* CASignatureAlgorithms, resolved by ssh_algorithms_select */
    enum sshconf_choice strict_host_key_checking;
    enum sshconf_choice update_host_keys;
    enum sshconf_choice verify_host_key_dns;
    bool hash_known_hosts;
    bool trust_localhost; /* NoHostAuthenticationForLocalhost */
    /* RequiredRSASize in bits; applies to host keys and to the user's keys */
    uint32_t required_rsa_size;

    /* What to do after the login. */
    struct sshconf_forward *forwards;
    size_t n_forwards;
    bool exit_on_forward_failure;
    bool gateway_ports;
    struct sshconf_texts permit_remote_open;
    uint32_t bind_mask; /* StreamLocalBindMask */
    bool bind_unlink;
    const char *remote_command;
    bool no_session; /* ssh -N: run no remote command */
    bool subsystem;  /* -s: remote_command is the name of a subsystem */
    bool stdin_null; /* ssh -n: do not read standard input */
    bool background; /* ssh -f: go into the background after the login */
    enum sshconf_log log_level;

    struct sshconf_texts notes; /* messages about settings that moat ignores */
    /* messages about ignored settings that affect a tunnel's route or lifetime */
    struct sshconf_texts warnings;
};

struct sshconf_query {
    const char *destination;      /* [user@]host, or ssh://[user@]host[:port] */
    struct sshconf_texts options; /* arguments of -o, such as "Port=2222" */
    /* the ssh_config file (-F); "none" reads no file; NULL reads the user's and the system's
     * files */
    const char *file;
    struct sshconf_files *files; /* where to read configuration files from; NULL means from disk */
    /* how many of the last `options` have lower priority than the user and port in `destination` */
    size_t options_behind;
    /* the value of -l, which is also in `options`; tokens in it are not expanded */
    const char *user;
    const char *command; /* the command on the command line, for Match; may be NULL */
    bool has_port;       /* the destination may also be [user@]host:port, as in ProxyJump */
    /* -W was given, so ClearAllForwardings and ExitOnForwardFailure default to yes */
    bool is_stdio;
    bool is_dry;        /* do not run Match exec commands or resolve host names */
    struct slice piped; /* the file contents saved by sshconf_query_read_pipe */
};

/* If the query's file can be read only once, like /dev/stdin, read it now and keep its contents in
 * the arena. */
MUST_USE enum rc sshconf_query_read_pipe(struct sshconf_query *query, struct arena *arena,
                                         struct err *err);

/* Resolve the settings for the query's destination. This may run commands (Match exec) and block on
 * DNS (CanonicalizeHostname). The result is allocated in the arena, and the caller may modify it.
 * Error messages include the file and line. */
MUST_USE enum rc sshconf_host_resolve(const struct sshconf_query *query, struct arena *arena,
                                      struct sshconf_host **out, struct err *err);

/* Find the address of the host's BindInterface to use for a connection to `to`, preferring IPv4.
 * Returns false if the interface currently has no suitable address. */
MUST_USE bool sshconf_interface_address(const struct sshconf_host *host, const char *to,
                                        char out[ADDRESS_NAME_MAX]);

/* Append the settings of a host from sshconf_host_resolve, as `ssh -G` prints them. */
void sshconf_host_print(const struct sshconf_host *host, struct buf *out);

/* Append a copy of `text` to the list. */
void sshconf_texts_add(struct sshconf_texts *t, struct arena *arena, const char *text);

#endif
