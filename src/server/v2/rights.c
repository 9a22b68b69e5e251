#include "server/v2/rights.h"

#include "db/state/v2.h"
#include "db/v2store/path.h"
#include "server/v2/accounts.h"
#include "server/v3/access.h"

#define NO_RIGHTS     "Insufficient credentials"
#define SCRATCH_BYTES 1024 /* enough to authorize a typical user without heap allocation */

bool v2_rights_auth_enabled(struct api *a)
{
    const struct v2_store *store = state_v2(a->state);
    enum v2_switch on = v2_accounts_switch(store);
    return access_has_users(a) || on == V2_SWITCH_ON ||
           (on == V2_SWITCH_OPENED && v2_accounts_have_root(store));
}

bool v2_rights_is_closed(struct api *a)
{
    return access_has_users(a) && v2_accounts_switch(state_v2(a->state)) != V2_SWITCH_OPENED;
}

bool v2_rights_lapsed(struct api *a, struct v2_request *out)
{
    const struct v2_store *store = state_v2(a->state);
    if (access_has_users(a) || v2_accounts_switch(store) != V2_SWITCH_OPENED)
        return false;
    bool stays = v2_accounts_have_root(store);
    *out = (struct v2_request){.method = stays ? V2_PUT : V2_DELETE,
                               .root = V2_ADMIN,
                               .path = SLICE_LIT(V2_ACCOUNTS_SWITCH),
                               .value = slice_str(stays ? V2_ACCOUNTS_ON : "")};
    state_v2_note_rights(a->state, out);
    return true;
}

/* ---- Identifying the caller ---- */

bool v2_rights_in_v3(const struct v2_call *call, enum auth_need need)
{
    const struct v2_who *proved = &call->who;
    struct auth *auth = state_auth(call->api->state);
    struct auth_denial why;
    struct auth_who who;
    struct slice hash;
    if (!auth_is_enabled(auth))
        return true;
    if (proved->claims && !proved->token.p &&
        (proved->v3_hash.n == 0 || auth_password_of(auth, proved->name, &hash) != ETCD_OK ||
         !slice_eq(hash, proved->v3_hash)))
        return false;
    return access_identify(call->api, proved->token, proved->name, &who) == ETCD_OK &&
           auth_may(auth, &who, need, (struct slice){0}, (struct slice){0}, &why) == ETCD_OK;
}

static bool is_v3_root(const struct v2_call *call)
{
    return access_has_users(call->api) && v2_rights_in_v3(call, AUTH_ROOT);
}

/* Look up the caller's v2 user. Return false if there is none, or if the user's password has
 * changed since it was verified. */
static bool find_user(const struct v2_call *call, struct arena *arena, struct v2_user *out)
{
    const struct v2_who *proved = &call->who;
    if (proved->claims && proved->v2_hash.n == 0)
        return false;
    return v2_accounts_user(state_v2(call->api->state), proved->name, arena, out) &&
           (!proved->claims || slice_eq(out->password, proved->v2_hash));
}

static bool is_v2_root(const struct v2_call *call)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct v2_user user;
    return !v2_rights_is_closed(call->api) && find_user(call, &arena, &user) &&
           v2_names_have(&user.roles, SLICE_LIT("root"));
}

/* ---- Keys ---- */

static bool writes(const struct v2_call *call)
{
    return call->method != V2_CALL_GET && call->method != V2_CALL_HEAD;
}

/* Return the key to check against the permission patterns. "." and ".." are resolved as in the
 * store, even if they were percent-encoded. A trailing slash is kept, as in etcd: a pattern for
 * everything below "/dir/" matches "/dir/", but not "/dir". */
static struct slice key_of(const struct v2_call *call, struct arena *arena)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice clean = v2_path_clean(call->path, &scratch);
    uint8_t *key = arena_alloc(arena, clean.n + 1);
    if (clean.n > 0)
        memcpy(key, clean.p, clean.n);
    key[clean.n] = '/';
    return slice_of(key, clean.n + (clean.n == 0 || call->path.p[call->path.n - 1] == '/'));
}

static bool role_allows(const struct v2_call *call, struct slice name, struct slice key,
                        bool recursive)
{
    _Alignas(max_align_t) uint8_t first[SCRATCH_BYTES];
    AUTO(arena_fini) struct arena arena = {0};
    struct v2_role role;
    arena_init(&arena, first, sizeof(first));
    return v2_accounts_role(state_v2(call->api->state), name, &arena, &role) &&
           v2_patterns_match(writes(call) ? &role.permissions.write : &role.permissions.read, key,
                             recursive);
}

static bool roles_allow(const struct v2_call *call, bool recursive)
{
    _Alignas(max_align_t) uint8_t first[SCRATCH_BYTES];
    AUTO(arena_fini) struct arena arena = {0};
    struct v2_user user;
    arena_init(&arena, first, sizeof(first));
    struct slice key = key_of(call, &arena);
    if (!find_user(call, &arena, &user))
        return !call->who.claims && role_allows(call, SLICE_LIT("guest"), key, recursive);
    for (size_t i = 0; i < user.roles.n; i++)
        if (role_allows(call, user.roles.v[i], key, recursive))
            return true;
    return false;
}

bool v2_rights_key(const struct v2_call *call, bool recursive)
{
    if (!v2_rights_auth_enabled(call->api))
        return true;
    bool by_roles = !limits_has_tenants(call->api->state);
    return !v2_rights_is_closed(call->api) &&
           ((by_roles && roles_allow(call, recursive)) || is_v3_root(call));
}

/* ---- Refusals ---- */

static void log_denial(const struct v2_call *call, const char *needs, struct slice key)
{
    struct api *a = call->api;
    if (log_limit_first(&a->denials, call->who.name, V2_RIGHTS_METHOD))
        log_warn(a->opt.env->log, a->denials.event, "user", BYTES(call->who.name), "method",
                 STR(V2_RIGHTS_METHOD), "needs", STR(needs), "keys", BYTES(key), "peer",
                 BYTES(call->http ? call->http->peer->address : (struct slice){0}));
}

void v2_rights_log_key(const struct v2_call *call)
{
    log_denial(call, writes(call) ? "write" : "read", call->path);
}

static bool deny_request(struct v2_call *call, const char *needs, const char *explain)
{
    log_denial(call, needs, (struct slice){0});
    v2_call_refuse(call, 401, NO_RIGHTS, explain, false);
    return false;
}

bool v2_rights_admit(struct v2_call *call, bool opens)
{
    if (limits_has_tenants(call->api->state) && !is_v3_root(call))
        return deny_request(call, "v3's root",
                            "this cluster has tenants, so only a v3 user with the root role may "
                            "use the v2 API");
    if (!v2_rights_is_closed(call->api) || (opens && is_v3_root(call)))
        return true;
    v2_call_refuse(call, 401, NO_RIGHTS, V2_RIGHTS_CLOSED, true);
    return false;
}

bool v2_rights_need_root(struct v2_call *call)
{
    return !v2_rights_auth_enabled(call->api) || is_v2_root(call) || is_v3_root(call) ||
           deny_request(call, "root", NULL);
}

bool v2_rights_need_cluster_root(struct v2_call *call)
{
    if (!access_has_users(call->api))
        return v2_rights_need_root(call);
    return v2_rights_admit(call, false) &&
           (is_v3_root(call) ||
            deny_request(
                call, "v3's root",
                "v3 authentication is enabled, so only a v3 user with the root role may change "
                "members: send that user's name and password"));
}

bool v2_rights_changed(struct v2_api *v2)
{
    const struct auth *auth = state_auth(v2->api->state);
    uint64_t of_v2 = v2_admin_index(state_v2(v2->api->state));
    uint64_t of_v3 = auth_is_enabled(auth) ? limits_generation(v2->api->state) : 0;
    bool changed = of_v2 != v2->rights_seen.v2 || of_v3 != v2->rights_seen.v3;
    v2->rights_seen.v2 = of_v2;
    v2->rights_seen.v3 = of_v3;
    return changed;
}
