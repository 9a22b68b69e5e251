/* api - etcd's services and the plain HTTP routes, on top of a member.
 *
 * A write is decoded, checked (db/state/check.h) and proposed (member_propose), which reports the
 * outcome. A read waits for member_read, unless it is serializable, and is then answered from the
 * key space. */
#ifndef MOAT_SERVER_V3_API_H
#define MOAT_SERVER_V3_API_H

#include "db/member/member.h"
#include "etcd/rpc/rpc.h"

#define API_WHOLE_BYTES_MAX  (32u << 10)  /* range answers up to this size are built in one piece */
#define API_LAZY_RANGES_MAX  16384u       /* answers being streamed at once */
#define API_RANGE_PART_BYTES (128u << 10) /* of a RangeStream's message, and one pair more */
#define API_HASHES_MAX       16u          /* HashKV requests in progress */
#define API_VIEWS_MAX        4u           /* Snapshot and Hash requests in progress */
#define API_VIEW_STALL_MS    180000u      /* a client has this long to take 256 KiB of a snapshot */
/* A snapshot holds up a compaction's sweep for at most this long, and a millisecond for each … */
#define API_VIEW_HOLD_MS      30000u
#define API_VIEW_BYTES_PER_MS 1024u /* … of its bytes; meanwhile the data may grow by … */
#define API_VIEW_GROWTH_MAX   (512ull << 20) /* … this much, … */
#define API_VIEW_QUOTA_LEFT   (64u << 20)    /* … and to this distance from the quota */

#define API_PASSWORDS_MAX 256u /* logins and new passwords at once, … */
/* … of which this many are hashed at a time; the others wait in a user_queue */
#define API_PASSWORDS_NOW 2u
/* Bytes of memory for users and roles; beyond it none can be added. */
#define API_AUTH_BYTES_MAX (256u << 20)
/* Streams that need a leader end after this many election timeouts without one. */
#define API_LEADERLESS_MAX 3u
#define API_LEASE_TTL_MIN  2 /* seconds: etcd's, one and a half election timeouts of 1 s */
/* Beyond it no lease is granted; each costs about 200 bytes of memory. */
#define API_LEASES_MAX 1000000u

struct api;
struct jwt;
struct v2_request;

/* What MemberList tells a caller without a login while authentication is on. */
enum api_member_list {
    API_MEMBERS_FULL,
    API_MEMBERS_CLIENT_URLS, /* IDs and client URLs: what a client needs to log in elsewhere */
    API_MEMBERS_NONE
};

/* This member as it was started. Strings borrow for the life of the api. */
struct api_member {
    uint64_t id;
    const char *name;
    const char *const *peer_urls;
    size_t peer_url_count;
    const char *const *client_urls;
    size_t client_url_count;
};

struct api_options {
    struct env *env;
    struct member *member;
    uint64_t cluster_id;
    struct storage *storage; /* for sizes and snapshots */
    struct api_member self;
    size_t request_bytes_max; /* --max-request-bytes: limits the entry to be proposed */
    unsigned txn_ops_max;
    int64_t quota_bytes;      /* as Status shows it */
    int64_t lease_ttl_min;    /* seconds: shorter ones are extended to it; 0: API_LEASE_TTL_MIN */
    const char *etcd_version; /* "3.7.0": what clients are told */
    /* Interval of progress notifications on quiet watches; more than 0. */
    uint64_t watch_progress_ns;
    uint64_t apply_warn_ns;   /* applying an entry that takes longer is logged */
    uint64_t request_warn_ns; /* the same for a request, from its first byte to its answer */
    struct http_budget *budget;
    /* Prefix of files that hold answers for slow readers; NULL: memory only */
    const char *spool_path;
    bool json;                      /* serve the gateway, … */
    bool v3alpha;                   /* … also below /v3alpha/ */
    struct rpc_access access;       /* on the client port */
    const struct rpc_route *routes; /* plain HTTP routes of the client listeners */
    size_t route_count;
    void *route_arg;       /* first argument of the routes' callbacks */
    bool method_seconds;   /* --metrics=extensive */
    const struct jwt *jwt; /* NULL: tokens are simple ones (state_options.token_ttl_ns) */
    unsigned bcrypt_cost;
    enum api_member_list member_list;
    uint64_t max_learners;             /* the most learners that can be added */
    uint32_t election_ms;              /* 0: CONSENSUS_ELECTION_MS */
    bool peers_tls_only;               /* refuse to add or move a member to peer URLs without TLS */
    bool strict_reconfig;              /* refuse member changes that would lose the majority */
    void (*random)(void *p, size_t n); /* fit for secrets */
};

/* Callbacks for an API that is built on top of this one; the v2 API uses them. All must be set. */
struct api_hooks {
    /* A log entry was applied, so permissions may have changed. Runs before the next entry. */
    void (*applied)(struct api_hooks *h);
    void (*leader_changed)(struct api_hooks *h);
    /* The server is about to stop: end the requests that would otherwise wait indefinitely. */
    void (*stopping)(struct api_hooks *h);
    /* Return true and fill *write if that v2 write must be applied before AuthEnable is proposed.
     */
    bool (*before_auth_enable)(struct api_hooks *h, struct v2_request *write);
};

struct api *api_new(const struct api_options *opt);
/* Register the hooks, at most once. They must stay valid until api_free has returned. */
void api_set_hooks(struct api *a, struct api_hooks *hooks);
/* The server is about to stop: end streams, and calls that wait for others, with "server
 * stopped". */
void api_end_streams(struct api *a);
/* Refuse the calls that still wait (etcd's "server stopped"), then free. Call it after
 * member_stop. */
void api_free(struct api *a);

/* Which voters are missing for a majority, and what to do about it; NULL where this member votes
 * alone. Valid until the next call. */
const char *api_explain_voters(struct api *a);
bool api_is_learner(const struct api *a); /* this member */

struct http_handler *api_handler(struct api *a, enum rpc_protocols protocols);
/* Call once per turn of the loop, before answers are sent. */
void api_turn(struct api *a);

size_t api_open_calls(const struct api *a);

#endif
