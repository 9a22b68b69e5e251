/* client - how to reach one host: what ssh's command line and ssh_config(5) say about it.
 *
 * The first value of a setting wins, so the command line's come first. What comes out is final:
 * defaults are filled in, and ~, ${NAME} and %-tokens are replaced. ~ is $HOME, if that is set. */
#ifndef MOAT_SSH_CONFIG_CLIENT_H
#define MOAT_SSH_CONFIG_CLIENT_H

#include "core/base/arena.h"
#include "ssh/config/files.h"
#include "ssh/config/forward.h"
#include "ssh/proto/session.h"

#define SSHCONF_JUMPS_MAX        8u    /* hosts on the way to one */
#define SSHCONF_CLIENT_FILES_MAX 1000u /* that are read for one host, by Include */
#define SSHCONF_CLIENT_LIST_MAX  4096u /* forwards of one host, and files of one kind */
#define SSHCONF_CLIENT_DEPTH_MAX 16u   /* of Include within Include */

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

/* A text that is not set, or is "none", is NULL. */
struct sshconf_host {
    const char *alias;    /* as it was typed */
    const char *hostname; /* without brackets; a name in lower case, an address in its usual form */
    const char *dial_name; /* the name that CanonicalizeHostname has resolved; NULL: hostname */
    const char *user;
    uint16_t port;
    const char *home; /* the local user's */

    /* The way there: at most one of the first three. */
    const struct sshconf_host *jump; /* ProxyJump: the last host before this one */
    const char *proxy_command;       /* for the user's shell */
    const char *proxy_url;           /* ProxyURL, ours: http://… or socks5://…; not checked */
    const char *jumps;               /* ProxyJump: comma-separated hosts */
    enum sshconf_family family;
    const char *bind_address;
    const char *bind_interface; /* counts only without bind_address */
    bool tcp_keep_alive;
    uint32_t connect_timeout_s; /* 0: not set */
    uint32_t attempts;          /* ConnectionAttempts; 0: not set */
    uint32_t alive_interval_s;  /* ServerAliveInterval; 0: no probes. Ours is on by default. */
    uint32_t alive_count_max;
    struct ssh_offer offer;      /* through ssh_algorithms_select already; NULL: not set */
    const char *user_algorithms; /* PubkeyAcceptedAlgorithms, likewise */
    uint64_t rekey_bytes;        /* 0: the default */
    uint32_t rekey_s;

    /* The user's keys. */
    struct sshconf_texts identity_files;
    bool default_identities; /* none was named: they are ssh's usual ones, and need not exist */
    bool scan_identities;    /* try each id_* with a .pub in home/.ssh; for the caller to set */
    struct sshconf_texts certificate_files;
    bool identities_only;
    enum sshconf_pubkey pubkey_authentication;
    const char *preferred_authentications; /* comma-separated; NULL: any */
    const char *agent;                     /* its socket: IdentityAgent, or else $SSH_AUTH_SOCK */
    enum sshconf_adding add_keys_to_agent;
    uint32_t agent_lifetime_s; /* of those keys; 0: for ever */
    bool batch_mode;           /* nobody is to be asked */

    /* The host's keys. */
    const char *pinned_host_key; /* in base64: this one and no other; for the caller to set */
    struct sshconf_texts user_known_hosts; /* new keys go to the first; there may be none */
    struct sshconf_texts global_known_hosts;
    const char *host_key_alias;
    struct sshconf_texts revoked_host_keys;
    /* Its words. Those after the first may have the tokens %f, %H, %I, %K, %t and %%. */
    struct sshconf_texts known_hosts_command;
    bool host_keys_in_order; /* HostKeyAlgorithms gives the order, whatever keys are known */
    bool check_host_ip;
    /* SSH_FINGERPRINT_MAX bytes that a login may change: the new key that this process has accepted
     * and could not write to known_hosts, or "". */
    char *unsaved_key;
    const char *ca_algorithms; /* CASignatureAlgorithms, as user_algorithms */
    enum sshconf_choice strict_host_key_checking;
    enum sshconf_choice update_host_keys;
    enum sshconf_choice verify_host_key_dns;
    bool hash_known_hosts;
    bool trust_localhost;       /* NoHostAuthenticationForLocalhost */
    uint32_t required_rsa_size; /* bits, of the user's keys too */

    /* What to do there. */
    struct sshconf_forward *forwards;
    size_t n_forwards;
    bool exit_on_forward_failure;
    bool gateway_ports;
    struct sshconf_texts permit_remote_open;
    uint32_t bind_mask; /* StreamLocalBindMask */
    bool bind_unlink;
    const char *remote_command;
    bool no_session; /* -N */
    bool subsystem;  /* -s: remote_command names one */
    bool stdin_null; /* -n */
    bool background; /* -f */
    enum sshconf_log log_level;

    struct sshconf_texts notes;    /* sentences about settings that have no effect here */
    struct sshconf_texts warnings; /* the same, where that changes a tunnel's route or lifetime */
};

struct sshconf_query {
    const char *destination;      /* [user@]host, or ssh://[user@]host[:port] */
    struct sshconf_texts options; /* as behind -o: "Port=2222" */
    const char *file;             /* -F; "none": no file; NULL: the user's, then the system's */
    struct sshconf_files *files;  /* NULL: the disk */
    size_t options_behind; /* the destination's user and port beat so many options, the last */
    const char *user;    /* of -l, which is among the options too; tokens in it are not replaced */
    const char *command; /* of the command line, for Match; NULL: none */
    bool has_port;       /* the destination may also be [user@]host:port, as in ProxyJump */
    bool is_stdio;       /* -W, which changes two defaults */
    bool is_dry;         /* run no Match exec, and look up no name */
    struct slice piped;  /* what sshconf_query_read_pipe has read */
};

/* If the query's file can be read only once, as /dev/stdin, read it now and keep it in the arena.
 */
MUST_USE enum rc sshconf_query_read_pipe(struct sshconf_query *query, struct arena *arena,
                                         struct err *err);

/* This may run commands (Match exec) and wait for DNS (CanonicalizeHostname).
 * All of the result lives in the arena, and is the caller's to change. err has file and line. */
MUST_USE enum rc sshconf_host_resolve(const struct sshconf_query *query, struct arena *arena,
                                      struct sshconf_host **out, struct err *err);

/* The address of the host's BindInterface for a connection to `to`: IPv4 if possible. False: the
 * interface has none now. */
MUST_USE bool sshconf_interface_address(const struct sshconf_host *host, const char *to,
                                        char out[ADDRESS_NAME_MAX]);

/* Append the settings of a host from sshconf_host_resolve, as `ssh -G` prints them. */
void sshconf_host_print(const struct sshconf_host *host, struct buf *out);

/* Append a copy of text. */
void sshconf_texts_add(struct sshconf_texts *t, struct arena *arena, const char *text);

#endif
