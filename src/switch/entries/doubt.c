/* Recognizes the entries whose outcome depends on etcd's patch release, or differs between members.
 */
#include "db/state/alarm.h"
#include "db/state/auth_table.h"
#include "db/state/check.h"
#include "db/state/leases.h"
#include "db/state/path.h"
#include "switch/entries/inner.h"
#include "switch/entries/release.h"

#define GO_STABLE_SORT_MAX   12u /* in a longer list, Go's sort may reorder equal elements */
#define META_ROLES_REORDERED "etcdRolesReordered"

enum { RELEASE_EARLY = 1, RELEASE_LATE = 2 };    /* see is_outdated_revoke */
enum { LOGINS_IGNORED = 1, LOGINS_CHECKED = 2 }; /* see release_checks_logins */

bool may_skip_auth(const struct state *s)
{
    return state_etcd_version(s) < 6 &&
           (state_has_alarm(s, PB_ALARM_TYPE_NOSPACE) || state_has_alarm(s, PB_ALARM_TYPE_CORRUPT));
}

/* Remove what early releases neither authorize nor count: nested operations, and a put's options.
 * Before 3.7, every member except the proposer also drops the ranges. */
static void strip(struct pb_request_op *ops, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (ops[i].request_range)
            ops[i].request_case = 0;
        if (ops[i].request_txn)
            *ops[i].request_txn = (struct pb_txn_request){0};
        if (ops[i].request_put)
            *ops[i].request_put = (struct pb_put_request){.key = ops[i].request_put->key};
    }
}

static bool reads_missing_revision(struct state *s, struct branch b)
{
    for (size_t i = 0; i < b.n; i++) {
        int64_t at = b.ops[i].request_range ? b.ops[i].request_range->revision : 0;
        if (at != 0 && (at > kv_revision(state_kv(s)) || at < kv_compacted(state_kv(s))))
            return true;
    }
    return false;
}

static struct branch taken_branch(struct state *s, const struct pb_txn_request *txn,
                                  struct arena *arena)
{
    const struct pb_txn_request test = {.compare = txn->compare, .compare_n = txn->compare_n};
    struct state_reply reply = {0};
    struct pb_txn_response response;
    state_read_txn(s, &test, &reply);
    enum rc rc = wire_decode(&wire_txn_response, buf_slice(&reply.body), arena, &response);
    buf_fini(&reply.body);
    return branch_of(txn, rc == RC_OK && response.succeeded);
}

/* Both branches of a nested transaction count. */
static bool may_write(struct branch b)
{
    for (size_t i = 0; i < b.n; i++) {
        const struct pb_txn_request *nested = b.ops[i].request_txn;
        if (nested ? may_write(branch_of(nested, true)) || may_write(branch_of(nested, false))
                   : !b.ops[i].request_range)
            return true;
    }
    return false;
}

static const char *doubt_txn(struct state *s, const struct raft_request *r, struct arena *arena)
{
    struct pb_txn_request *txn = request_decode(r, arena);
    const struct auth_who who = {r->username, r->auth_revision};
    struct auth_denial denial;
    bool denied = auth_authorize_txn(s, &who, txn, &denial) != ETCD_OK;
    bool capped = alarm_refusal(s, r->field, txn_cost(txn)) != ETCD_OK;
    bool missing = reads_missing_revision(s, branch_of(txn, true)) ||
                   reads_missing_revision(s, branch_of(txn, false));
    if (state_etcd_version(s) >= 7 ? denied || !capped : !denied && !capped && !missing)
        return NULL;
    struct branch b = taken_branch(s, txn, arena);
    if (!may_write(b))
        return NULL;
    strip(txn->success, txn->success_n);
    strip(txn->failure, txn->failure_n);
    if (alarm_refusal(s, r->field, txn_cost(txn)) != ETCD_OK ||
        (denied && !may_skip_auth(s) && auth_authorize_txn(s, &who, txn, &denial) != ETCD_OK))
        return NULL;
    if (denied)
        return "is a transaction that lacks a permission that etcd does not always check";
    if (capped)
        return "is a nested put during a NOSPACE alarm, which only some etcd releases reject";
    if (reads_missing_revision(s, b))
        return "is a transaction that writes and reads a compacted or future revision, which fails "
               "only on the etcd member that received it";
    return NULL;
}

static const char *doubt_alarm(const struct state *s, const struct pb_alarm_request *r)
{
    enum pb_alarm_type other =
        r->alarm == PB_ALARM_TYPE_NOSPACE ? PB_ALARM_TYPE_CORRUPT : PB_ALARM_TYPE_NOSPACE;
    if (r->action == PB_ALARM_ACTION_GET || r->alarm == PB_ALARM_TYPE_NONE)
        return NULL;
    if (r->action == PB_ALARM_ACTION_ACTIVATE && state_alarms(s)->n == STATE_ALARMS_MAX)
        return "raises more alarms than moat can store";
    if (state_etcd_version(s) < 6 && state_has_alarm(s, other))
        return "changes an alarm while another type is active, which etcd then may not enforce";
    return NULL;
}

bool may_be_reordered(const struct pb_role *role)
{
    const struct pb_permission *p = role->key_permission;
    size_t n = role->key_permission_n;
    for (size_t i = 1; n >= GO_STABLE_SORT_MAX && i < n; i++)
        if (slice_eq(p[i].key, p[i - 1].key))
            return true;
    return false;
}

static bool roles_are_reordered(struct state *s)
{
    return state_etcd_flags(s)->roles_reordered ||
           state_get_meta(s, SLICE_LIT(META_ROLES_REORDERED), &(struct slice){0}) == RC_OK;
}

/* The note is stored, because the order stays uncertain if the role becomes small again. */
void note_grant(struct state *s, const struct pb_auth_role_grant_permission_request *r)
{
    const struct auth_record *role = auth_table_find(auth_roles(state_auth(s)), r->name);
    if (role && may_be_reordered(&role->role) && !roles_are_reordered(s)) {
        state_etcd_flags(s)->roles_reordered = true;
        state_put_meta(s, SLICE_LIT(META_ROLES_REORDERED), (struct slice){0});
    }
}

static const char *doubt_grant(struct state *s,
                               const struct pb_auth_role_grant_permission_request *r)
{
    const struct auth_record *role = auth_table_find(auth_roles(state_auth(s)), r->name);
    if (!role)
        return NULL;
    if (auth_check_permission(r->perm) != ETCD_OK)
        return state_etcd_version(s) < 6 ? "grants a permission with an invalid range, which only "
                                           "some etcd releases accept"
                                         : NULL;
    /* A grant replaces only the first permission with its start key, and only if the ends are
     * equal. The order of the permissions with other start keys does not matter. */
    const struct pb_permission *p = role->role.key_permission;
    size_t n = role->role.key_permission_n;
    size_t same_start = 0;
    size_t same_range = 0;
    for (size_t i = 0; i < n; i++) {
        bool starts = slice_eq(p[i].key, r->perm->key);
        same_start += starts;
        same_range += starts && slice_eq(p[i].range_end, r->perm->range_end);
    }
    bool repeats_one_of_several = same_range > 0 && same_start > 1;
    if (n >= GO_STABLE_SORT_MAX ? repeats_one_of_several || same_start > same_range
                                : repeats_one_of_several && roles_are_reordered(s))
        return "grants a permission whose start key occurs more than once in the role, and etcd's "
               "order of those is undefined";
    return NULL;
}

/* Root may revoke a lease with an old auth revision only since 3.4.27 and 3.5.10. etcd proposes
 * such an entry when a lease expires while users or roles change, which is too common for a
 * suspension. */
static bool is_outdated_revoke(struct state *s, const struct raft_request *r, struct arena *arena)
{
    if (r->field != RAFT_REQUEST_LEASE_REVOKE || state_etcd_version(s) >= 6 ||
        !auth_is_enabled(state_auth(s)) || r->auth_revision >= auth_revision(state_auth(s)))
        return false;
    const struct pb_lease_revoke_request *revoke = request_decode(r, arena);
    const struct lease *lease = leases_find(state_leases(s), revoke->id);
    return lease && lease->key_n > 0;
}

void entries_note_release(struct state *s, struct slice version)
{
    struct etcd_flags *flags = state_etcd_flags(s);
    const struct release release = release_parse(version);
    if (release.minor == 0)
        return;
    flags->releases |= release_accepts_outdated_revoke(release) ? RELEASE_LATE : RELEASE_EARLY;
    flags->logins |= release_checks_logins(release) ? LOGINS_CHECKED : LOGINS_IGNORED;
}

enum anonymous_outcome anonymous_outcome(struct state *s, const struct raft_request *r)
{
    const struct etcd_flags *flags = state_etcd_flags(s);
    unsigned logins = flags->logins ? flags->logins : flags->reported_logins;
    if (r->auth_revision != 0 || !auth_is_enabled(state_auth(s)) || may_skip_auth(s))
        return ANONYMOUS_MAY_WRITE;
    if (r->field == RAFT_REQUEST_PUT || r->field == RAFT_REQUEST_DELETE_RANGE)
        return ANONYMOUS_WRITES_NOTHING;
    if (r->field != RAFT_REQUEST_TXN)
        return ANONYMOUS_MAY_WRITE;
    if (state_etcd_version(s) >= 7 || logins == LOGINS_CHECKED)
        return ANONYMOUS_WRITES_NOTHING;
    return logins == 0 ? ANONYMOUS_NEEDS_RELEASE : ANONYMOUS_MAY_WRITE;
}

bool only_etcd_rejects(struct state *s, const struct raft_request *r, struct arena *arena)
{
    return state_etcd_flags(s)->releases == RELEASE_EARLY && !may_skip_auth(s) &&
           is_outdated_revoke(s, r, arena);
}

const char *doubt_about(struct state *s, const struct raft_request *r, struct arena *arena)
{
    if (r->field == RAFT_REQUEST_PUT || alarm_refusal(s, r->field, 0) != ETCD_OK)
        return NULL;
    if (r->field == RAFT_REQUEST_TXN)
        return doubt_txn(s, r, arena);
    if (!request_is_authorized(s, r))
        return may_skip_auth(s) ? "lacks a permission, which etcd may not check during an alarm"
                                : NULL;
    if (r->field == RAFT_REQUEST_ALARM)
        return doubt_alarm(s, request_decode(r, arena));
    if (r->field == RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION)
        return doubt_grant(s, request_decode(r, arena));
    if (is_outdated_revoke(s, r, arena) && state_etcd_flags(s)->releases != RELEASE_LATE)
        return "revokes a lease as root with an old auth revision, which only some etcd releases "
               "accept";
    return NULL;
}
