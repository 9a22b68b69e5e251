/* The Auth service (etcd's rpc.proto, service Auth).
 *
 * Passwords are queued and hashed on worker threads (server/v3/passwords.h). A plaintext password
 * exists only in its request and in the copy that waits for a worker; both are wiped. The Raft log
 * contains only hashes, except during a switch from etcd 3.4, which needs the plain text. */
#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/wr.h"
#include "core/crypto/jwt.h"
#include "db/authz/password.h"
#include "db/authz/simple_token.h"
#include "db/member/v2.h"
#include "db/state/level.h"
#include "server/v3/access.h"
#include "server/v3/passwords.h"
#include "wire/raft_request.h"
#include "wire/unset_password.h"

#include <stdlib.h>

#define LOGGED_NAME_MAX 256u /* limits the logged user name, which the client controls */

/* ---- Requests that contain no password ---- */

struct auth_read {
    uint32_t field;
    struct slice request;
};

static void read_now(struct api *a, struct rpc_call *call, void *request)
{
    const struct auth_read *r = request;
    struct auth_denial why = {0};
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_authorize(a->state, &who, r->field, r->request, &why);
    if (e != ETCD_OK) {
        access_deny(a, call, e, &why);
        return;
    }
    struct state_reply reply = {.raft_term = consensus_term(a->consensus)};
    rpc_body_begin(&reply.body);
    state_read_auth(a->state, r->field, r->request, &reply);
    if (reply.error != ETCD_OK)
        api_refuse_reply(a, call, &reply);
    else if (api_has_room(a, call, reply.body.n))
        rpc_reply(call, &reply.body);
    else
        buf_fini(&reply.body);
}

/* Enforce API_AUTH_BYTES_MAX. Users and roles are kept in memory, and no other quota covers
 * them. */
static bool has_room(struct api *a, struct rpc_call *call, uint32_t field)
{
    bool grows = field == RAFT_REQUEST_AUTH_USER_ADD || field == RAFT_REQUEST_AUTH_ROLE_ADD ||
                 field == RAFT_REQUEST_AUTH_USER_GRANT_ROLE ||
                 field == RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION;
    if (!grows || auth_bytes(state_auth(a->state)) < API_AUTH_BYTES_MAX)
        return true;
    rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                  "users and roles have reached their memory limit: delete some users or roles");
    return false;
}

/* State of an AuthEnable call, allocated in the call's arena. Enabling v3 authentication blocks the
 * v2 API until root unblocks it. If root has unblocked it in the past, AuthEnable first undoes
 * that. */
struct enabling {
    struct member_proposal proposal;
    struct api *api;
    struct rpc_call *call;
    struct slice request;
};

static void enable_now(struct api *a, struct rpc_call *call, void *request);

static void v2_closed(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct enabling *e = CONTAINER_OF(p, struct enabling, proposal);
    buf_fini(&reply->body);
    if (reply->error == ETCD_OK)
        enable_now(e->api, e->call, e);
    else
        rpc_fail_etcd(e->call, reply->error, api_explain_refusal(e->api, e->call, why));
}

static void v2_closes_late(struct member_proposal *p, enum member_why why)
{
    struct enabling *e = CONTAINER_OF(p, struct enabling, proposal);
    rpc_fail_early(e->call, ETCD_TIMEOUT, api_explain_late(e->api, why));
}

static void enable_now(struct api *a, struct rpc_call *call, void *request)
{
    static const struct member_proposal_ops ops = {.done = v2_closed, .late = v2_closes_late};
    struct enabling *e = request;
    struct v2_request closing;
    e->proposal.ops = &ops;
    if (rpc_gone(call))
        rpc_fail_etcd(call, ETCD_CANCELED, NULL);
    else if (a->hooks && a->hooks->before_auth_enable(a->hooks, &closing))
        (void)member_propose_v2(a->member, &e->proposal, &closing, rpc_call_origin(call));
    else
        api_propose(a, call, RAFT_REQUEST_AUTH_ENABLE, e->request, 0);
}

void serve_auth(void *arg, struct rpc_call *call, struct slice message)
{
    const struct wire_method *m = call->method->spec;
    if (!api_decode(call, m->request, message, arena_alloc(&call->arena, wire_size(m->request))))
        return;
    if (m->entry == RAFT_REQUEST_AUTH_ENABLE) {
        struct enabling *e = arena_alloc(&call->arena, sizeof(*e));
        *e = (struct enabling){.api = arg, .call = call, .request = message};
        api_read(arg, call, false, enable_now, e);
        return;
    }
    if (!m->repeatable) {
        if (has_room(arg, call, m->entry))
            api_propose(arg, call, m->entry, message, 0);
        return;
    }
    struct auth_read *r = arena_alloc(&call->arena, sizeof(*r));
    *r = (struct auth_read){m->entry, message};
    api_read(arg, call, false, read_now, r);
}

/* ---- Jobs for the worker pool ---- */

/* A worker job that hashes or verifies a password, or signs a token. The job is allocated
 * separately because the call's memory is not wiped. */
struct pool_work {
    struct password_job job;
    struct rpc_call *call;
    struct secret name;
    struct secret password;
    uint32_t field;
    bool no_password;
    enum rc rc;
    struct secret hash; /* the stored hash to verify the password against */
    uint64_t revision;  /* the auth revision at which `hash` was read */
    uint8_t salt[PASSWORD_SALT_LEN];
    char made[PASSWORD_HASH_LEN + 1];
    /* the random part of a new simple token, if the Raft log gets only its digest */
    struct secret letters;
    uint64_t now_s;
    struct buf body; /* the encoded response, still without the token */
};

static struct pool_work *work_of(struct password_job *j)
{
    return CONTAINER_OF(j, struct pool_work, job);
}

static void pool_work_free(struct pool_work *w)
{
    password_job_fini(&w->job);
    secret_fini(&w->name);
    secret_fini(&w->password);
    secret_fini(&w->hash);
    secret_fini(&w->letters);
    secret_buf_fini(&w->body);
    secret_wipe(w->made, sizeof(w->made));
    free(w);
}

static void pool_refuse(struct pool_work *w, enum etcd_error e, const char *explain)
{
    rpc_fail_etcd(w->call, e, explain);
    pool_work_free(w);
}

static void job_refused(struct password_job *j, enum etcd_error e, const char *explain)
{
    pool_refuse(work_of(j), e, explain);
}

static bool job_is_gone(struct password_job *j)
{
    return rpc_gone(work_of(j)->call);
}

static struct pool_work *pool_work_new(struct api *a, struct rpc_call *call, struct slice name,
                                       struct slice password)
{
    static const struct password_job_ops ops = {.gone = job_is_gone, .reject = job_refused};
    struct pool_work *w = mem_zalloc(sizeof(*w));
    password_job_init(&w->job, a, &ops);
    w->call = call;
    w->name = secret_copy(name);
    w->password = secret_copy(password);
    rpc_message_done(call); /* wipes the request, which contains the password */
    return w;
}

/* ---- New passwords ---- */

static void hash_password(struct password_job *j)
{
    struct pool_work *w = work_of(j);
    w->rc =
        password_hash(secret_slice(&w->password), w->job.api->opt.bcrypt_cost, w->salt, w->made);
}

/* Propose the request with the base64-encoded hash in place of the password. */
static void propose_hashed(struct pool_work *w)
{
    struct pb_user_add_options options = {.no_password = w->no_password};
    struct buf hash = {0};
    struct buf request = {0};
    struct slice plain = {0};
    if (state_etcd_version(w->job.api->state) == 4)
        plain = secret_slice(&w->password);
    base64_encode(slice_str(w->made), &hash);
    if (w->field == RAFT_REQUEST_AUTH_USER_ADD) {
        struct pb_auth_user_add_request r = {.name = secret_slice(&w->name),
                                             .password = plain,
                                             .options = &options,
                                             .hashed_password = buf_slice(&hash)};
        wire_encode(&wire_auth_user_add_request, &r, &request);
    } else {
        struct pb_auth_user_change_password_request r = {
            .name = secret_slice(&w->name), .password = plain, .hashed_password = buf_slice(&hash)};
        wire_encode(&wire_auth_user_change_password_request, &r, &request);
    }
    api_propose(w->job.api, w->call, w->field, buf_slice(&request), 0);
    secret_buf_fini(&hash);
    secret_buf_fini(&request);
    pool_work_free(w);
}

static void password_hashed(struct password_job *j)
{
    struct pool_work *w = work_of(j);
    if (w->rc == RC_OK) {
        propose_hashed(w);
        return;
    }
    if (w->rc == RC_LIMIT)
        rpc_fail_etcd(w->call, ETCD_PASSWORD_TOO_LONG, NULL);
    else if (w->rc == RC_INVALID)
        rpc_fail(w->call, GRPC_INVALID_ARGUMENT, "etcdserver: invalid auth management",
                 "a password must not contain a NUL byte");
    else
        rpc_fail(w->call, GRPC_UNKNOWN, "bcrypt is not available",
                 "the system's libcrypt does not support bcrypt");
    pool_work_free(w);
}

/* Check that the caller may set passwords, before time is spent on hashing. The check is skipped
 * for a password that is too long, because etcd reports the length error first. */
static bool may_set_passwords(struct api *a, struct rpc_call *call, struct slice password)
{
    static const struct slice none = {0};
    struct auth_denial why = {0};
    struct auth_who who;
    if (password.n > PASSWORD_BYTES_MAX)
        return true;
    enum etcd_error e = access_caller(a, call, &who);
    if (e == ETCD_OK)
        e = auth_may(state_auth(a->state), &who, AUTH_ROOT, none, none, &why);
    if (e != ETCD_OK)
        access_deny(a, call, e, &why);
    return e == ETCD_OK;
}

static void take_password(struct api *a, struct rpc_call *call, uint32_t field, struct slice name,
                          struct slice password)
{
    if (!may_set_passwords(a, call, password))
        return;
    struct pool_work *w = pool_work_new(a, call, name, password);
    w->field = field;
    a->opt.random(w->salt, sizeof(w->salt));
    /* The workers are shared fairly among user names. Queue all new passwords under the empty name,
     * or an administrator who sets many users' passwords would get an unfair share. */
    password_job_wait(&w->job, (struct slice){0}, rpc_call_origin(call), hash_password,
                      password_hashed);
}

/* Add a user with a random hash that no known password matches. The hash has the usual format and
 * cost, so a failed login takes as long as for any other user. */
static void add_with_unset_password(struct api *a, struct rpc_call *call, struct slice name)
{
    static const char letters[] =
        "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    enum { SALT_END = 28 }; /* index of the last character of a bcrypt salt, which holds 2 bits */
    AUTO(buf_fini) struct buf hash = {0};
    AUTO(buf_fini) struct buf encoded = {0};
    AUTO(buf_fini) struct buf request = {0};
    uint8_t random[PASSWORD_HASH_LEN];
    a->opt.random(random, sizeof(random));
    random[SALT_END] &= 0x30;
    buf_printf(&hash, "$2a$%02u$", a->opt.bcrypt_cost);
    while (hash.n < PASSWORD_HASH_LEN)
        buf_append_u8(&hash, (uint8_t)letters[random[hash.n] % (sizeof(letters) - 1)]);
    base64_encode(buf_slice(&hash), &encoded);
    wire_encode(
        &wire_auth_user_add_request,
        &(struct pb_auth_user_add_request){.name = name, .hashed_password = buf_slice(&encoded)},
        &request);
    api_propose(a, call, RAFT_REQUEST_AUTH_USER_ADD, buf_slice(&request), 0);
}

void serve_user_add(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_auth_user_add_request r;
    if (!api_decode(call, &wire_auth_user_add_request, message, &r) ||
        !has_room(a, call, RAFT_REQUEST_AUTH_USER_ADD))
        return;
    if (!r.options || !r.options->no_password) {
        if (slice_is(r.hashed_password, UNSET_PASSWORD_MARK) && state_etcd_version(a->state) != 4)
            add_with_unset_password(a, call, r.name);
        else
            take_password(a, call, RAFT_REQUEST_AUTH_USER_ADD, r.name, r.password);
        return;
    }
    r.password = r.hashed_password = (struct slice){0}; /* keep any password out of the Raft log */
    struct buf request = {0};
    wire_encode(&wire_auth_user_add_request, &r, &request);
    api_propose(a, call, RAFT_REQUEST_AUTH_USER_ADD, buf_slice(&request), 0);
    buf_fini(&request);
}

void serve_user_change_password(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_auth_user_change_password_request r;
    if (!api_decode(call, &wire_auth_user_change_password_request, message, &r))
        return;
    if (r.password.n > 0)
        take_password(arg, call, RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD, r.name, r.password);
    else /* as in etcd, store the client's own hash; without one, no password matches */
        api_propose(arg, call, RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD, message, 0);
}

/* ---- Login ----
 *
 * If the auth revision changes between reading the password hash and applying the login entry, the
 * password is checked again, as in etcd's Authenticate. */

static void compare_password(struct password_job *j)
{
    struct pool_work *w = work_of(j);
    bool ok = password_matches(secret_slice(&w->password), secret_slice(&w->hash));
    w->rc = ok ? RC_OK : RC_PERMISSION;
}

static void check_password(struct pool_work *w);

/* Append the token field to an encoded AuthenticateResponse, then wipe and free `token`. */
static void append_token(struct buf *body, struct buf *token)
{
    buf_append_varint(body, 2 << 3 | 2); /* AuthenticateResponse.token */
    buf_append_varint(body, token->n);
    buf_append_slice(body, buf_slice(token));
    secret_buf_fini(token);
}

static void sign_token(struct password_job *j)
{
    struct pool_work *w = work_of(j);
    struct buf token = {0};
    w->rc = jwt_sign(w->job.api->opt.jwt, secret_slice(&w->name), w->revision, w->now_s, &token);
    append_token(&w->body, &token);
}

static void token_signed(struct password_job *j)
{
    struct pool_work *w = work_of(j);
    if (w->rc == RC_OK)
        rpc_reply(w->call, &w->body);
    else
        rpc_fail_etcd(w->call, ETCD_AUTH_FAILED, "the token could not be signed");
    pool_work_free(w);
}

static void logged_in(void *arg, struct state_reply *reply)
{
    struct pool_work *w = arg;
    struct api *a = w->job.api;
    struct clock *clock = a->opt.env->clock;
    if (reply->error != ETCD_OK) {
        buf_fini(&reply->body);
        pool_refuse(w, reply->error, NULL);
        return;
    }
    if (w->revision != auth_revision(state_auth(a->state))) {
        secret_buf_fini(&reply->body);
        check_password(w);
        return;
    }
    if (secret_slice(&w->letters).n > 0) {
        struct buf token = {0};
        simple_token_text(secret_slice(&w->letters), state_applied(a->state), &token);
        append_token(&reply->body, &token);
    }
    if (!a->opt.jwt) {
        rpc_reply(w->call, &reply->body);
        pool_work_free(w);
        return;
    }
    w->body = reply->body;
    w->now_s = clock->wall_ns(clock) / NS_PER_S;
    if (jwt_may_sign(a->opt.jwt))
        password_job_run(&w->job, sign_token, token_signed);
    else
        pool_refuse(w, ETCD_TOKEN_VERIFY_ONLY, NULL);
}

/* Generate a simple token, and append its digest to `out` for the Raft log. Below cluster feature
 * level 4, append the token's random text itself, because a member may run moat 0.2, which cannot
 * use the digest. */
static void draw_token(struct pool_work *w, struct buf *out)
{
    struct api *a = w->job.api;
    uint8_t random[SIMPLE_TOKEN_LETTERS];
    char letters[SIMPLE_TOKEN_LETTERS + 1];
    a->opt.random(random, sizeof(random));
    simple_token_letters(random, letters);
    secret_fini(&w->letters);
    if (state_level(a->state) >= LEVEL_4) {
        w->letters = secret_copy(slice_str(letters));
        simple_token_conceal(slice_str(letters), out);
    } else {
        buf_append_str(out, letters);
    }
    secret_wipe(letters, sizeof(letters));
    secret_wipe(random, sizeof(random));
}

static void log_failure(struct api *a, const struct rpc_call *call, struct slice user)
{
    user.n = user.n < LOGGED_NAME_MAX ? user.n : LOGGED_NAME_MAX;
    if (log_limit_first(&a->failed_logins, user, call->method->spec->path))
        log_warn(a->opt.env->log, a->failed_logins.event, "user", BYTES(user), "peer",
                 BYTES(rpc_call_peer(call)));
}

static void password_checked(struct password_job *j)
{
    struct pool_work *w = work_of(j);
    struct buf token = {0};
    if (w->rc != RC_OK) {
        log_failure(w->job.api, w->call, secret_slice(&w->name));
        pool_refuse(w, ETCD_AUTH_FAILED, NULL);
        return;
    }
    if (!w->job.api->opt.jwt)
        draw_token(w, &token);
    struct pb_internal_authenticate_request r = {.name = secret_slice(&w->name),
                                                 .simple_token = buf_slice(&token)};
    struct buf request = {0};
    wire_encode(&wire_internal_authenticate_request, &r, &request);
    api_propose_then(w->job.api, w->call, RAFT_REQUEST_AUTHENTICATE, buf_slice(&request), logged_in,
                     w);
    secret_buf_fini(&request);
    secret_buf_fini(&token);
}

static void check_password(struct pool_work *w)
{
    struct auth *auth = state_auth(w->job.api->state);
    struct slice hash;
    enum etcd_error e = auth_password_of(auth, secret_slice(&w->name), &hash);
    if (e != ETCD_OK) {
        pool_refuse(w, e, NULL);
        return;
    }
    secret_fini(&w->hash);
    w->hash = secret_copy(hash);
    w->revision = auth_revision(auth);
    password_job_wait(&w->job, secret_slice(&w->name), rpc_call_origin(w->call), compare_password,
                      password_checked);
}

static void login_now(struct api *a, struct rpc_call *call, void *request)
{
    const struct pb_authenticate_request *r = request;
    struct slice hash;
    enum etcd_error e = auth_password_of(state_auth(a->state), r->name, &hash);
    if (e != ETCD_OK) {
        if (e != ETCD_AUTH_NOT_ENABLED)
            log_failure(a, call, r->name);
        rpc_fail_etcd(call, e, NULL);
        return;
    }
    check_password(pool_work_new(a, call, r->name, r->password));
}

void serve_authenticate(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_authenticate_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (api_decode(call, &wire_authenticate_request, message, r))
        api_read(arg, call, false, login_now, r);
}
