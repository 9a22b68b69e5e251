#include "server/v2/login.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/crypto/digest.h"
#include "db/authz/password.h"
#include "server/v2/accounts.h"
#include "server/v2/rights.h"
#include "server/v3/access.h"
#include "server/v3/passwords.h"

#include <stdlib.h>

enum api_version { OF_V2, OF_V3, VERSIONS };

/* The input of a password check. Its SHA-256 digest is the key in the login cache, so the struct
 * must have no padding and must be zeroed before use. */
struct question {
    uint8_t secret[DIGEST_SHA256_LEN];
    uint8_t hash[VERSIONS][PASSWORD_HASH_LEN]; /* all zeros if there is no such user */
    uint8_t password[PASSWORD_BYTES_MAX];
    uint8_t password_n;
};

struct login {
    struct map_node node;
    struct list link; /* in v2_logins.known after a successful check */
    uint8_t digest[DIGEST_SHA256_LEN];
    bool matches[VERSIONS];
    struct check *check; /* the check in progress, or NULL if the result is cached */
};

struct check {
    struct password_job job;
    struct v2_logins *all;
    struct login *login;
    struct question question;
    struct buf user;
    struct buf peer; /* the address of the first client that sent this password */
    struct list waiters;
    bool matches[VERSIONS]; /* the result, written by the worker thread */
};

struct waiter_for_check { /* allocated in the call's arena */
    struct list link;
    struct v2_call *call;
    void (*then)(struct v2_call *call);
};

struct v2_logins {
    uint8_t secret[DIGEST_SHA256_LEN];
    struct map all;
    struct list known; /* cached logins, least recently used first */
    size_t known_n;
    size_t known_max;
};

/* ---- The login cache ---- */

static struct v2_logins *logins_of(struct v2_api *v2)
{
    if (!v2->logins) {
        v2->logins = mem_zalloc(sizeof(*v2->logins));
        v2->api->opt.random(v2->logins->secret, sizeof(v2->logins->secret));
        map_init(&v2->logins->all, v2->api->opt.env->rng);
        list_init(&v2->logins->known);
        v2->logins->known_max = V2_LOGINS_MAX;
    }
    return v2->logins;
}

static struct slice digest_of(const uint8_t *digest)
{
    return slice_of(digest, DIGEST_SHA256_LEN);
}

static struct login *find_login(const struct v2_logins *all, const uint8_t *digest)
{
    uint64_t hash = map_hash(&all->all, digest_of(digest));
    for (struct map_node *n = map_find(&all->all, hash); n; n = map_find_next(n)) {
        struct login *l = CONTAINER_OF(n, struct login, node);
        if (secret_eq(digest_of(l->digest), digest_of(digest)))
            return l;
    }
    return NULL;
}

static void forget(struct v2_logins *all, struct login *l)
{
    map_remove(&all->all, &l->node);
    free(l);
}

static void keep_no_more_than(struct v2_logins *all, size_t n)
{
    for (; all->known_n > n; all->known_n--)
        forget(all, CONTAINER_OF(list_pop(&all->known), struct login, link));
}

struct slice v2_login_user(const struct v2_call *call)
{
    const struct v2_who *proved = &call->who;
    struct auth_who who;
    if (!v2_rights_auth_enabled(call->api))
        return (struct slice){0};
    if (proved->token.p)
        return access_identify(call->api, proved->token, proved->name, &who) == ETCD_OK
                   ? who.user
                   : (struct slice){0};
    bool is_proved = !proved->claims || proved->v2_hash.n > 0 || proved->v3_hash.n > 0;
    return is_proved ? proved->name : (struct slice){0};
}

void v2_logins_limit(struct v2_api *v2, size_t n)
{
    logins_of(v2)->known_max = n;
}

void v2_logins_free(struct v2_api *v2)
{
    if (!v2->logins)
        return;
    keep_no_more_than(v2->logins, 0);
    map_fini(&v2->logins->all);
    secret_wipe(v2->logins, sizeof(*v2->logins));
    free(v2->logins);
}

/* ---- Checking a password ---- */

static struct check *check_of(struct password_job *j)
{
    return CONTAINER_OF(j, struct check, job);
}

static void note_proved(struct v2_call *call, const struct question *q, const bool *matches)
{
    if (matches[OF_V2])
        call->who.v2_hash = arena_copy(&call->arena, slice_of(q->hash[OF_V2], PASSWORD_HASH_LEN));
    if (matches[OF_V3])
        call->who.v3_hash = arena_copy(&call->arena, slice_of(q->hash[OF_V3], PASSWORD_HASH_LEN));
}

static struct waiter_for_check *next_waiter(struct check *c)
{
    struct list *at = list_pop(&c->waiters);
    if (!at)
        return NULL;
    struct waiter_for_check *w = CONTAINER_OF(at, struct waiter_for_check, link);
    w->call->user = NULL;
    w->call->closed = NULL;
    return w;
}

static void check_free(struct check *c)
{
    password_job_fini(&c->job);
    buf_fini(&c->user);
    buf_fini(&c->peer);
    secret_wipe(&c->question, sizeof(c->question));
    free(c);
}

static void compare(struct password_job *j)
{
    struct check *c = check_of(j);
    const struct question *q = &c->question;
    for (size_t i = 0; i < VERSIONS; i++)
        c->matches[i] = password_matches(slice_of(q->password, q->password_n),
                                         slice_of(q->hash[i], PASSWORD_HASH_LEN));
}

static void log_failure(struct api *a, struct slice user, struct slice peer)
{
    if (log_limit_first(&a->failed_logins, user, V2_RIGHTS_METHOD))
        log_warn(a->opt.env->log, a->failed_logins.event, "user", BYTES(user), "method",
                 STR(V2_RIGHTS_METHOD), "peer", BYTES(peer));
}

/* Handle the result of a password check. Failed logins are not cached, because they would evict
 * successful ones. */
static void compared(struct password_job *j)
{
    struct check *c = check_of(j);
    struct v2_logins *all = c->all;
    if (c->matches[OF_V2] || c->matches[OF_V3]) {
        memcpy(c->login->matches, c->matches, sizeof(c->matches));
        c->login->check = NULL;
        list_add_tail(&all->known, &c->login->link);
        all->known_n++;
        keep_no_more_than(all, all->known_max);
    } else {
        forget(all, c->login);
        log_failure(j->api, buf_slice(&c->user), buf_slice(&c->peer));
    }
    for (struct waiter_for_check *w; (w = next_waiter(c));) {
        note_proved(w->call, &c->question, c->matches);
        w->then(w->call);
    }
    check_free(c);
}

static void refused(struct password_job *j, enum etcd_error e, const char *explain)
{
    struct check *c = check_of(j);
    forget(c->all, c->login);
    for (struct waiter_for_check *w; (w = next_waiter(c));)
        v2_call_refuse(w->call, 503, etcd_error_text(e), explain, true);
    check_free(c);
}

static bool is_gone(struct password_job *j)
{
    return list_empty(&check_of(j)->waiters);
}

static void waiter_closed(struct v2_call *call)
{
    struct waiter_for_check *w = call->user;
    list_remove(&w->link);
    v2_call_end(call, false);
}

static void wait_for(struct check *c, struct v2_call *call, void (*then)(struct v2_call *call))
{
    struct waiter_for_check *w = arena_alloc(&call->arena, sizeof(*w));
    *w = (struct waiter_for_check){.call = call, .then = then};
    list_add_tail(&c->waiters, &w->link);
    call->user = w;
    call->closed = waiter_closed;
}

static void begin_check(struct v2_call *call, const struct question *q, const uint8_t *digest,
                        void (*then)(struct v2_call *call))
{
    static const struct password_job_ops ops = {.gone = is_gone, .reject = refused};
    struct v2_logins *all = call->v2->logins;
    struct check *c = mem_zalloc(sizeof(*c));
    c->all = all;
    c->login = mem_zalloc(sizeof(*c->login));
    c->login->check = c;
    memcpy(c->login->digest, digest, DIGEST_SHA256_LEN);
    map_add(&all->all, &c->login->node, map_hash(&all->all, digest_of(digest)));
    c->question = *q;
    buf_append_slice(&c->user, call->who.name);
    buf_append_slice(&c->peer, call->http->peer->address);
    list_init(&c->waiters);
    wait_for(c, call, then);
    password_job_init(&c->job, call->api, &ops);
    password_job_wait(&c->job, buf_slice(&c->user), call->origin, compare, compared);
}

/* ---- Authenticating a request ---- */

/* Copy the user's v2 and v3 password hashes into *q. Return false if no user with that name has a
 * password. */
static bool find_hashes(struct v2_call *call, struct question *q)
{
    struct api *a = call->api;
    struct slice hash[VERSIONS] = {0};
    struct v2_user user;
    bool found = false;
    if (!v2_rights_is_closed(a) &&
        v2_accounts_user(state_v2(a->state), call->who.name, &call->arena, &user))
        hash[OF_V2] = user.password;
    if (auth_password_of(state_auth(a->state), call->who.name, &hash[OF_V3]) != ETCD_OK)
        hash[OF_V3].n = 0;
    for (size_t i = 0; i < VERSIONS; i++) {
        if (hash[i].n == PASSWORD_HASH_LEN) {
            memcpy(q->hash[i], hash[i].p, PASSWORD_HASH_LEN);
            found = true;
        }
    }
    return found;
}

/* Decode the base64 NAME:PASSWORD pair of HTTP Basic authentication. */
static bool read_basic(struct v2_call *call, struct slice encoded, struct question *q)
{
    AUTO(secret_buf_fini) struct buf pair = {0};
    secret_buf_reserve(&pair, encoded.n + 1);
    if (base64_decode(encoded, &pair) != RC_OK)
        return false;
    const uint8_t *colon = memchr(pair.p, ':', pair.n);
    if (!colon)
        return false;
    call->who.name = arena_copy(&call->arena, slice_of(pair.p, (size_t)(colon - pair.p)));
    size_t n = pair.n - call->who.name.n - 1;
    q->password_n = (uint8_t)(n < PASSWORD_BYTES_MAX ? n : PASSWORD_BYTES_MAX);
    memcpy(q->password, colon + 1, q->password_n);
    return true;
}

static void log_in(struct v2_call *call, struct question *q, void (*then)(struct v2_call *call))
{
    struct v2_logins *all = logins_of(call->v2);
    uint8_t digest[DIGEST_SHA256_LEN];
    memcpy(q->secret, all->secret, sizeof(q->secret));
    digest_sha256(slice_of(q, sizeof(*q)), digest);
    struct login *l = find_login(all, digest);
    if (!l) {
        begin_check(call, q, digest, then);
    } else if (l->check) {
        wait_for(l->check, call, then);
    } else {
        list_remove(&l->link);
        list_add_tail(&all->known, &l->link);
        note_proved(call, q, l->matches);
        then(call);
    }
}

void v2_login(struct v2_call *call, bool verify, void (*then)(struct v2_call *call))
{
    const struct slice basic = SLICE_LIT("Basic ");
    const struct slice bearer = SLICE_LIT("Bearer ");
    struct slice header = http_request_header(call->http->head, "authorization");
    call->who = (struct v2_who){.claims = header.n > 0};
    if (header.n == 0) {
        struct slice name = rpc_http_user(call->http);
        call->who.name = name.n > 0 ? arena_copy(&call->arena, name) : name;
        then(call);
    } else if (!slice_has_prefix_fold(header, basic)) {
        size_t skipped = slice_has_prefix_fold(header, bearer) ? bearer.n : 0;
        call->who.token = arena_copy(&call->arena, slice_skip(header, skipped));
        then(call);
    } else {
        struct question q = {0};
        if (verify && read_basic(call, slice_skip(header, basic.n), &q) && find_hashes(call, &q))
            log_in(call, &q, then);
        else
            then(call);
        secret_wipe(&q, sizeof(q));
    }
}
