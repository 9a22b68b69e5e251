/* server - sshd_config(5) and sshd's -o, -p and -h, as far as they concern a hub.
 *
 * As for sshd, the first value of a keyword counts, the command line comes before the file, and a
 * Match that applies comes before both. Defaults are sshd's unless a comment here says otherwise.
 * Where a value has a place beside it, a place without a file means that it is the default. */
#ifndef MOAT_SSH_CONFIG_SERVER_H
#define MOAT_SSH_CONFIG_SERVER_H

#include "ssh/config/diagnostics.h"
#include "ssh/config/files.h"
#include "ssh/config/permits.h"
#include "ssh/proto/session.h"

#define SSHCONF_SERVER_FILE        "/etc/ssh/sshd_config"
#define SSHCONF_SERVER_DEPTH_MAX   16u     /* of Include */
#define SSHCONF_SERVER_LINES_MAX   100000u /* settings and included files, in all */
#define SSHCONF_SERVER_LISTENS_MAX 256u    /* addresses times ports */

struct sshconf_number { /* also yes (1) or no (0), and the enums below */
    uint32_t value;
    struct sshconf_at at;
};

struct sshconf_string { /* NULL: none */
    const char *value;
    struct sshconf_at at;
};

struct sshconf_strings {
    const char *const *values;
    size_t n;
    struct sshconf_at at; /* of the first */
};

enum { SSHCONF_ALLOW_LOCAL = 1, SSHCONF_ALLOW_REMOTE = 2 }; /* bits; "yes" is both */
enum { SSHCONF_GATEWAY_NO, SSHCONF_GATEWAY_YES, SSHCONF_GATEWAY_CLIENT };
enum { SSHCONF_ROOT_NO, SSHCONF_ROOT_YES, SSHCONF_ROOT_KEYS, SSHCONF_ROOT_FORCED };
enum { SSHCONF_IP_ANY, SSHCONF_IP_4, SSHCONF_IP_6 };
enum {
    SSHCONF_LEVEL_QUIET,
    SSHCONF_LEVEL_FATAL,
    SSHCONF_LEVEL_ERROR,
    SSHCONF_LEVEL_INFO,
    SSHCONF_LEVEL_VERBOSE,
    SSHCONF_LEVEL_DEBUG, /* and two more */
};

/* What a Match can change. */
struct sshconf_rules {
    struct sshconf_number disable_forwarding;
    struct sshconf_number allow_tcp_forwarding;          /* SSHCONF_ALLOW_… */
    struct sshconf_number allow_stream_local_forwarding; /* the same */
    struct sshconf_number gateway_ports;                 /* SSHCONF_GATEWAY_… */
    struct sshconf_number stream_local_bind_mask;
    struct sshconf_number stream_local_bind_unlink;
    struct sshconf_permits permit_open;
    struct sshconf_permits permit_listen;
    struct sshconf_permits permit_stream_local_open;
    struct sshconf_permits permit_stream_local_listen;

    struct sshconf_string force_command;
    struct sshconf_string banner;    /* a path: see permit_keys_banner */
    struct sshconf_number log_level; /* SSHCONF_LEVEL_… */
    struct sshconf_number max_auth_tries;
    struct sshconf_number max_sessions;
    struct sshconf_number client_alive_interval_s;
    struct sshconf_number client_alive_count_max;
    struct sshconf_number unused_connection_timeout_s; /* 0: none */
    struct sshconf_strings channel_timeout;            /* see sshconf_channel_timeout_s */
    struct sshconf_rekey {
        uint64_t bytes; /* for ssh_session_rekey_after */
        uint32_t seconds;
    } rekey_limit;

    /* ssh/policy/login.h enforces the rest. */
    struct sshconf_strings allow_users;
    struct sshconf_strings deny_users;
    struct sshconf_strings allow_groups;
    struct sshconf_strings deny_groups;
    struct sshconf_number refuse_connection;
    struct sshconf_number permit_root_login; /* SSHCONF_ROOT_… */
    struct sshconf_number pubkey_authentication;
    struct sshconf_number pubkey_auth_options; /* SSH_TOKEN_… (ssh/proto/sign.h) */
    struct sshconf_number required_rsa_size;   /* 2048 */
    struct sshconf_strings authentication_methods;
    struct sshconf_string pubkey_accepted_algorithms; /* names, with commas between */
    struct sshconf_string ca_signature_algorithms;
    struct sshconf_strings authorized_keys_file;
    struct sshconf_string authorized_principals_file;
    struct sshconf_string trusted_user_ca_keys;
    struct sshconf_strings revoked_keys;
};

struct sshconf_listen {
    const char *host; /* an address without brackets, or a name; by default "0.0.0.0" and "::" */
    uint16_t port;
    struct sshconf_at at;
};

struct sshconf_penalties { /* PerSourcePenalties, with the defaults of OpenSSH 10 */
    bool enabled;
    uint32_t crash_s, authfail_s, noauth_s, invaliduser_s, grace_exceeded_s, refuseconnection_s;
    uint32_t min_s, max_s;
    uint32_t max_sources4, max_sources6;
    bool overflow_denies, overflow6_denies;
    struct sshconf_at at;
};

struct sshconf_server {                   /* read-only */
    bool strict;                          /* --strict-openssh */
    const struct sshconf_listen *listens; /* Port, ListenAddress and AddressFamily together */
    size_t n_listens;
    struct sshconf_number address_family; /* SSHCONF_IP_… */
    struct sshconf_strings host_keys;     /* of the default ones, some may be missing */
    struct sshconf_strings host_certificates;
    struct ssh_offer offer;
    struct sshconf_string pid_file;           /* none: sshd's own is not ours to write */
    struct sshconf_number login_grace_time_s; /* 120; 0: any time */
    struct sshconf_number strict_modes;
    struct sshconf_number tcp_keep_alive;
    struct sshconf_startups {
        uint32_t begin, percent, full;
        struct sshconf_at at;
    } max_startups;                                /* 1024 */
    struct sshconf_number per_source_max_startups; /* 0: none */
    struct sshconf_block_size {
        uint32_t bits4, bits6;
        struct sshconf_at at;
    } per_source_net_block_size;
    struct sshconf_penalties per_source_penalties;
    struct sshconf_string per_source_penalty_exempt_list; /* for ssh_patterns_match_address */
    struct sshconf_rules rules;                           /* where no Match applies */
    bool has_banner;                                      /* globally, or in some Match */
    struct sshconf_notes notes;                           /* to be told once, at each reading */
    struct sshd *whole;                                   /* of which this is the public part */
};

struct sshconf_server_args {
    const char *file;           /* -f; NULL: SSHCONF_SERVER_FILE, if there is one; "none" */
    const char *const *options; /* -o */
    size_t n_options;
    const char *const *ports; /* -p: instead of the file's */
    size_t n_ports;
    const char *const *host_keys; /* -h: before the file's */
    size_t n_host_keys;
    bool strict;
    bool for_sshd; /* a review of a stock sshd's file: bad lines become notes, and nothing is said
                    * of what the hub lacks */
};

/* Nothing is borrowed. err: "FILE:LINE: …". */
MUST_USE enum rc sshconf_server_read(const struct sshconf_server_args *args,
                                     struct sshconf_files *files, struct sshconf_server **out,
                                     struct err *err);
/* After that has failed: read the files again from the disk, and append a note for each bad line.
 * The first is the one that sshconf_server_read reports. */
void sshconf_server_faults(const struct sshconf_server_args *args, struct sshconf_notes *out);
/* One more owner, who will free it, too. Not for threads. Returns s. */
struct sshconf_server *sshconf_server_share(const struct sshconf_server *s);
void sshconf_server_free(struct sshconf_server *s);

/* What a Match looks at. What is NULL or 0 is unknown: a Match that asks for it does not apply. */
struct sshconf_connection {
    const char *user;
    const char *const *groups;
    size_t n_groups;
    const char *address; /* the client's; also its Host, because names are never looked up */
    const char *local_address;
    uint16_t local_port;
};

/* The settings in force. They borrow from s and from the arena. */
void sshconf_server_rules(const struct sshconf_server *s, const struct sshconf_connection *c,
                          struct arena *arena, struct sshconf_rules *out);

/* Visit the settings in force, and then the same with each Match that might apply if more were
 * known of the connection. So each value that a keyword can have for it is seen. */
void sshconf_server_variants(const struct sshconf_server *s, const struct sshconf_connection *c,
                             void (*visit)(void *arg, const struct sshconf_rules *rules),
                             void *arg);

/* Is one key enough for AuthenticationMethods? */
bool sshconf_one_key_suffices(const struct sshconf_strings *methods);

/* For a type of channel ("session", "direct-tcpip", "forwarded-tcpip" …), or for "global": all of a
 * connection together. 0: none. */
uint32_t sshconf_channel_timeout_s(const struct sshconf_rules *r, const char *type);

/* Append what sshd -T prints. c NULL: no Match applies. */
void sshconf_server_print(const struct sshconf_server *s, const struct sshconf_connection *c,
                          struct buf *out);
/* Add sshd's -C to c: "user=ann,addr=192.0.2.1,laddr=…,lport=22". Groups are the caller's to add.
 */
MUST_USE enum rc sshconf_connection_parse(const char *text, struct arena *arena,
                                          struct sshconf_connection *c, struct err *err);

#endif
