#include "server/v3/access.h"

#include "db/authz/simple_token.h"
#include "db/state/members.h"
#include "server/v3/invitee.h"
#include "server/v3/token_cache.h"

#include <stdio.h>
#include <stdlib.h>

#define SHOWN_MAX 64u /* maximum bytes of a name or key to show in an error */

static const struct slice none = {0};

/* ---- Identifying the caller ---- */

enum etcd_error access_identify(struct api *a, struct slice token, struct slice name,
                                struct auth_who *out)
{
    struct auth *auth = state_auth(a->state);
    *out = (struct auth_who){0};
    if (!auth_is_enabled(auth))
        return ETCD_OK;
    if (!token.p) {
        if (name.n > 0)
            *out = (struct auth_who){.user = name, .revision = auth_revision(auth)};
        return ETCD_OK;
    }
    bool known = a->opt.jwt ? token_cache_verify(a, token, out) : auth_find_token(auth, token, out);
    return known ? ETCD_OK : ETCD_INVALID_AUTH_TOKEN;
}

enum etcd_error access_caller(struct api *a, struct rpc_call *call, struct auth_who *out)
{
    return access_identify(a, call->token, call->name, out);
}

void access_describe_caller(struct api *a, struct rpc_call *call, struct buf *user,
                            struct auth_caller *out)
{
    struct auth_who who = {0};
    *out = (struct auth_caller){0};
    if (!call->token.p) {
        who = (struct auth_who){call->name, call->name.n > 0 ? AUTH_ANY_REVISION : 0};
    } else if (a->opt.jwt) {
        if (!token_cache_verify(a, call->token, &who))
            return;
    } else if (simple_token_index(call->token) != 0) {
        out->token_index = simple_token_index(call->token);
        (void)simple_token_digest(slice_of(call->token.p, SIMPLE_TOKEN_LETTERS), out->token_digest);
        /* Look up the token only to renew its TTL on this member. */
        (void)!auth_find_token(state_auth(a->state), call->token, &who);
        return;
    }
    buf_append_slice(user, who.user);
    out->who = (struct auth_who){buf_slice(user), who.revision};
}

/* Report whether this is a LeaseKeepAlive call whose credentials are left for the leader to check.
 * This member may not have applied the caller's login or the creation of its user yet, and the
 * renewal should not wait for that. */
static bool is_left_to_leader(struct api *a, const struct rpc_call *call)
{
    struct auth_who who;
    if (!call_is_method(call, METHOD_LEASE_KEEP_ALIVE) || !member_forwards_renewals(a->member))
        return false;
    if (!call->token.p)
        return call->name.n > 0;
    return a->opt.jwt ? token_cache_verify(a, call->token, &who)
                      : simple_token_index(call->token) > state_applied(a->state);
}

bool access_awaits_login(struct api *a, const struct rpc_call *call, uint64_t waited_ns)
{
    if (!call->token.p || is_left_to_leader(a, call))
        return false;
    uint64_t login = simple_token_index(call->token);
    /* A simple token contains the log index of its login. In a token that etcd issued, that index
     * may be too low by one. So if such a token is not known yet, wait for one more entry. */
    if (login == state_applied(a->state) && state_etcd_version(a->state) >= 5 &&
        !auth_find_token(state_auth(a->state), call->token, &(struct auth_who){0}))
        login++;
    return login > state_applied(a->state) &&
           waited_ns < (uint64_t)ACCESS_LOGIN_WAIT_MS * NS_PER_MS &&
           state_members(a->state)->n > 1 &&
           call->method->spec != &wire_methods[METHOD_AUTHENTICATE];
}

bool access_has_users(void *arg)
{
    const struct api *a = arg;
    return auth_is_enabled(state_auth(a->state));
}

/* ---- Error messages for denied requests ---- */

void access_append_quoted(struct buf *out, struct slice s)
{
    buf_append_u8(out, '"');
    for (size_t i = 0; i < s.n && i < SHOWN_MAX; i++) {
        if (s.p[i] < ' ' || s.p[i] > '~' || s.p[i] == '"' || s.p[i] == '\\')
            buf_printf(out, "\\x%02x", (unsigned)s.p[i]);
        else
            buf_append_u8(out, s.p[i]);
    }
    buf_append_str(out, s.n > SHOWN_MAX ? "\"…" : "\"");
}

static void append_keys(struct buf *out, const struct auth_denial *why)
{
    bool open = kv_range_is_open(why->range_end);
    access_append_quoted(out, why->key);
    if (open) {
        buf_append_str(out, " and all keys after it");
    } else if (why->range_end.n > 0) {
        buf_append_str(out, " up to but excluding ");
        access_append_quoted(out, why->range_end);
    }
}

static void explain_denial(struct buf *out, const struct auth *auth, const struct auth_denial *why)
{
    buf_append_str(out, "user ");
    access_append_quoted(out, why->user);
    if (!auth_has_user(auth, why->user)) {
        buf_append_str(out, " does not exist; ask the operator to add the user");
        return;
    }
    if (why->need == AUTH_OWNER) {
        buf_append_str(out,
                       " does not own the lease; only root and the user who granted a lease may "
                       "use it");
        return;
    }
    if (why->need != AUTH_READ && why->need != AUTH_WRITE) {
        buf_append_str(out, " does not have the root role");
        if (auth_admin_role(why->need))
            buf_printf(out, " or the role %s", auth_admin_role(why->need));
        return;
    }
    buf_printf(out, " has no %s permission on ", why->need == AUTH_READ ? "READ" : "WRITE");
    if (why->leased)
        buf_append_str(out, "a key that is attached to the lease");
    else
        append_keys(out, why);
}

static const char *explain_error(enum etcd_error e)
{
    if (e == ETCD_USER_EMPTY)
        return "authentication is enabled, but the request has no token: log in";
    if (e == ETCD_INVALID_AUTH_TOKEN)
        return "the token has expired or is unknown to this member: log in again";
    return e == ETCD_AUTH_OLD_REVISION ? "users or roles have changed since the login: log in again"
                                       : NULL;
}

static const char *need_name(enum auth_need need)
{
    if (need == AUTH_READ || need == AUTH_WRITE)
        return need == AUTH_READ ? "read" : "write";
    return need == AUTH_LOGIN ? "user" : need == AUTH_OWNER ? "owner" : "root";
}

void access_log_denial(struct api *a, struct rpc_call *call, const struct auth_denial *why)
{
    struct buf keys = {0};
    if (!log_limit_first(&a->denials, why->user, call->method->spec->path))
        return;
    if (why->need == AUTH_READ || why->need == AUTH_WRITE)
        append_keys(&keys, why);
    log_warn(a->opt.env->log, a->denials.event, "user", BYTES(why->user), "method",
             STR(call->method->spec->path), "needs", STR(need_name(why->need)), "keys",
             BYTES(buf_slice(&keys)), "peer", BYTES(rpc_call_peer(call)));
    buf_fini(&keys);
}

/* Log at info level, because tokens expire in normal use. */
static void log_invalid_token(struct api *a, const struct rpc_call *call, enum etcd_error e)
{
    if (e != ETCD_INVALID_AUTH_TOKEN)
        return;
    uint64_t count = log_window_due(&a->invalid_tokens, env_now_ns(a->opt.env));
    if (count > 0)
        log_info(a->opt.env->log, "auth.invalid_token", "method", STR(call->method->spec->path),
                 "peer", BYTES(rpc_call_peer(call)), "count", U64(count));
}

void access_deny(struct api *a, struct rpc_call *call, enum etcd_error e,
                 const struct auth_denial *why)
{
    struct buf text = {0};
    log_invalid_token(a, call, e);
    if (!why || e != ETCD_PERMISSION_DENIED || why->need == AUTH_NOTHING) {
        rpc_fail_etcd(call, e, explain_error(e));
        return;
    }
    access_log_denial(a, call, why);
    explain_denial(&text, state_auth(a->state), why);
    buf_append_u8(&text, 0);
    rpc_fail_etcd(call, e, (const char *)text.p);
    buf_fini(&text);
}

/* ---- Authorization ---- */

static enum etcd_error authorize_keys(struct api *a, struct rpc_call *call, enum auth_need need,
                                      struct slice key, struct slice range_end,
                                      struct auth_denial *why)
{
    struct auth *auth = state_auth(a->state);
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_may(auth, &who, need, key, range_end, why);
    if (e == ETCD_OK && who.revision != 0 && who.revision != auth_revision(auth))
        /* The token has a future auth revision, so it comes from another cluster. */
        e = ETCD_AUTH_OLD_REVISION;
    return e;
}

enum etcd_error access_to_keys(struct api *a, struct rpc_call *call, enum auth_need need,
                               struct slice key, struct slice range_end)
{
    struct auth_denial why = {0};
    enum etcd_error e = authorize_keys(a, call, need, key, range_end, &why);
    log_invalid_token(a, call, e);
    if (e == ETCD_PERMISSION_DENIED)
        access_log_denial(a, call, &why);
    return e;
}

bool access_may(struct api *a, struct rpc_call *call, enum auth_need need, struct slice key,
                struct slice range_end)
{
    struct auth_denial why = {0};
    struct auth_who who;
    return access_caller(a, call, &who) == ETCD_OK &&
           auth_may(state_auth(a->state), &who, need, key, range_end, &why) == ETCD_OK;
}

bool access_allows(struct api *a, struct rpc_call *call, enum auth_need need, struct slice key,
                   struct slice range_end)
{
    struct auth_denial why = {0};
    enum etcd_error e = authorize_keys(a, call, need, key, range_end, &why);
    if (e != ETCD_OK)
        access_deny(a, call, e, &why);
    return e == ETCD_OK;
}

enum etcd_error access_to_lease(struct api *a, struct rpc_call *call, enum auth_need need,
                                struct lease *l)
{
    struct auth_denial why = {0};
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_may_lease(state_auth(a->state), &who, need, l, &why);
    if (e == ETCD_PERMISSION_DENIED)
        access_log_denial(a, call, &why);
    return e;
}

bool access_allows_lease(struct api *a, struct rpc_call *call, const struct lease *l)
{
    struct auth_denial why = {0};
    struct auth_who who;
    if (!limits_has_tenants(a->state))
        return true;
    enum etcd_error e = access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_may_know_lease(state_auth(a->state), &who, l, &why);
    if (e != ETCD_OK)
        access_deny(a, call, e, &why);
    return e == ETCD_OK;
}

bool access_allows_txn(struct api *a, struct rpc_call *call, const struct pb_txn_request *r)
{
    struct auth_denial why = {0};
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_authorize_txn(a->state, &who, r, &why);
    if (e == ETCD_OK && who.revision != 0 && who.revision != auth_revision(state_auth(a->state)))
        e = ETCD_AUTH_OLD_REVISION;
    if (e != ETCD_OK)
        access_deny(a, call, e, &why);
    return e == ETCD_OK;
}

void access_note_user(struct api *a, struct rpc_call *call, struct buf *user)
{
    struct auth_who who;
    if (user->n == 0 && access_caller(a, call, &who) == ETCD_OK)
        buf_append_slice(user, call->token.p ? who.user : call->name);
}

bool access_still_allows(struct api *a, struct slice user, enum auth_need need, struct slice key,
                         struct slice range_end)
{
    struct auth *auth = state_auth(a->state);
    const struct auth_who who = {user, auth_revision(auth)};
    struct auth_denial why;
    return (user.n == 0 && !limits_has_tenants(a->state)) ||
           auth_may(auth, &who, need, key, range_end, &why) == ETCD_OK;
}

/* ---- Methods ---- */

/* The access setting `tenants` requires a login for methods that etcd opens to everybody. Report
 * whether this call is one of the exceptions:
 * - Methods marked `anonymous`.
 * - Txn and Watch with a token. The token is checked later, because clients expect the error for a
 *   watch's expired token within the stream.
 * - MemberList through the JSON gateway, because Patroni calls it before logging in. */
static bool is_for_strangers(const struct rpc_call *call)
{
    if (call_is_method(call, METHOD_MEMBER_LIST))
        return call->json && !call->token.p && call->name.n == 0;
    return call->method->spec->anonymous || (call->token.p && (call_is_method(call, METHOD_TXN) ||
                                                               call_is_method(call, METHOD_WATCH)));
}

static enum auth_need need_of(const struct api *a, struct rpc_call *call, struct slice message)
{
    struct pb_alarm_request alarm;
    switch (call->method->spec->guard) {
    case WIRE_OPEN:
        return limits_has_tenants(a->state) && !is_for_strangers(call) ? AUTH_LOGIN : AUTH_NOTHING;
    case WIRE_LOGIN:
        return AUTH_LOGIN;
    case WIRE_LOGIN_READ:
        return wire_decode(&wire_alarm_request, message, &call->arena, &alarm) == RC_OK &&
                       alarm.action == PB_ALARM_ACTION_GET
                   ? AUTH_LOGIN
                   : AUTH_ROOT;
    case WIRE_SNAPSHOT:
        return AUTH_SNAPSHOT;
    case WIRE_COMPACT:
        return AUTH_COMPACT;
    case WIRE_INSPECT:
        return AUTH_INSPECT;
    case WIRE_ROOT:
        break;
    }
    return AUTH_ROOT;
}

/* Report whether a learner serves this call. A learner may lag, so it serves only requests that may
 * also return stale data on a follower. Unlike an etcd learner, it also serves watches and
 * Authenticate, which readers with a password need. */
static bool is_for_learners(struct rpc_call *call, struct slice message)
{
    struct pb_range_request range;
    if (call_is_method(call, METHOD_RANGE))
        return wire_decode(&wire_range_request, message, &call->arena, &range) == RC_OK &&
               range.serializable;
    return call->method->spec->learner;
}

bool access_admit(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct auth *auth = state_auth(a->state);
    struct auth_denial why = {0};
    struct auth_who who;
    if (call->needs_leader && consensus_leader(a->consensus) == 0) {
        rpc_fail_etcd(call, ETCD_NO_LEADER, api_explain_voters(a));
        return false;
    }
    /* As in etcd, require a leader only when a stream opens. An open stream tolerates a missing
     * leader for some time. */
    call->needs_leader = false;
    if (!readiness_admit(a, call, message))
        return false;
    if (api_is_learner(a) && !is_for_learners(call, message)) {
        rpc_fail_etcd(call, ETCD_NOT_SUPPORTED_FOR_LEARNER, NULL);
        return false;
    }
    if (!invitee_admit(a, call, message))
        return false;
    if (!auth_is_enabled(auth) || is_left_to_leader(a, call))
        return true;
    enum auth_need need = need_of(a, call, message);
    enum etcd_error e = need == AUTH_NOTHING ? ETCD_OK : access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_may(auth, &who, need, none, none, &why);
    if (e != ETCD_OK)
        access_deny(a, call, e, &why);
    return e == ETCD_OK;
}
