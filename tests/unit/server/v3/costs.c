/* What every RPC can cost, and where that is charged.
 *
 * - A request counts as a read or a write (request_cost.c), and waits for that rate (throttle.c).
 * - A scan counts as further reads (user_share.c), and so does a large response (throttle.c).
 * - A call and its unread responses count towards the user's share of memory (user_share.c).
 * - EXEMPT calls count towards no rate, and pass when the share is used up.
 * - With `tenants`, memory outside the shares is bounded by evicting connections (net/http/conn.c).
 * - ADMIN calls are denied to an ordinary user, who pays for the attempt. */
#include "tenant.h"

#define KEYS 2000u

enum counts_as { READ, WRITE, EXEMPT };
enum open_to { USER, ADMIN };

static const struct pb_range_request range = {PUBLIC, .min_mod_revision = INT64_MAX};
static struct pb_compare compare = {PUBLIC};
static const struct pb_txn_request txn = {.compare = &compare, .compare_n = 1};
static const struct pb_lease_leases_request leases;
static const struct pb_lease_time_to_live_request time_to_live = {.id = 1, .keys = true};
static const struct pb_usage_request usage = {.prefix = SLICE_INIT("public/e/")};
static const struct pb_campaign_request campaign = {.name = SLICE_INIT("public/e"), .lease = 1};
static const struct pb_leader_request leader = {.name = SLICE_INIT("public/e")};
static const struct pb_lock_request lock = {.name = SLICE_INIT("public/e"), .lease = 1};

static const struct {
    enum counts_as counts_as;
    enum open_to open_to;
    const char *cost;
    const void *scan; /* a request that visits KEYS keys or leases, if the method can scan */
} costs[METHOD_COUNT] = {
    [METHOD_AUTH_DISABLE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_AUTH_ENABLE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_ROLE_ADD] = {WRITE, ADMIN, "a log entry"},
    [METHOD_ROLE_DELETE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_ROLE_GRANT_PERMISSION] = {WRITE, ADMIN, "a log entry"},
    [METHOD_ROLE_REVOKE_PERMISSION] = {WRITE, ADMIN, "a log entry"},
    [METHOD_USER_DELETE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_USER_GRANT_ROLE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_USER_REVOKE_ROLE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_USER_ADD] = {WRITE, ADMIN, "bcrypt (API_PASSWORDS_MAX)"},
    [METHOD_USER_CHANGE_PASSWORD] = {WRITE, ADMIN, "bcrypt (API_PASSWORDS_MAX)"},
    [METHOD_AUTH_STATUS] = {READ, USER, "constant"},
    [METHOD_AUTHENTICATE] = {EXEMPT, USER, "bcrypt, in turns (API_PASSWORDS_MAX); a log entry"},
    [METHOD_ROLE_GET] = {READ, ADMIN, "one record; a user may also get its own"},
    [METHOD_USER_GET] = {READ, ADMIN, "one record; a user may also get its own"},
    [METHOD_ROLE_LIST] = {READ, ADMIN, "all names"},
    [METHOD_USER_LIST] = {READ, ADMIN, "all names"},
    [METHOD_MEMBER_ADD] = {WRITE, ADMIN, "a log entry"},
    [METHOD_MEMBER_PROMOTE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_MEMBER_REMOVE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_MEMBER_UPDATE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_MEMBER_LIST] = {READ, USER, "all members"},
    [METHOD_COMPACT] = {WRITE, ADMIN, "a sweep, in time slices"},
    [METHOD_DELETE_RANGE] = {WRITE, USER, "keys that puts have paid for; prev_kv is reserved"},
    [METHOD_PUT] = {WRITE, USER, "storage (`bytes`, `keys`); prev_kv is reserved"},
    [METHOD_RANGE] = {READ, USER, "a scan; a cursor in the share", &range},
    [METHOD_RANGE_STREAM] = {READ, USER, "a scan; a cursor in the share", &range},
    [METHOD_TXN] = {READ, USER, "its operations and scans; the response is reserved", &txn},
    [METHOD_LEASE_GRANT] = {WRITE, USER, "a lease (`leases`)"},
    [METHOD_LEASE_KEEP_ALIVE] = {EXEMPT, USER, "one renewal at a time on each stream"},
    [METHOD_LEASE_LEASES] = {READ, USER, "a scan of all leases", &leases},
    [METHOD_LEASE_REVOKE] = {WRITE, USER, "keys that puts have paid for"},
    [METHOD_LEASE_TIME_TO_LIVE] = {READ, USER, "a scan of the lease's keys", &time_to_live},
    [METHOD_ALARM] = {READ, USER, "constant; only root changes alarms"},
    [METHOD_DEFRAGMENT] = {WRITE, ADMIN, "disk I/O"},
    [METHOD_DOWNGRADE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_HASH] = {READ, ADMIN, "the whole database (API_VIEWS_MAX)"},
    [METHOD_SNAPSHOT] = {READ, ADMIN, "the whole database (API_VIEWS_MAX)"},
    [METHOD_HASH_KV] = {READ, ADMIN, "all revisions (API_HASHES_MAX)"},
    [METHOD_MOVE_LEADER] = {WRITE, ADMIN, "an election"},
    [METHOD_STATUS] = {READ, USER, "constant"},
    [METHOD_WATCH] = {READ, USER, "`watches`; past events count as reads, new ones are free"},
    [METHOD_HEALTH_CHECK] = {EXEMPT, USER, "constant"},
    [METHOD_HEALTH_LIST] = {EXEMPT, USER, "constant"},
    [METHOD_HEALTH_WATCH] = {EXEMPT, USER, "constant"},
    [METHOD_BACKUP_FORGET] = {READ, ADMIN, "the backup reports"},
    [METHOD_BACKUP_LIST] = {READ, ADMIN, "the backup reports"},
    [METHOD_BACKUP_REPORT] = {READ, ADMIN, "the backup reports"},
    [METHOD_BACKUP_META] = {READ, ADMIN, "all users and leases (API_VIEWS_MAX)"},
    [METHOD_DIAGNOSE] = {READ, ADMIN, "file checks (API_DIAGNOSES_MAX)"},
    [METHOD_TOP] = {READ, ADMIN, "all users and leases"},
    [METHOD_USAGE] = {READ, USER, "a scan (USAGE_STEPS_MAX)", &usage},
    [METHOD_LEVEL_GET] = {READ, USER, "all members"},
    [METHOD_LEVEL_RAISE] = {WRITE, ADMIN, "a log entry"},
    [METHOD_LIMITS_GET] = {EXEMPT, ADMIN, "the limits document"},
    [METHOD_LIMITS_SET] = {EXEMPT, ADMIN, "the limits document"},
    [METHOD_LIMITS_USAGE] = {EXEMPT, USER, "the caller's usage, or USER_USAGE_PAGE_MAX users"},
    [METHOD_CAMPAIGN] = {WRITE, USER, "a key; scans of the candidates", &campaign},
    [METHOD_LEADER] = {READ, USER, "a scan of the candidates", &leader},
    [METHOD_OBSERVE] = {READ, USER, "`watches`; a scan for each new leader", &leader},
    [METHOD_PROCLAIM] = {WRITE, USER, "a log entry"},
    [METHOD_RESIGN] = {WRITE, USER, "a log entry"},
    [METHOD_UNLOCK] = {WRITE, USER, "a log entry"},
    [METHOD_LOCK] = {WRITE, USER, "a key; scans of the waiters", &lock},
};

#define expect(condition, id)                                                                      \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("%s: %s", wire_methods[id].path, #condition);                                 \
    } while (0)

/* Send a request that passes the validation that precedes the authorization. */
static struct caller_reply *call_simply(struct lab *l, enum wire_method_id id)
{
    static const max_align_t empty[32];
    struct pb_watch_create_request create = {PUBLIC};
    const struct pb_watch_request watch = {.request_union_case = PB_WATCH_CREATE,
                                           .create_request = &create};
    return tenant_call(l, id,
                       id == METHOD_WATCH ? &watch
                       : costs[id].scan   ? costs[id].scan
                                          : empty);
}

static void every_method_is_listed_and_counts_as_listed(void **state)
{
    struct lab l;
    (void)state;
    const struct user_load *u = tenant_open(&l, 1000, PB_LIMIT_MODE_ENFORCE);
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++) {
        expect(costs[id].cost, id);
        const struct user_load before = *u;
        struct caller_reply *r = call_simply(&l, id);
        expect(u->total[RATE_READS] - before.total[RATE_READS] == (costs[id].counts_as == READ),
               id);
        expect(u->total[RATE_WRITES] - before.total[RATE_WRITES] == (costs[id].counts_as == WRITE),
               id);
        expect((r->grpc_status == GRPC_PERMISSION_DENIED) == (costs[id].open_to == ADMIN), id);
        expect((u->held == 0) == r->ended, id);
        if (!r->ended)
            caller_cancel(&l.caller, r);
        expect(u->held == 0, id);
    }
    users_close(&l);
}

static void only_exempt_methods_pass_when_the_share_is_used_up(void **state)
{
    struct lab l;
    (void)state;
    struct user_load *u = tenant_open(&l, 1000, PB_LIMIT_MODE_ENFORCE);
    u->held += l.budget.max;
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++) {
        if (costs[id].open_to == ADMIN)
            continue;
        const struct caller_reply *r = call_simply(&l, id);
        bool refused = strcmp(r->message, TOO_MANY) == 0 ||
                       (r->body.n > 0 && memmem(r->body.p, r->body.n, TOO_MANY, strlen(TOO_MANY)));
        expect(refused == (costs[id].counts_as != EXEMPT), id);
    }
    users_close(&l);
}

static void every_scan_counts_as_further_reads(void **state)
{
    struct lab l;
    (void)state;
    const struct user_load *u = tenant_open(&l, 1000, PB_LIMIT_MODE_ENFORCE);
    for (int64_t id = 1; id <= KEYS; id++) {
        lab_grant(&l, id);
        if (id % 200 == 0) { /* CALLER_STREAMS_MAX */
            caller_close(&l.caller);
            caller_open(&l.caller, &l.env, api_handler(l.api, RPC_PROTOCOLS_ALL), &l.budget, 0);
        }
    }
    tenant_fill(&l, KEYS, 1, 1);
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++) {
        if (!costs[id].scan)
            continue;
        uint64_t before = u->total[RATE_READS] + (costs[id].counts_as == READ);
        call_simply(&l, id);
        expect(u->total[RATE_READS] - before >= KEYS / SHARE_READ_VISITS, id);
    }
    users_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_method_is_listed_and_counts_as_listed),
        cmocka_unit_test(only_exempt_methods_pass_when_the_share_is_used_up),
        cmocka_unit_test(every_scan_counts_as_further_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
