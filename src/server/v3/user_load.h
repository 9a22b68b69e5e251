/* user_load - the load that each user puts on this member: rates, watches and connections.
 *
 * Load is counted while authentication is enabled, whether or not limits are set. A connection
 * counts for a user from the user's first request on it until the connection closes. A connection
 * from a proxy can count for several users. server/v3/throttle.h enforces the limits. */
#ifndef MOAT_SERVER_V3_USER_LOAD_H
#define MOAT_SERVER_V3_USER_LOAD_H

#include "core/base/map.h"
#include "core/base/secret.h"
#include "core/base/token_bucket.h"
#include "core/env/log_limit.h"
#include "db/state/limits.h"
#include "net/http/http.h"
#include "server/v3/request_cost.h"

/* Recent rates are measured over one to two periods of this length. */
#define USER_LOAD_PERIOD_MS 5000u
#define USER_LOAD_TEXT_MAX  400u /* buffer size for an explanation */
/* The limit name that logs and metrics use for a user's memory share. This limit is not
 * configurable. */
#define USER_LOAD_MEMORY "memory"

/* What happened to a request beyond a limit. A delayed request may also be refused later. */
enum limit_outcome { OUTCOME_DELAYED, OUTCOME_REFUSED, OUTCOME_REPORTED, OUTCOME_COUNT };

/* The queues ("lanes") in which a user's requests wait, in the order in which a request passes
 * them. A request passes either LANE_WRITE or LANE_READ, never both. */
enum user_lane { LANE_CONNECTION, LANE_RETRY, LANE_WRITE, LANE_READ, LANE_COUNT };

struct user_load {
    struct map_node node;
    struct user_loads *all;
    struct slice name;
    uint64_t origin; /* identifies the user in fair queues */
    /* The struct may be freed only when the following four counters are 0. */
    uint64_t calls;
    uint64_t watches;
    uint64_t connections;
    uint64_t held; /* bytes of memory (server/v3/user_share.h) */

    uint64_t generation; /* the value of limits_generation for which `limits` is current */
    struct user_limits limits;
    bool root;
    bool rated;                              /* at least one rate is limited */
    struct token_bucket buckets[RATE_COUNT]; /* valid for the rates that are limited */
    struct token_bucket visits; /* refills at the read rate; charged for visited keys */
    /* refills at the read rate; charged for the history that watches read */
    struct token_bucket replays;

    uint64_t total[RATE_COUNT]; /* amounts since the member started */
    uint64_t invitee_bytes;     /* what a token's user has written (server/v3/invitee.h) */
    uint64_t rewrites_paid;     /* request_cost.rewritten of the puts that were not applied yet */
    struct {
        uint64_t begun_ns;
        uint64_t at_begin[RATE_COUNT]; /* `total` when the current period began */
        uint64_t previous[RATE_COUNT]; /* the amounts of the previous period */
        bool has_previous;
    } period;
    uint64_t outcomes[OUTCOME_COUNT];
    struct user_refusal { /* the most recent request that a limit refused */
        bool happened;
        enum pb_limit_kind kind;
        uint64_t limit;
        uint64_t stored; /* user_load_stored at that time */
        uint64_t at_ns;
    } refusal;

    struct user_queues { /* private to throttle.c, except for `waiting` */
        struct list lanes[LANE_COUNT];
        enum pb_limit_kind cause[LANE_COUNT]; /* the limit that last blocked each lane */
        struct timer wake;
        size_t waiting; /* number of requests in all lanes */
        size_t bytes;
        struct log_window refusals;
        uint64_t slow_until_ns[ADDS_COUNT];
        uint64_t next_retry_ns;
        uint64_t next_expiry_ns;
        uint64_t paused_until_ns;
    } queues;
};

struct user_conn {
    struct http_conn_user base;
    struct list link;
    struct http_conn *conn;
    struct user_load **users; /* the users for which the connection counts */
    size_t users_n;
    bool renews; /* a lease has been granted or renewed on this connection */
    /* The connection's most recent caller, cached to avoid a lookup per request. It is one of
     * `users`. */
    struct user_load *last;
    struct secret last_token; /* p is NULL if the caller sent no token */
    uint64_t last_generation;
};

struct user_loads {
    struct env *env;
    struct state *state;
    uint64_t generation; /* limits_generation, as of the last applied entry */
    struct map by_name;
    size_t sweep_at; /* at this map size, remove the idle entries of users that do not exist */
    struct list conns;
    uint64_t outcomes[LIMIT_KINDS + 1][OUTCOME_COUNT]; /* the last row is for USER_LOAD_MEMORY */
    struct log_limit memory_log;
};

static inline bool limit_is_rate(enum pb_limit_kind kind)
{
    return kind >= PB_LIMIT_KIND_WRITES && kind <= PB_LIMIT_KIND_READS;
}

void user_loads_init(struct user_loads *all, struct env *env, struct state *state);
void user_loads_fini(struct user_loads *all); /* all calls must have ended */

/* Return the load of a user, or NULL if none was counted. */
struct user_load *user_load_find(const struct user_loads *all, struct slice name);
/* Return the load of a user, and create it if necessary. This may free the idle entries of users
 * that do not exist. */
struct user_load *user_load_of(struct user_loads *all, struct slice name);
/* Iterate in unspecified order. Pass NULL to get the first; returns NULL at the end. */
struct user_load *user_load_after(const struct user_loads *all, const struct user_load *u);

/* Bring u->limits up to date. The bucket of a rate that has changed is full afterwards. */
void user_load_refresh(struct user_load *u);
/* Callback for struct stored_sizes; arg is a struct user_load. Returns 0 for a key that the user
 * may not write, because the user's usage figures would otherwise reveal that key. */
uint64_t user_load_stored_size(void *arg, struct slice key);
void user_load_count(struct user_load *u, const struct request_cost *cost, uint64_t now_ns);
/* Charge the user for stored values that an applied request wrote again, minus what the request has
 * already paid. A concurrent write may have enlarged the values after the request arrived. */
void user_load_count_rewritten(struct user_load *u, uint64_t bytes);
void user_load_count_outcome(struct user_load *u, enum pb_limit_kind kind, enum limit_outcome o);
/* Return the user's usage of bytes, keys or leases, or 0 for another kind. */
uint64_t user_load_stored(const struct user_load *u, enum pb_limit_kind kind);
void user_load_note_refusal(struct user_load *u, const struct limit_excess *e);
/* Store the recent amounts in `out`. Returns the length of the measuring interval in milliseconds,
 * at least 1000. */
uint64_t user_load_recent(struct user_load *u, uint64_t now_ns, uint64_t out[RATE_COUNT]);

/* Report a request beyond one of the user's limits (limits_report). */
void user_load_report(struct user_load *u, enum pb_limit_kind kind);
void user_load_report_memory(struct user_load *u, uint64_t max);
/* Write the explanation of a refusal, for the client. */
void user_load_explain(const struct user_load *u, enum pb_limit_kind kind,
                       char out[USER_LOAD_TEXT_MAX]);

/* Return the state of a connection, and create it if necessary. */
struct user_conn *user_conn_of(struct user_loads *all, struct http_conn *conn);
bool user_conn_counts(const struct user_conn *c, const struct user_load *u);
/* Count the connection for a user. When it closes, the user's waiting requests are woken. */
void user_conn_add(struct user_conn *c, struct user_load *u);

#endif
