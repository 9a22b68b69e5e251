/* server - the parts of sshd_config(5) and of sshd's -o, -p and -h options that the hub uses.
 *
 * As in sshd, the first value of a keyword wins, the command line overrides the file, and a
 * matching Match block overrides both. Defaults are sshd's unless a comment says otherwise. Most
 * values carry their location (`at`); a location without a file means that the value is the
 * default. */
#ifndef MOAT_SSH_CONFIG_SERVER_H
#define MOAT_SSH_CONFIG_SERVER_H

#include "ssh/config/diagnostics.h"
#include "ssh/config/files.h"
#include "ssh/config/lines.h"
#include "ssh/config/permits.h"
#include "ssh/proto/session.h"

#define SSHCONF_SERVER_FILE      "/etc/ssh/sshd_config"
#define SSHCONF_SERVER_DEPTH_MAX 16u /* maximum nesting of Include */
/* maximum number of settings plus included files in the whole configuration */
#define SSHCONF_SERVER_LINES_MAX 100000u
/* maximum number of address and port combinations to listen on */
#define SSHCONF_SERVER_LISTENS_MAX 256u

struct sshconf_number { /* A number, a flag (1 for yes, 0 for no), or one of the enums below. */
    uint32_t value;
    struct sshconf_at at;
};

struct sshconf_string { /* `value` is NULL if the setting has no value. */
    const char *value;
    struct sshconf_at at;
};

struct sshconf_strings {
    const char *const *values;
    size_t n;
    struct sshconf_at at; /* location of the first value */
};

enum { SSHCONF_ALLOW_LOCAL = 1, SSHCONF_ALLOW_REMOTE = 2 }; /* bit flags; "yes" sets both */
enum { SSHCONF_GATEWAY_NO, SSHCONF_GATEWAY_YES, SSHCONF_GATEWAY_CLIENT };
enum { SSHCONF_ROOT_NO, SSHCONF_ROOT_YES, SSHCONF_ROOT_KEYS, SSHCONF_ROOT_FORCED };
enum { SSHCONF_IP_ANY, SSHCONF_IP_4, SSHCONF_IP_6 };
enum {
    SSHCONF_LEVEL_QUIET,
    SSHCONF_LEVEL_FATAL,
    SSHCONF_LEVEL_ERROR,
    SSHCONF_LEVEL_INFO,
    SSHCONF_LEVEL_VERBOSE,
    SSHCONF_LEVEL_DEBUG, /* DEBUG2 and DEBUG3 are the next two values */
};

/* The sshd_config settings that a Match block can override. */
struct sshconf_rules {
    struct sshconf_number disable_forwarding;
    struct sshconf_number allow_tcp_forwarding;          /* SSHCONF_ALLOW_… */
    struct sshconf_number allow_stream_local_forwarding; /* SSHCONF_ALLOW_… */
    struct sshconf_number gateway_ports;                 /* SSHCONF_GATEWAY_… */
    struct sshconf_number stream_local_bind_mask;
    struct sshconf_number stream_local_bind_unlink;
    struct sshconf_permits permit_open;
    struct sshconf_permits permit_listen;
    struct sshconf_permits permit_stream_local_open;
    struct sshconf_permits permit_stream_local_listen;

    struct sshconf_string force_command;
    /* path of the Banner file; permit_keys_banner returns its contents */
    struct sshconf_string banner;
    struct sshconf_number log_level; /* SSHCONF_LEVEL_… */
    struct sshconf_number max_auth_tries;
    struct sshconf_number max_sessions;
    struct sshconf_number client_alive_interval_s;
    struct sshconf_number client_alive_count_max;
    struct sshconf_number unused_connection_timeout_s; /* 0 means no timeout */
    /* ChannelTimeout entries; read them with sshconf_channel_timeout_s */
    struct sshconf_strings channel_timeout;
    struct sshconf_rekey {
        uint64_t bytes; /* rekey after this many bytes */
        uint32_t seconds;
    } rekey_limit;

    /* The remaining settings are enforced by ssh/policy/login.h. */
    struct sshconf_strings allow_users;
    struct sshconf_strings deny_users;
    struct sshconf_strings allow_groups;
    struct sshconf_strings deny_groups;
    struct sshconf_number refuse_connection;
    struct sshconf_number permit_root_login; /* SSHCONF_ROOT_… */
    struct sshconf_number pubkey_authentication;
    struct sshconf_number pubkey_auth_options; /* SSH_TOKEN_… (ssh/proto/sign.h) */
    struct sshconf_number required_rsa_size;   /* the default is 2048 */
    struct sshconf_strings authentication_methods;
    struct sshconf_string pubkey_accepted_algorithms; /* comma-separated names */
    struct sshconf_string ca_signature_algorithms;
    struct sshconf_strings authorized_keys_file;
    struct sshconf_string authorized_principals_file;
    struct sshconf_string trusted_user_ca_keys;
    struct sshconf_strings revoked_keys;
};

struct sshconf_listen {
    /* an IP address without brackets, or a name; the defaults are "0.0.0.0" and "::" */
    const char *host;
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

struct sshconf_server {   /* A parsed sshd_config. It is read-only. */
    bool strict;          /* --strict-openssh */
    const char *enrolled; /* this field and the next are from the arguments */
    bool surveys;
    /* the result of combining Port, ListenAddress and AddressFamily */
    const struct sshconf_listen *listens;
    size_t n_listens;
    struct sshconf_number address_family; /* SSHCONF_IP_… */
    /* HostKey paths; if these are the defaults, some files may be missing */
    struct sshconf_strings host_keys;
    struct sshconf_strings host_certificates;
    struct ssh_offer offer;
    /* no default, so that the hub never overwrites sshd's PID file */
    struct sshconf_string pid_file;
    struct sshconf_number login_grace_time_s; /* the default is 120; 0 means no limit */
    struct sshconf_number strict_modes;
    struct sshconf_number tcp_keep_alive;
    struct sshconf_startups {
        uint32_t begin, percent, full;
        struct sshconf_at at;
    } max_startups;                                /* the default is 1024 */
    struct sshconf_number per_source_max_startups; /* 0 means no limit */
    struct sshconf_block_size {
        uint32_t bits4, bits6;
        struct sshconf_at at;
    } per_source_net_block_size;
    struct sshconf_penalties per_source_penalties;
    /* address patterns, as ssh_patterns_match_address accepts them */
    struct sshconf_string per_source_penalty_exempt_list;
    struct sshconf_rules rules; /* the settings when no Match block applies */
    bool has_banner;            /* Banner is set globally or in some Match block */
    struct sshconf_notes notes; /* diagnostics to log once each time the configuration is loaded */
    struct sshd *whole;         /* the private struct that contains this one */
};

struct sshconf_server_args {
    /* -f; NULL reads SSHCONF_SERVER_FILE if it exists, and "none" reads no file */
    const char *file;
    const char *const *options; /* -o */
    size_t n_options;
    const char *const *ports; /* -p: replaces the file's Port lines */
    size_t n_ports;
    const char *const *host_keys; /* -h: used before the file's HostKey lines */
    size_t n_host_keys;
    bool strict;
    /* The file is being checked for use with OpenSSH's sshd: bad lines are reported as notes, not
     * errors, and features that the hub lacks are not reported. */
    bool for_sshd;
    const char *enrolled; /* the hub's directory of enrolled keys (ssh/enrol/store.h), or NULL */
    bool surveys;         /* for a report, give each unused token the rights that it would enrol */
};

/* Read and parse the server configuration. The result borrows nothing from the arguments. Error
 * messages start with "FILE:LINE: ". */
MUST_USE enum rc sshconf_server_read(const struct sshconf_server_args *args,
                                     struct sshconf_files *files, struct sshconf_server **out,
                                     struct err *err);
/* After sshconf_server_read has failed, read the files again from disk and append a note for every
 * bad line. The first note is the error that sshconf_server_read reported. */
void sshconf_server_faults(const struct sshconf_server_args *args, struct sshconf_notes *out);
/* Add a reference to the configuration and return it. Release each reference with
 * sshconf_server_free. */
struct sshconf_server *sshconf_server_share(const struct sshconf_server *s);
void sshconf_server_free(struct sshconf_server *s);

/* The properties of a connection that Match tests. A field that is NULL or 0 is unknown, and a
 * Match that tests it does not apply. */
struct sshconf_connection {
    const char *user;
    const char *const *groups;
    size_t n_groups;
    /* the client's address; also used for Match Host, because the hub does no reverse lookup */
    const char *address;
    const char *local_address;
    uint16_t local_port;
};

/* Compute the settings that apply to a connection. They borrow from s and from the arena. */
void sshconf_server_rules(const struct sshconf_server *s, const struct sshconf_connection *c,
                          struct arena *arena, struct sshconf_rules *out);

/* Call `visit` with the settings that apply to a connection, and again for each Match block that
 * might apply if the connection's unknown fields were known. The visitor thus sees every value that
 * a keyword could have. */
void sshconf_server_variants(const struct sshconf_server *s, const struct sshconf_connection *c,
                             void (*visit)(void *arg, const struct sshconf_rules *rules),
                             void *arg);

struct sshconf_directive {
    const char *keyword; /* as sshd_config(5) spells it */
    struct sshconf_setting setting;
    struct sshconf_at at;
};

/* Call `visit` for the lines of each Match block that applies or might apply to a connection, in
 * the order of the blocks. With `for_sshd`, this includes the keywords that the hub lacks. */
void sshconf_server_match_lines(const struct sshconf_server *s, const struct sshconf_connection *c,
                                void (*visit)(void *arg, const struct sshconf_directive *d),
                                void *arg);

/* Return true if a single public key satisfies AuthenticationMethods. */
bool sshconf_one_key_suffices(const struct sshconf_strings *methods);

/* Return the ChannelTimeout for a channel type such as "session" or "direct-tcpip", or for "global"
 * (all channels of a connection together). 0 means no timeout. */
uint32_t sshconf_channel_timeout_s(const struct sshconf_rules *r, const char *type);

/* Append the configuration in the format of sshd -T. If c is NULL, no Match block applies. */
void sshconf_server_print(const struct sshconf_server *s, const struct sshconf_connection *c,
                          struct buf *out);
/* Parse the argument of sshd's -C, such as "user=ann,addr=192.0.2.1,laddr=…,lport=22", into c. The
 * caller fills in the groups. */
MUST_USE enum rc sshconf_connection_parse(const char *text, struct arena *arena,
                                          struct sshconf_connection *c, struct err *err);

#endif
