#include "server/v2/auth.h"

#include "core/base/secret.h"
#include "core/text/json_write.h"
#include "db/authz/password.h"
#include "db/v2store/path.h"
#include "server/v2/accounts.h"
#include "server/v2/change.h"
#include "server/v2/rights.h"
#include "server/v3/access.h"
#include "server/v3/passwords.h"

#include <stdio.h>

/* A request that changes a user, a role or the auth setting; allocated in the call's arena. `user`
 * and `role` point into the HTTP request, so they are valid only while the client is connected. */
struct auth_request {
    struct v2_change change;
    struct slice name; /* the user or role name from the URL path */
    struct v2_user user;
    struct v2_role role;
    /* The following fields are used while a password is being hashed. */
    struct password_job job;
    struct secret password;
    uint8_t salt[PASSWORD_SALT_LEN];
    char hash[PASSWORD_HASH_LEN + 1];
    enum rc hashed;
};

static struct auth_request *request_of(struct v2_change *c)
{
    return CONTAINER_OF(c, struct auth_request, change);
}

static struct v2_store *store_of(const struct v2_call *call)
{
    return state_v2(call->api->state);
}

static bool is_root(struct slice name)
{
    return slice_eq(name, SLICE_LIT("root"));
}

/* ---- Responses ---- */

static bool reject(struct v2_call *call, unsigned status, const char *message)
{
    v2_call_refuse(call, status, message, NULL, true);
    return false;
}

/* Refuse with etcd's error message "auth: " + before + name + after. The name may contain any
 * bytes. */
static bool refuse_name(struct v2_call *call, unsigned status, const char *before,
                        struct slice name, const char *after)
{
    AUTO(buf_fini) struct buf text = {0};
    struct v2_reply reply = {.status = status, .cluster = true};
    buf_printf(&text, "auth: %s", before);
    buf_append_slice(&text, name);
    buf_append_str(&text, after);
    JSON_WRITE(&reply.body, JSON_V2, "message", BYTES(buf_slice(&text)));
    v2_call_answer(call, &reply);
    return false;
}

static bool refuse_size(struct v2_call *call)
{
    char explain[192];
    snprintf(explain, sizeof(explain),
             "the limits are %u KiB per user or role, %u names per list, and %u MiB for all users "
             "and roles: use patterns that end in *, or delete some users or roles",
             V2_RECORD_BYTES_MAX >> 10, V2_RECORD_NAMES_MAX, V2_AUTH_BYTES_MAX >> 20);
    v2_call_refuse(call, 413, "Request Entity Too Large", explain, true);
    return false;
}

static void answer(struct v2_call *call, struct buf *body)
{
    buf_append_u8(body, '\n');
    v2_call_answer(call, &(struct v2_reply){.cluster = true, .body = *body});
}

/* ---- Reads ---- */

struct listing {
    struct v2_call *call;
    struct buf body;
    size_t room;
    struct json_writer json; /* writes the JSON array to `body` */
    bool has_root;           /* role listings: the role "root" has been written */
};

static struct listing listing_for(struct v2_call *call)
{
    return (struct listing){.call = call, .room = api_reply_room(call->api)};
}

static void answer_listing(struct listing *l)
{
    if (l->body.n <= l->room) {
        answer(l->call, &l->body);
        return;
    }
    buf_fini(&l->body);
    v2_change_fail(l->call, ETCD_ERROR_COUNT,
                   "this member does not have enough free memory for the response");
}

/* Append a user with the full JSON of its roles. Return the name of the first role that does not
 * exist, or NULL. */
static const struct slice *append_user(struct listing *l, const struct v2_user *u,
                                       struct arena *arena)
{
    const struct slice *missing = NULL;
    struct json_writer w = json_begin(&l->body, JSON_V2);
    size_t n = 0;
    JSON_PUT(&w, "user", BYTES(u->name));
    for (size_t i = 0; i < u->roles.n && l->body.n <= l->room; i++) {
        struct slice role = v2_accounts_role_json(store_of(l->call), u->roles.v[i], arena);
        if (role.n > 0 && n++ == 0)
            json_begin_array(&w, "roles");
        if (role.n > 0)
            buf_append_slice(json_next(&w, NULL), role);
        else if (!missing)
            missing = &u->roles.v[i];
    }
    json_finish(&w);
    return missing;
}

static bool list_user(void *arg, const struct v2_node *child)
{
    struct listing *l = arg;
    AUTO(arena_fini) struct arena arena = {0};
    struct v2_user user;
    if (v2_accounts_user(store_of(l->call), child->name, &arena, &user)) {
        json_next(&l->json, NULL);
        append_user(l, &user, &arena);
    }
    return l->body.n <= l->room;
}

static void list_users(struct v2_call *call)
{
    struct listing l = listing_for(call);
    l.json = json_begin(&l.body, JSON_V2);
    json_begin_array(&l.json, "users");
    v2_each(store_of(call), V2_ADMIN, SLICE_LIT(V2_ACCOUNTS_USERS), list_user, &l);
    json_end_or_null(&l.json);
    json_finish(&l.json);
    answer_listing(&l);
}

static void append_role(struct listing *l, struct slice json)
{
    buf_append_slice(json_next(&l->json, NULL), json);
}

static void append_root_role(struct listing *l)
{
    if (!l->has_root)
        append_role(l,
                    v2_accounts_role_json(store_of(l->call), SLICE_LIT("root"), &l->call->arena));
    l->has_root = true;
}

static bool list_role(void *arg, const struct v2_node *child)
{
    struct listing *l = arg;
    if (slice_cmp(child->name, SLICE_LIT("root")) > 0)
        append_root_role(l);
    append_role(l, child->value);
    return l->body.n <= l->room;
}

static void list_roles(struct v2_call *call)
{
    struct listing l = listing_for(call);
    l.json = json_begin(&l.body, JSON_V2);
    json_begin_array(&l.json, "roles");
    v2_each(store_of(call), V2_ADMIN, SLICE_LIT(V2_ACCOUNTS_ROLES), list_role, &l);
    append_root_role(&l);
    json_finish(&l.json);
    answer_listing(&l);
}

static void get_user(struct v2_call *call, struct slice name)
{
    struct listing l = listing_for(call);
    struct v2_user user;
    if (!v2_accounts_user(store_of(call), name, &call->arena, &user)) {
        refuse_name(call, 404, "User ", name, " does not exist.");
        return;
    }
    const struct slice *missing = append_user(&l, &user, &call->arena);
    if (missing) {
        buf_fini(&l.body);
        refuse_name(call, 404, "Role ", *missing, " does not exist.");
    } else {
        answer_listing(&l);
    }
}

static void get_role(struct v2_call *call, struct slice name)
{
    struct buf body = {0};
    buf_append_slice(&body, v2_accounts_role_json(store_of(call), name, &call->arena));
    if (body.n > 0)
        answer(call, &body);
    else
        refuse_name(call, 404, "Role ", name, " does not exist.");
}

/* ---- Callbacks for v2_change.plan ---- */

static bool plan_delete(struct v2_change *c, struct slice path, struct v2_request *write)
{
    write->method = V2_DELETE;
    write->path = path;
    c->status = 200;
    return true;
}

/* Fill in *write with a request that stores a user's or role's JSON at `path`. `before` is the size
 * of the JSON that it replaces. */
static bool plan_put(struct v2_change *c, struct slice path, const struct buf *json, size_t before,
                     struct arena *scratch, struct v2_request *write)
{
    if (json->n > V2_RECORD_BYTES_MAX ||
        (json->n > before && v2_accounts_bytes(store_of(c->call)) > V2_AUTH_BYTES_MAX))
        return refuse_size(c->call);
    write->method = V2_PUT;
    write->path = path;
    write->value = arena_copy(scratch, buf_slice(json));
    return true;
}

static void plan_answer(struct v2_change *c, unsigned status, struct buf *json)
{
    c->status = status;
    buf_append_u8(json, '\n');
    /* A retried change usually builds the same response, so copy it only if it differs. */
    if (!slice_eq(c->body, buf_slice(json)))
        c->body = arena_copy(&c->call->arena, buf_slice(json));
}

static bool plan_user(struct v2_change *c, struct arena *scratch, struct v2_request *write)
{
    const struct v2_user *request = &request_of(c)->user;
    AUTO(buf_fini) struct buf before = {0};
    AUTO(buf_fini) struct buf json = {0};
    struct v2_user user;
    bool exists = v2_accounts_user(store_of(c->call), request->name, scratch, &user);
    bool updates = request->grant.n + request->revoke.n > 0 || (exists && request->roles.n == 0);
    if (updates && !exists)
        return refuse_name(c->call, 404, "User ", request->name, " does not exist.");
    if (!updates && request->password.n == 0)
        return refuse_name(c->call, 400, "Cannot create user ", request->name,
                           " with an empty password");
    if (!updates && exists)
        return refuse_name(c->call, 409, "User ", request->name, " already exists.");
    if (updates) {
        v2_user_json(&before, &user);
        if (!v2_user_merge(&user, request, scratch, &json))
            return refuse_name(c->call, 409, "", buf_slice(&json), "");
        user.password = request->password.n > 0 ? request->password : user.password;
    } else {
        user = *request;
        v2_user_attach_root(&user, scratch);
    }
    v2_user_json(&json, &user);
    if (slice_eq(buf_slice(&json), buf_slice(&before)))
        return reject(c->call, 400,
                      "auth: User not updated. Use grant/revoke/password to update the user.");
    if (user.roles.n > V2_RECORD_NAMES_MAX)
        return refuse_size(c->call);
    struct slice path = v2_accounts_path(V2_ACCOUNTS_USERS, user.name, scratch);
    if (!plan_put(c, path, &json, before.n, scratch, write))
        return false;
    buf_clear(&json);
    user.password.n = 0;
    v2_user_json(&json, &user);
    plan_answer(c, updates || request->roles.n > 0 ? 200 : 201, &json); /* same status as etcd */
    return true;
}

static bool plan_no_user(struct v2_change *c, struct arena *scratch, struct v2_request *write)
{
    struct slice name = request_of(c)->name;
    struct v2_user user;
    if (is_root(name) && v2_rights_auth_enabled(c->call->api))
        return reject(c->call, 403, "auth: Cannot delete root user while auth is enabled.");
    if (!v2_accounts_user(store_of(c->call), name, scratch, &user))
        return refuse_name(c->call, 404, "User ", name, " does not exist");
    return plan_delete(c, v2_accounts_path(V2_ACCOUNTS_USERS, name, scratch), write);
}

static bool is_empty(const struct v2_permissions *p)
{
    return p->read.n + p->write.n == 0;
}

static bool refuse_root_role(struct v2_call *call)
{
    return reject(call, 403, "auth: Cannot modify role root: is root role.");
}

static bool plan_role(struct v2_change *c, struct arena *scratch, struct v2_request *write)
{
    const struct v2_role *request = &request_of(c)->role;
    AUTO(buf_fini) struct buf before = {0};
    AUTO(buf_fini) struct buf json = {0};
    struct v2_role role;
    bool exists = v2_accounts_role(store_of(c->call), request->name, scratch, &role);
    bool updates = !is_empty(&request->grant) || !is_empty(&request->revoke);
    if (is_root(request->name))
        return refuse_root_role(c->call);
    if (updates != exists)
        return refuse_name(c->call, exists ? 409 : 404, "Role ", request->name,
                           exists ? " already exists." : " does not exist.");
    if (updates) {
        v2_role_json(&before, &role);
        if (!v2_role_merge(&role, request, scratch, &json))
            return refuse_name(c->call, 409, "", buf_slice(&json), "");
    } else {
        role = *request;
    }
    v2_role_json(&json, &role);
    if (slice_eq(buf_slice(&json), buf_slice(&before)))
        return reject(c->call, 400, "auth: Role not updated. Use grant/revoke to update the role.");
    if (role.permissions.read.n > V2_RECORD_NAMES_MAX ||
        role.permissions.write.n > V2_RECORD_NAMES_MAX)
        return refuse_size(c->call);
    struct slice path = v2_accounts_path(V2_ACCOUNTS_ROLES, role.name, scratch);
    if (!plan_put(c, path, &json, before.n, scratch, write))
        return false;
    plan_answer(c, updates ? 200 : 201, &json);
    return true;
}

static bool plan_no_role(struct v2_change *c, struct arena *scratch, struct v2_request *write)
{
    struct slice name = request_of(c)->name;
    if (is_root(name))
        return refuse_root_role(c->call);
    if (v2_accounts_role_json(store_of(c->call), name, scratch).n == 0)
        return refuse_name(c->call, 404, "Role ", name, " doesn't exist.");
    return plan_delete(c, v2_accounts_path(V2_ACCOUNTS_ROLES, name, scratch), write);
}

/* Enable authentication in two writes: first the role "guest", then the auth setting. As in etcd, a
 * new guest role gets all permissions. If v3 authentication is enabled, the guest role is instead
 * reset to no permissions. */
static bool plan_on(struct v2_change *c, struct arena *scratch, struct v2_request *write)
{
    static const char all[] =
        "{\"role\":\"guest\",\"permissions\":{\"kv\":{\"read\":[\"/*\"],\"write\":[\"/*\"]}}}";
    static const char nothing[] =
        "{\"role\":\"guest\",\"permissions\":{\"kv\":{\"read\":[],\"write\":[]}}}";
    struct api *a = c->call->api;
    bool opens = v2_rights_is_closed(a);
    if (!opens && v2_rights_auth_enabled(a))
        return reject(c->call, 409, "auth: already enabled");
    if (!opens && !v2_accounts_have_root(store_of(c->call)))
        return reject(c->call, 409, "auth: No root user available, please create one");
    struct slice guest = v2_accounts_role_json(store_of(c->call), SLICE_LIT("guest"), scratch);
    write->method = V2_PUT;
    if (opens ? !slice_eq(guest, slice_str(nothing)) : guest.n == 0) {
        write->path = SLICE_LIT(V2_ACCOUNTS_ROLES "/guest");
        write->value = slice_str(opens ? nothing : all);
        return true;
    }
    write->path = SLICE_LIT(V2_ACCOUNTS_SWITCH);
    write->value = slice_str(opens ? V2_ACCOUNTS_OPENED : V2_ACCOUNTS_ON);
    c->status = 200;
    return true;
}

static bool plan_off(struct v2_change *c, struct arena *scratch, struct v2_request *write)
{
    (void)scratch;
    if (v2_accounts_switch(store_of(c->call)) == V2_SWITCH_OFF)
        return reject(c->call, 409, "auth: already disabled");
    return plan_delete(c, SLICE_LIT(V2_ACCOUNTS_SWITCH), write);
}

/* ---- Hashing a new password ---- */

static struct auth_request *of_job(struct password_job *j)
{
    return CONTAINER_OF(j, struct auth_request, job);
}

static void end_job(struct auth_request *q)
{
    password_job_fini(&q->job);
    secret_fini(&q->password);
}

static bool job_is_gone(struct password_job *j)
{
    return !of_job(j)->change.call->http;
}

static void job_refused(struct password_job *j, enum etcd_error e, const char *explain)
{
    end_job(of_job(j));
    v2_call_refuse(of_job(j)->change.call, 503, etcd_error_text(e), explain, true);
}

static void hash_password(struct password_job *j)
{
    struct auth_request *q = of_job(j);
    q->hashed =
        password_hash(secret_slice(&q->password), j->api->opt.bcrypt_cost, q->salt, q->hash);
}

static void password_hashed(struct password_job *j)
{
    struct auth_request *q = of_job(j);
    end_job(q);
    q->user.password = slice_str(q->hash);
    if (q->hashed == RC_OK)
        v2_change_begin(&q->change);
    else if (q->hashed == RC_INVALID)
        reject(q->change.call, 400, "auth: a password must not contain a NUL byte");
    else
        v2_change_fail(q->change.call, ETCD_ERROR_COUNT,
                       "the system's libcrypt does not support bcrypt");
}

/* Queue the password for hashing. etcd 3.4 accepts a password of any length, and bcrypt uses only
 * its first bytes, so truncate it. */
static void take_password(struct auth_request *q)
{
    static const struct password_job_ops ops = {.gone = job_is_gone, .reject = job_refused};
    struct v2_call *call = q->change.call;
    struct slice password = q->user.password;
    password.n = password.n < PASSWORD_BYTES_MAX ? password.n : PASSWORD_BYTES_MAX;
    q->password = secret_copy(password);
    call->api->opt.random(q->salt, sizeof(q->salt));
    password_job_init(&q->job, call->api, &ops);
    password_job_wait(&q->job, (struct slice){0}, call->origin, hash_password, password_hashed);
}

/* ---- Requests ---- */

static struct auth_request *auth_request_new(struct v2_call *call, struct slice name,
                                             bool (*plan)(struct v2_change *, struct arena *,
                                                          struct v2_request *))
{
    struct auth_request *q = arena_zalloc(&call->arena, sizeof(*q));
    q->change.call = call;
    q->change.plan = plan;
    q->name = name;
    return q;
}

static void refuse_json(struct v2_call *call, enum rc rc)
{
    if (rc == RC_LIMIT)
        refuse_size(call);
    else
        reject(call, 400, "Invalid JSON in request body.");
}

static void put_user(struct v2_call *call, struct slice name)
{
    struct auth_request *q = auth_request_new(call, name, plan_user);
    const struct v2_user *u = &q->user;
    enum rc rc = v2_user_parse(call->http->body, &call->arena, &q->user);
    if (rc != RC_OK)
        refuse_json(call, rc);
    else if (!slice_eq(u->name, name))
        reject(call, 400, "User JSON name does not match the name in the URL");
    else if (u->grant.n + u->revoke.n > 0 && u->roles.n > 0)
        reject(call, 400, "User JSON contains both roles and grant/revoke");
    else if (u->password.n > 0)
        take_password(q);
    else
        v2_change_begin(&q->change);
}

static void put_role(struct v2_call *call, struct slice name)
{
    struct auth_request *q = auth_request_new(call, name, plan_role);
    const struct v2_role *r = &q->role;
    enum rc rc = v2_role_parse(call->http->body, &call->arena, &q->role);
    if (rc != RC_OK)
        refuse_json(call, rc);
    else if (!slice_eq(r->name, name))
        reject(call, 400, "Role JSON name does not match the name in the URL");
    else if (!is_empty(&r->permissions) && !(is_empty(&r->grant) && is_empty(&r->revoke)))
        reject(call, 400, "Role JSON contains both permissions and grant/revoke");
    else
        v2_change_begin(&q->change);
}

void v2_auth_enable(struct v2_call *call)
{
    struct buf body = {0};
    if (call->method == V2_CALL_GET) {
        JSON_WRITE(&body, JSON_V2, "enabled", BOOL(v2_rights_auth_enabled(call->api)));
        answer(call, &body);
    } else if (v2_rights_need_root(call)) {
        bool on = call->method == V2_CALL_PUT;
        v2_change_begin(
            &auth_request_new(call, (struct slice){0}, on ? plan_on : plan_off)->change);
    }
}

/* Validate the path and method, and require root. Set *name to the name in the path; an empty name
 * means all users or roles. Return false if the call was refused. */
static bool admit(struct v2_call *call, struct slice *name)
{
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice rest = v2_path_clean(call->path, &scratch);
    *name = rest.n > 0 ? arena_copy(&call->arena, v2_path_take(&rest)) : rest;
    if (rest.n > 0) {
        v2_call_refuse(call, 400, "Invalid path", NULL, false);
        return false;
    }
    if (name->n == 0 && call->method != V2_CALL_GET) {
        v2_call_refuse_text(call, 405, "Method Not Allowed", "GET");
        return false;
    }
    return v2_rights_need_root(call);
}

void v2_auth_users(struct v2_call *call)
{
    struct slice name;
    if (!admit(call, &name))
        return;
    if (name.n == 0)
        list_users(call);
    else if (call->method == V2_CALL_GET)
        get_user(call, name);
    else if (call->method == V2_CALL_PUT)
        put_user(call, name);
    else
        v2_change_begin(&auth_request_new(call, name, plan_no_user)->change);
}

void v2_auth_roles(struct v2_call *call)
{
    struct slice name;
    if (!admit(call, &name))
        return;
    if (name.n == 0)
        list_roles(call);
    else if (call->method == V2_CALL_GET)
        get_role(call, name);
    else if (call->method == V2_CALL_PUT)
        put_role(call, name);
    else
        v2_change_begin(&auth_request_new(call, name, plan_no_role)->change);
}
