/* api - etcd's v3 services (KV, Watch, Lease, Cluster, Auth, Maintenance, Lock, Election) on top of
 * one cluster member.
 *
 * A write is decoded, validated (db/state/check.h) and proposed with member_propose, which reports
 * the outcome. A linearizable read first waits for member_read; a serializable read does not. Both
 * are then answered from the key-value store. */
#ifndef MOAT_SERVER_V3_API_H
#define MOAT_SERVER_V3_API_H

#include "core/diag/rule.h"
#include "db/member/member.h"
#include "etcd/rpc/rpc.h"

/* Range responses up to this size are built in one piece; larger ones are encoded as the client
 * reads them. */
#define API_WHOLE_BYTES_MAX (32u << 10)
/* Maximum number of large range responses that are being sent at the same time. */
#define API_LAZY_RANGES_MAX 16384u
/* Target size of one RangeStream message. A message may exceed it by one key-value pair. */
#define API_RANGE_PART_BYTES (128u << 10)
#define API_HASHES_MAX       16u /* Maximum number of HashKV requests in progress. */
/* Maximum number of Snapshot and Hash requests in progress. Each request holds a consistent image
 * ("view") of the whole database. */
#define API_VIEWS_MAX 4u
/* Time that a client has to read the next 256 KiB of a snapshot. */
#define API_VIEW_STALL_MS 180000u
/* A snapshot download may delay a compaction's deletion of old revisions by this long, plus the
 * time allowed by API_VIEW_BYTES_PER_MS. */
#define API_VIEW_HOLD_MS 30000u
/* A snapshot download may delay a compaction by an additional (snapshot size / this value)
 * milliseconds. */
#define API_VIEW_BYTES_PER_MS 1024u
/* While a snapshot download delays a compaction, the database may grow by at most this many
 * bytes. */
#define API_VIEW_GROWTH_MAX (512ull << 20)
/* While a snapshot download delays a compaction, at least this many bytes of the quota must stay
 * free. */
#define API_VIEW_QUOTA_LEFT (64u << 20)

#define API_PASSWORDS_MAX 256u /* Maximum number of logins and password changes in progress. */
/* Number of passwords that are hashed at the same time. Further passwords wait in a user_queue. */
#define API_PASSWORDS_CONCURRENT 2u
/* Memory limit for users and roles, in bytes. Once it is reached, no user, role or grant can be
 * added. */
#define API_AUTH_BYTES_MAX (256u << 20)
/* Streams that require a leader are ended after this many election timeouts without a leader. */
#define API_LEADERLESS_MAX 3u
/* Default minimum TTL of a lease, in seconds. As in etcd: 1.5 election timeouts of 1 s, rounded
 * up. */
#define API_LEASE_TTL_MIN 2
/* Maximum number of leases; further grants are rejected. A lease uses about 200 bytes of memory. */
#define API_LEASES_MAX    1000000u
#define API_DIAGNOSES_MAX 64u /* Maximum number of Diagnose requests in progress. */

struct api;
struct jwt;
struct v2_request;

/* What MemberList returns to an unauthenticated caller while authentication is enabled. */
enum api_member_list {
    API_MEMBERS_FULL,
    /* Only IDs and client URLs, which a client needs to log in on another member. */
    API_MEMBERS_CLIENT_URLS,
    API_MEMBERS_NONE
};

/* This member's identity at startup. The strings must stay valid for the lifetime of the api. */
struct api_member {
    uint64_t id;
    const char *name;
    const char *const *peer_urls;
    size_t peer_url_count;
    const char *const *client_urls;
    size_t client_url_count;
};

/* Supplies the parts of a Diagnose response that come from outside the member. */
struct api_examiner {
    /* Start to examine the server's settings, unless that is under way. Call api_examined with the
     * result, but not from this function. */
    void (*begin)(struct api_examiner *e);
    /* Fill in the settings and the peers. The response is encoded as soon as this returns. */
    void (*describe)(struct api_examiner *e, struct arena *arena, struct pb_diagnose_response *out);
    /* List the client connections with certificates from the CA that has this key identifier. */
    void (*list_clients)(struct api_examiner *e, struct slice ca_key_id, struct arena *arena,
                         struct pb_client_links *out);
};

struct api_options {
    struct env *env;
    struct member *member;
    uint64_t cluster_id;
    struct storage *storage; /* used to report database sizes and to read snapshots */
    struct api_member self;
    size_t request_bytes_max; /* --max-request-bytes: the maximum size of a proposed log entry */
    unsigned txn_ops_max;
    int64_t quota_bytes; /* the database quota that the Status call reports */
    /* Minimum lease TTL in seconds; shorter TTLs are raised to it. 0 means API_LEASE_TTL_MIN. */
    int64_t lease_ttl_min;
    const char *etcd_version; /* the version reported to clients, such as "3.7.0" */
    /* Interval between progress notifications on idle watches. Must be greater than 0. */
    uint64_t watch_progress_ns;
    uint64_t apply_warn_ns; /* A warning is logged if applying an entry takes longer than this. */
    /* A warning is logged if a request takes longer than this, from its first byte to its
     * response. */
    uint64_t request_warn_ns;
    struct http_budget *budget;
    struct api_examiner *examiner; /* may be NULL */
    /* Path prefix of the temporary files that hold responses for slow readers. If NULL, such
     * responses are kept in memory only. */
    const char *spool_path;
    /* The file that keeps the reports of backup writers. If NULL, a restart loses them. */
    const char *backups_path;
    bool json;                      /* serve the JSON gateway */
    bool v3alpha;                   /* also serve the JSON gateway below /v3alpha/ */
    struct rpc_access access;       /* allowed origins, hosts and proxies of the client listeners */
    const struct rpc_route *routes; /* plain HTTP routes of the client listeners */
    size_t route_count;
    void *route_arg;       /* first argument of the routes' callbacks */
    bool method_seconds;   /* record the duration of each method (--metrics=extensive) */
    const struct jwt *jwt; /* JWT keys; NULL selects simple tokens (state_options.token_ttl_ns). */
    unsigned bcrypt_cost;
    enum api_member_list member_list;
    uint64_t max_learners; /* maximum number of learners in the cluster */
    uint32_t election_ms;  /* election timeout; 0 means CONSENSUS_ELECTION_MS */
    bool peers_tls_only;   /* Reject a member addition or update that has peer URLs without TLS. */
    bool strict_reconfig;  /* reject membership changes that would lose the quorum */
    const bool *has_route; /* the peers are dialed through their sshd; may be NULL */
    bool has_invitations;  /* restrict the users of invitation tokens (server/v3/invitee.h) */
    const char *members_file;          /* if set, clients cannot change the membership */
    void (*random)(void *p, size_t n); /* cryptographically secure random bytes */
};

/* Callbacks for an API that is built on top of this one; the v2 API uses them. All must be set. */
struct api_hooks {
    /* Called after a log entry was applied, and before the next one, because permissions may have
     * changed. */
    void (*applied)(struct api_hooks *h);
    void (*leader_changed)(struct api_hooks *h);
    /* The server is about to stop: end the requests that would otherwise wait indefinitely. */
    void (*stopping)(struct api_hooks *h);
    /* If a v2 write must be applied before AuthEnable, store it in *write and return true. */
    bool (*before_auth_enable)(struct api_hooks *h, struct v2_request *write);
};

struct api *api_new(const struct api_options *opt);
/* Register the hooks, at most once. They must stay valid until api_free has returned. */
void api_set_hooks(struct api *a, struct api_hooks *hooks);
/* Prepare for shutdown: end all streams, and the calls that wait for other clients, with the error
 * "server stopped". */
void api_end_streams(struct api *a);
/* Fail the calls that are still waiting with etcd's error "server stopped", then free the api. Call
 * it after member_stop. */
void api_free(struct api *a);

/* Return a message that names the voting members missing for a quorum and says what to do. Returns
 * NULL if this member is the only voting member. The text is valid until the next call. */
const char *api_explain_voters(struct api *a);
bool api_is_learner(const struct api *a); /* true if this member is a learner */

struct http_handler *api_handler(struct api *a, enum rpc_protocols protocols);
/* Call once per iteration of the event loop, before responses are sent. */
void api_turn(struct api *a);

/* Answer the Diagnose calls that wait for api_examiner.begin. */
void api_examined(struct api *a, const struct rule_report *report);

size_t api_open_calls(const struct api *a);

#endif
