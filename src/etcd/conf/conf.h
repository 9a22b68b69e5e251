/* conf - the configuration of `moat server`, read from flags, ETCD_* variables or a YAML file.
 *
 * One table (etcd/conf/table.h) lists every flag of etcd 3.4 to 3.7. --help, the reference page and
 * the man page are generated from it. The rules are etcd's (etcdmain/config.go, pkg/flags):
 * --config-file or ETCD_CONFIG_FILE replaces all other flags and variables. Otherwise a variable
 * applies if its flag is not set, and setting both is an error. An unsupported flag prevents
 * startup with an error message, unless its value matches what moat does anyway. */
#ifndef MOAT_ETCD_CONF_CONF_H
#define MOAT_ETCD_CONF_CONF_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/err.h"
#include "core/base/log.h"
#include "core/text/url.h"

#define CONF_ETCD_VERSION     "3.7.0"     /* the etcd version that moat is compatible with */
#define CONF_QUOTA_BYTES      (2LL << 30) /* default quota, used when 0 is given; as in etcd */
#define CONF_QUOTA_BYTES_WARN (8LL << 30) /* etcd warns about a larger quota */
#define CONF_QUOTA_NONE       (-1)        /* any negative quota means no limit */
/* Upper limit of --max-request-bytes, so that a request and its envelope fit in one WAL segment. */
#define CONF_REQUEST_BYTES_MAX (32 << 20)
/* Maximum number of startup messages that are kept; further messages are only counted. */
#define CONF_NOTES_MAX 64
/* The range of --leader-priority. */
#define CONF_PRIORITY_MIN (-1000)
#define CONF_PRIORITY_MAX 1000

enum conf_action { CONF_RUN, CONF_VERSION, CONF_HELP };
enum conf_cluster_state { CONF_CLUSTER_NEW, CONF_CLUSTER_EXISTING };
enum conf_compaction { CONF_COMPACT_PERIODIC, CONF_COMPACT_REVISION };
enum conf_member_list { CONF_MEMBERS_FULL, CONF_MEMBERS_CLIENT_URLS, CONF_MEMBERS_NONE };
enum conf_cert_user { CONF_USER_CN, CONF_USER_URI, CONF_USER_EMAIL, CONF_USER_DNS };
/* How a peer's certificate is matched to its member (--peer-identity). CONF_PEER_AUTO checks the
 * certificate's hosts if --pki is given, and nothing otherwise. */
enum conf_peer_identity { CONF_PEER_AUTO, CONF_PEER_OFF, CONF_PEER_TOFU, CONF_PEER_SAN };
enum conf_log_format { CONF_LOG_JSON, CONF_LOG_CONSOLE };
enum conf_metrics { CONF_METRICS_BASIC, CONF_METRICS_EXTENSIVE };
enum conf_proxy_mode { CONF_PROXY_OFF, CONF_PROXY_READONLY, CONF_PROXY_ON };
enum conf_logger { CONF_LOGGER_ZAP, CONF_LOGGER_CAPNSLOG };

/* The kinds of listener that can serve the v2 API: loopback or Unix sockets, other listeners with
 * TLS, and other listeners without TLS. */
enum conf_v2 { CONF_V2_LOCAL = 1, CONF_V2_TLS = 2, CONF_V2_PLAIN = 4 };

struct conf_strings {
    char **v;
    size_t n;
};

/* One member of --initial-cluster, with its sorted peer URLs, from which the member ID is
 * computed. */
struct conf_member {
    char *name;
    struct conf_urls peer_urls;
};

enum conf_fallback { CONF_FALLBACK_EXIT, CONF_FALLBACK_PROXY };

/* How the initial members find each other without --initial-cluster: by `url`, by `token` and
 * `endpoints`, or by `domain`. An empty string means not set. A duration of 0 or less means no
 * limit. */
struct conf_discovery {
    char *url;
    char *proxy;
    char *token;
    struct conf_strings endpoints;
    char *domain;
    char *service;
    bool require_domain; /* require the domain in peer certificates, even with a CA file */
    enum conf_fallback fallback;
    char *ca;
    char *cert;
    char *key;
    char *user;
    char *password;
    bool skip_verify;
    bool plaintext;
    int64_t dial_ns;
    int64_t request_ns;
    int64_t keepalive_ns;
    int64_t keepalive_timeout_ns;
};

/* The options of --auth-token=jwt. If sign_method is NULL, simple tokens are used instead. */
struct conf_jwt {
    char *sign_method; /* for example "RS256" */
    char *public_key;  /* path of the key file, or NULL if not given */
    char *private_key;
    uint64_t ttl_s;
};

/* The TLS settings of the client URLs or of the peer URLs. An empty file name means not set. */
struct conf_tls {
    char *cert; /* certificate for incoming connections */
    char *key;
    char *client_cert; /* Certificate for outgoing connections. If NULL or empty, `cert` is used. */
    char *client_key;
    /* Trusted CA file. If it is set, every incoming connection must present a certificate. */
    char *ca;
    char *crl;
    bool implied_crl; /* `crl` comes from --pki, not from its own flag */
    bool any_address; /* do not check a peer's address against its certificate */
    bool automatic;   /* generate a certificate and key if none are given */
    bool ask; /* Require a client certificate. If `ca` is not set, the system's CAs are trusted. */
    /* Allowed common names. If the list is not empty, the certificate must have one of these
     * names. */
    struct conf_strings names;
    /* Allowed host names. If the list is not empty, the certificate must be valid for one of these
     * hosts. */
    struct conf_strings hostnames;
};

/* etcd's feature gates (etcd/conf/gates.h), sorted by name. */
enum conf_gate {
    CONF_GATE_COMPACT_HASH_CHECK,
    CONF_GATE_FAST_LEASE_KEEP_ALIVE,
    CONF_GATE_INITIAL_CORRUPT_CHECK,
    CONF_GATE_LEASE_CHECKPOINT,
    CONF_GATE_LEASE_CHECKPOINT_PERSIST,
    CONF_GATE_PRIORITY_REQUEST,
    CONF_GATE_SET_MEMBER_LOCAL_ADDR,
    CONF_GATE_STOP_GRPC_SERVICE_ON_DEFRAG,
    CONF_GATE_TXN_MODE_WRITE_WITH_SHARED_BUFFER,
    CONF_GATE_COUNT
};

struct conf_gates {
    bool on[CONF_GATE_COUNT];
};

/* When log files are rotated, and which old ones are kept. */
struct conf_rotation {
    uint64_t bytes_max;
    uint32_t days_max;    /* delete rotated files older than this; 0 keeps all */
    uint32_t backups_max; /* number of rotated files to keep; 0 keeps all */
    bool local_time;      /* use local time instead of UTC in file names */
    bool compress;        /* compress rotated files with gzip */
};

/* The settings of the v2 proxy. A timeout of 0 means no limit. */
struct conf_proxy {
    enum conf_proxy_mode mode;
    uint64_t failure_wait_ms;
    uint64_t refresh_ms;
    uint64_t dial_ms;
    uint64_t write_ms;
    uint64_t read_ms;
};

/* A message that is logged once the log has been opened. */
struct conf_note {
    enum log_level level;
    char *text;
};

struct conf_notes {
    struct conf_note *v;
    size_t n;
    size_t dropped;
};

/* The server's configuration. conf_load fills it, and the caller frees it with conf_fini. A zeroed
 * struct is empty. After loading, no string field is NULL. */
struct conf {
    char *name;
    char *data_dir;    /* NAME.etcd by default; relative to the working directory */
    char *wal_dir;     /* if empty, the WAL is inside data_dir */
    char *config_file; /* empty if flags and variables were used instead */
    bool as_etcd;      /* the program was started under the name etcd */

    struct conf_urls listen_client_urls;
    struct conf_urls listen_peer_urls;
    struct conf_urls listen_metrics_urls; /* may be empty */
    struct conf_urls advertise_client_urls;
    struct conf_urls initial_advertise_peer_urls;
    /* the advertised peer URL is the default route's address, not a configured one; see
     * etcd/conf/advertise.h */
    bool peer_url_from_route;

    char *initial_cluster; /* NAME=URL,NAME=URL, as given or derived */
    char *initial_cluster_token;
    enum conf_cluster_state initial_cluster_state;
    struct conf_member *members; /* initial_cluster, parsed, sorted by name */
    size_t member_count;
    /* The reason why initial_cluster is invalid. The error matters only at the member's first
     * start. */
    struct err cluster_err;
    struct conf_discovery discovery; /* see etcd/conf/cluster.h */
    int64_t max_learners;
    struct conf_strings seeds;
    char *members_file;
    char *ssh_url; /* if empty, connect to other members directly */
    char *ssh_hostkey;
    char *ssh_id;
    char *ssh_command;
    bool ssh_try_names;
    bool strict_reconfig_check;
    bool force_new_cluster;
    bool switch_from_etcd; /* start on etcd's data directory; the default under the name etcd */
    bool hold_takeover;    /* postpone the takeover from etcd; see etcd/conf/hold.h */

    int64_t quota_backend_bytes; /* never 0; CONF_QUOTA_NONE means no limit */
    uint64_t max_request_bytes;  /* at most CONF_REQUEST_BYTES_MAX */
    uint64_t max_txn_ops;
    enum conf_compaction auto_compaction_mode;
    char *auto_compaction_retention; /* the flag's text */
    /* The parsed retention, in nanoseconds or revisions. 0 disables automatic compaction. */
    int64_t auto_compaction;
    uint64_t snapshot_count; /* log entries between two Raft snapshots; never 0 */
    uint32_t max_concurrent_streams;
    int64_t grpc_keepalive_min_time_ns; /* 0 or less selects gRPC's default, as in etcd */
    int64_t grpc_keepalive_interval_ns;
    int64_t grpc_keepalive_timeout_ns;
    uint64_t heartbeat_interval_ms; /* has no effect with a single voting member */
    uint64_t election_timeout_ms;   /* at least 5 heartbeat intervals, and at most 50 s */

    /* URLs that serve only HTTP. If there are any, the client URLs serve only gRPC. */
    struct conf_urls listen_client_http_urls;
    bool memory_mlock;
    bool socket_reuse_port;
    bool initial_corrupt_check;
    int64_t corrupt_check_ns; /* 0 or less disables the periodic check */
    /* interval between verifications of the database and WAL; 0 or less disables them */
    int64_t scrub_ns;
    bool compact_hash_check;
    int64_t compact_hash_check_ns;
    uint64_t snapshot_catchup_entries;
    bool catchup_entries_given;
    uint64_t snapshot_send_rate; /* bytes per second; 0 means no limit */
    bool initial_election_tick_advance;
    bool pre_vote;
    int64_t leader_priority;
    struct conf_gates gates;

    struct conf_proxy proxy;

    struct conf_tls client_tls; /* also used for the metrics URLs */
    struct conf_tls peer_tls;
    struct conf_strings cipher_suites; /* TLS 1.2 cipher suites, by their Go names */
    char *tls_min_version;             /* "TLS1.2", "TLS1.3" or "" */
    char *tls_max_version;
    uint64_t self_signed_years;
    enum conf_peer_identity peer_identity;
    char *pki; /* directory of the member's own certificate issuer, or "" */
    /* No client URLs were given, and --pki provides the certificate for the default client URLs. */
    bool default_client_urls;
    bool implied_cert_auth; /* client_tls.ask is implied by --pki, not set by its own flag */
    bool allow_loose_keys;
    bool initial_auth;
    char *audit_log; /* empty if there is no audit log */
    enum conf_cert_user client_cert_user;
    struct conf_strings trusted_proxies; /* user names of the trusted proxies */

    bool enable_grpc_gateway;
    bool gateway_cert_auth;
    bool enable_v3alpha;
    bool enable_v2;                     /* the flag's value; `v2` is the effective setting */
    unsigned v2;                        /* listeners that serve v2, as enum conf_v2 bits */
    struct conf_strings cors;           /* allowed origins; "*" allows all */
    struct conf_strings host_whitelist; /* allowed host names; "*" allows all */
    enum conf_metrics metrics;
    int64_t watch_progress_ns; /* at least 100 ms */
    char *auth_token;          /* the flag's text, which is parsed into `jwt` */
    struct conf_jwt jwt;
    uint64_t auth_token_ttl_s;
    uint64_t bcrypt_cost; /* 4 to 31 */
    enum conf_member_list auth_member_list;

    enum log_level log_level;
    enum conf_log_format log_format;
    enum conf_logger logger;
    /* "stderr", "stdout" or a file; "default" is stored as "stderr" */
    struct conf_strings log_outputs;
    int64_t warning_apply_ns;   /* 0 or less logs every apply as slow */
    int64_t warning_request_ns; /* 0 or less logs every request as slow */
    bool enable_log_rotation;
    char *log_rotation_json; /* the flag's text, which is parsed into log_rotation */
    struct conf_rotation log_rotation;
    bool debug; /* etcd 3.4's --debug, already applied to log_level */

    struct conf_notes notes; /* messages to log at startup, in order */
};

/* Read the configuration. argv holds only the flags, without the program name or subcommand, and
 * envp is the environment. If *action is not CONF_RUN, out is empty: print conf_version or
 * conf_help and exit with status 0.
 *
 * On failure, out and action are unchanged and err has a message. RC_MALFORMED means that the
 * command line cannot be parsed, so also print conf_usage. Any other error means that a value is
 * invalid or unsupported. conf_exit_status returns the exit status that etcd uses for each. */
MUST_USE enum rc conf_load(int argc, char *const *argv, char *const *envp, struct conf *out,
                           enum conf_action *action, struct err *err);
/* Like conf_load, for `moat proxy`. --proxy is set to "on" unless it is "readonly". */
MUST_USE enum rc conf_load_proxy(int argc, char *const *argv, char *const *envp, struct conf *out,
                                 enum conf_action *action, struct err *err);
/* Like conf_load, for a program started under the name etcd. A configuration file may then leave
 * data-dir empty. */
MUST_USE enum rc conf_load_etcd(int argc, char *const *argv, char *const *envp, struct conf *out,
                                enum conf_action *action, struct err *err);
void conf_fini(struct conf *conf);
/* Apply the defaults for a program started under the name etcd. If --enable-v2 is absent, the v2
 * API is then also served on listeners that require a client certificate from --trusted-ca-file.
 * The reason is that guides written for older etcd versions, which served v2 by default, omit the
 * flag. */
void conf_as_etcd(struct conf *conf);

/* Check that --initial-cluster contains this member's name, with the URLs of
 * --initial-advertise-peer-urls. Call this only if the member has no data yet, so that an outdated
 * flag does not prevent a restart (VerifyBootstrap in etcd's server/config). */
MUST_USE enum rc conf_check_bootstrap(const struct conf *conf, struct err *err);
/* Check the range of --leader-priority. */
MUST_USE enum rc conf_check_priority(int64_t priority, struct err *err);

int conf_exit_status(enum rc rc); /* Return 0 for RC_OK, 2 for RC_MALFORMED, and 1 otherwise. */

/* Append the output of --version: etcd's lines, then moat's. */
void conf_version(struct buf *out);
/* Append the short usage text that follows a command line error. */
void conf_usage(struct buf *out);
/* Append the output of --help: the usage and every supported flag. */
void conf_help(struct buf *out);
void conf_help_proxy(struct buf *out); /* Append the output of `moat proxy --help`. */
void conf_reference(struct buf *out);  /* Append a Markdown page that lists every flag. */

#endif
