/* conf - the configuration of `moat server`, from flags, ETCD_* variables or a YAML file, in one
 * struct.
 *
 * One table (etcd/conf/table.h) has every flag of etcd 3.4 to 3.7; --help, the reference page and
 * the man page are generated from it. The rules are etcd's (etcdmain/config.go, pkg/flags):
 * --config-file, or ETCD_CONFIG_FILE, replaces all other flags and variables; otherwise a variable
 * applies where the flag is not set, and setting both is an error. A flag that this version does
 * not support stops the start with a message, unless it asks for what happens anyway. */
#ifndef MOAT_ETCD_CONF_CONF_H
#define MOAT_ETCD_CONF_CONF_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/err.h"
#include "core/base/log.h"
#include "core/text/url.h"

#define CONF_ETCD_VERSION     "3.7.0"     /* the etcd that moat behaves as */
#define CONF_QUOTA_BYTES      (2LL << 30) /* the quota when 0 is given (etcd: 2 GiB) */
#define CONF_QUOTA_BYTES_WARN (8LL << 30) /* etcd warns above this */
#define CONF_QUOTA_NONE       (-1)        /* any negative quota: no limit */
/* So that a request with its envelope fits in one WAL segment. */
#define CONF_REQUEST_BYTES_MAX (32 << 20)
#define CONF_NOTES_MAX         64 /* further ones are only counted */

enum conf_action { CONF_RUN, CONF_VERSION, CONF_HELP };
enum conf_cluster_state { CONF_CLUSTER_NEW, CONF_CLUSTER_EXISTING };
enum conf_compaction { CONF_COMPACT_PERIODIC, CONF_COMPACT_REVISION };
enum conf_member_list { CONF_MEMBERS_FULL, CONF_MEMBERS_CLIENT_URLS, CONF_MEMBERS_NONE };
enum conf_cert_user { CONF_USER_CN, CONF_USER_URI, CONF_USER_EMAIL, CONF_USER_DNS };
/* What binds a peer's certificate to its member; auto: its hosts with --pki, else nothing. */
enum conf_peer_identity { CONF_PEER_AUTO, CONF_PEER_OFF, CONF_PEER_TOFU, CONF_PEER_SAN };
enum conf_log_format { CONF_LOG_JSON, CONF_LOG_CONSOLE };
enum conf_metrics { CONF_METRICS_BASIC, CONF_METRICS_EXTENSIVE };
enum conf_proxy_mode { CONF_PROXY_OFF, CONF_PROXY_READONLY, CONF_PROXY_ON };
enum conf_logger { CONF_LOGGER_ZAP, CONF_LOGGER_CAPNSLOG };

/* Listeners that serve the v2 API: on loopback or a Unix socket; others with TLS, and without. */
enum conf_v2 { CONF_V2_LOCAL = 1, CONF_V2_TLS = 2, CONF_V2_PLAIN = 4 };

struct conf_strings {
    char **v;
    size_t n;
};

/* One name of --initial-cluster with its peer URLs, sorted: what member IDs are computed from. */
struct conf_member {
    char *name;
    struct conf_urls peer_urls;
};

enum conf_fallback { CONF_FALLBACK_EXIT, CONF_FALLBACK_PROXY };

/* How the first members find each other without --initial-cluster: by url, by token and endpoints,
 * or by domain. "": not given. Durations of 0 or less: no limit. */
struct conf_discovery {
    char *url;
    char *proxy;
    char *token;
    struct conf_strings endpoints;
    char *domain;
    char *service;
    bool require_domain; /* in peers' certificates, even with a CA file */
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

/* The options of --auth-token=jwt,…; sign_method NULL: tokens are simple ones. */
struct conf_jwt {
    char *sign_method; /* "RS256" … */
    char *public_key;  /* files; NULL: not given */
    char *private_key;
    uint64_t ttl_s;
};

/* TLS on URLs of one kind. Names of files; "": not given. */
struct conf_tls {
    char *cert; /* shown to who connects */
    char *key;
    char *client_cert; /* shown when we connect to others; NULL or "": the same */
    char *client_key;
    char *ca; /* whose certificates are taken; if given, everybody must show one */
    char *crl;
    bool any_address;          /* a peer's need not be its certificate's */
    bool automatic;            /* without cert and key a pair is made */
    bool ask;                  /* for a certificate: the system's CAs count if ca is not given */
    struct conf_strings names; /* if any, one of them is the certificate's common name … */
    struct conf_strings hostnames; /* … or it is valid for one of these */
};

/* etcd's feature gates (etcd/conf/gates.h), by name. */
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
    uint32_t days_max;    /* older ones are deleted; 0: none is */
    uint32_t backups_max; /* more are deleted; 0: none is */
    bool local_time;      /* in their names; else UTC */
    bool compress;        /* with gzip */
};

/* The v2 proxy. A timeout of 0 is none. */
struct conf_proxy {
    enum conf_proxy_mode mode;
    uint64_t failure_wait_ms;
    uint64_t refresh_ms;
    uint64_t dial_ms;
    uint64_t write_ms;
    uint64_t read_ms;
};

/* A message to log once there is a log. */
struct conf_note {
    enum log_level level;
    char *text;
};

struct conf_notes {
    struct conf_note *v;
    size_t n;
    size_t dropped;
};

/* Owned by the caller from conf_load to conf_fini. {0} is empty. Every string is set. */
struct conf {
    char *name;
    char *data_dir;    /* NAME.etcd by default; relative to the working directory */
    char *wal_dir;     /* "": inside data_dir */
    char *config_file; /* "": from flags and variables */
    bool as_etcd;      /* the program runs under the name etcd */

    struct conf_urls listen_client_urls;
    struct conf_urls listen_peer_urls;
    struct conf_urls listen_metrics_urls; /* may be empty */
    struct conf_urls advertise_client_urls;
    struct conf_urls initial_advertise_peer_urls;

    char *initial_cluster; /* as given or derived: NAME=URL,NAME=URL */
    char *initial_cluster_token;
    enum conf_cluster_state initial_cluster_state;
    struct conf_member *members; /* initial_cluster, parsed, sorted by name */
    size_t member_count;
    struct err cluster_err; /* why initial_cluster is invalid; only matters at a first start */
    struct conf_discovery discovery; /* etcd/conf/cluster.h */
    int64_t max_learners;
    struct conf_strings seeds;
    char *ssh_url; /* "": other members are dialled directly */
    char *ssh_hostkey;
    char *ssh_id;
    char *ssh_command;
    bool ssh_try_names;
    bool strict_reconfig_check;
    bool force_new_cluster;

    int64_t quota_backend_bytes; /* never 0; CONF_QUOTA_NONE: no limit */
    uint64_t max_request_bytes;  /* of a client's request; <= CONF_REQUEST_BYTES_MAX */
    uint64_t max_txn_ops;
    enum conf_compaction auto_compaction_mode;
    char *auto_compaction_retention; /* as given */
    int64_t auto_compaction;         /* parsed: ns, or revisions; 0: no automatic compaction */
    uint64_t snapshot_count;         /* entries between two raft snapshots; never 0 */
    uint32_t max_concurrent_streams;
    int64_t grpc_keepalive_min_time_ns; /* 0 or less, as in etcd: gRPC's own default */
    int64_t grpc_keepalive_interval_ns;
    int64_t grpc_keepalive_timeout_ns;
    uint64_t heartbeat_interval_ms; /* no effect with one voter */
    uint64_t election_timeout_ms;   /* 5 heartbeats or more, at most 50 s */

    struct conf_urls listen_client_http_urls; /* HTTP only; the client URLs then serve gRPC only */
    bool memory_mlock;
    bool socket_reuse_port;
    bool initial_corrupt_check;
    int64_t corrupt_check_ns; /* 0 or less: never */
    bool compact_hash_check;
    int64_t compact_hash_check_ns;
    uint64_t snapshot_catchup_entries;
    uint64_t snapshot_send_rate; /* bytes a second; 0: any */
    bool initial_election_tick_advance;
    bool pre_vote;
    struct conf_gates gates;

    struct conf_proxy proxy;

    struct conf_tls client_tls; /* also of metrics */
    struct conf_tls peer_tls;
    struct conf_strings cipher_suites; /* of TLS 1.2, in Go's names */
    char *tls_min_version;             /* "TLS1.2", "TLS1.3" or "" */
    char *tls_max_version;
    uint64_t self_signed_years;
    enum conf_peer_identity peer_identity;
    char *pki;                /* a directory with an issuer of the member's own; "": none */
    bool default_client_urls; /* none was given, and --pki supplies their certificate */
    bool implied_cert_auth;   /* client_tls.ask comes from --pki, not from its own flag */
    bool allow_loose_keys;
    enum conf_cert_user client_cert_user;
    struct conf_strings trusted_proxies; /* users */

    bool enable_grpc_gateway;
    bool enable_v3alpha;
    bool enable_v2;                     /* as given; with its default: */
    unsigned v2;                        /* a set of enum conf_v2 */
    struct conf_strings cors;           /* origins; "*": all */
    struct conf_strings host_whitelist; /* names; "*": all */
    enum conf_metrics metrics;
    int64_t watch_progress_ns; /* at least 100 ms */
    char *auth_token;          /* as given; taken apart: */
    struct conf_jwt jwt;
    uint64_t auth_token_ttl_s;
    uint64_t bcrypt_cost; /* 4 to 31 */
    enum conf_member_list auth_member_list;

    enum log_level log_level;
    enum conf_log_format log_format;
    enum conf_logger logger;
    struct conf_strings log_outputs; /* "stderr", "stdout" or a file; "default" became "stderr" */
    int64_t warning_apply_ns;        /* 0 or less: every one */
    int64_t warning_request_ns;      /* the same */
    bool enable_log_rotation;
    char *log_rotation_json; /* as given; taken apart: */
    struct conf_rotation log_rotation;
    bool debug; /* 3.4's --debug; already in log_level */

    struct conf_notes notes; /* in the order in which they arose */
};

/* Read the configuration. argv has the flags alone: no program name, no subcommand. envp is
 * environ. When action is not CONF_RUN, out is empty: print conf_version or conf_help and leave
 * with 0. On failure out and action are untouched, err has the sentence, and the rc is
 *   RC_MALFORMED  the command line cannot be read: print conf_usage too
 *   other         a value is wrong, or asks for what this version cannot do.
 * conf_exit_status gives the process status that etcd uses for each. */
MUST_USE enum rc conf_load(int argc, char *const *argv, char *const *envp, struct conf *out,
                           enum conf_action *action, struct err *err);
/* The same for `moat proxy`: --proxy is on, unless it is readonly. */
MUST_USE enum rc conf_load_proxy(int argc, char *const *argv, char *const *envp, struct conf *out,
                                 enum conf_action *action, struct err *err);
/* The same under the name etcd: a configuration file may leave data-dir empty. */
MUST_USE enum rc conf_load_etcd(int argc, char *const *argv, char *const *envp, struct conf *out,
                                enum conf_action *action, struct err *err);
void conf_fini(struct conf *conf);
/* The program runs under the name etcd. Guides from the time when etcd served v2 unasked say
 * nothing of --enable-v2: so without it v2 is also served wherever a client must show a certificate
 * of
 * --trusted-ca-file. */
void conf_as_etcd(struct conf *conf);

/* Check what etcd checks only for a new member, so that an outdated flag does not prevent a restart
 * (etcd server/config VerifyBootstrap): --initial-cluster has the member's own name, with the URLs
 * of --initial-advertise-peer-urls. Call it when there are no data yet. */
MUST_USE enum rc conf_check_bootstrap(const struct conf *conf, struct err *err);

int conf_exit_status(enum rc rc); /* 0, 2 for RC_MALFORMED, else 1 */

void conf_version(struct buf *out);    /* --version: etcd's lines, then ours */
void conf_usage(struct buf *out);      /* the short text, for stderr after a wrong command line */
void conf_help(struct buf *out);       /* --help: the usage and every flag that works */
void conf_help_proxy(struct buf *out); /* the same of `moat proxy` */
void conf_reference(struct buf *out);  /* every flag, as a Markdown page */
void conf_manual(struct buf *out);     /* the OPTIONS section of the man page, as scdoc */

#endif
