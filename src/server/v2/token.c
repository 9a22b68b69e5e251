#include "server/v2/token.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "db/member/v2.h"
#include "db/state/members.h"
#include "db/state/v2.h"
#include "db/v2store/store.h"
#include "server/v2/gate.h"
#include "server/v2/keys.h"
#include "server/v2/rights.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define REGISTRY "/_etcd/registry"
#define FAILED   "Unable to generate token"

struct token { /* allocated in the call's arena; call->path is the token's directory */
    struct v2_call *call;
    struct slice origin; /* "https://host:port" */
    char size[4];
    struct member_proposal steps[2]; /* two writes: the directory, then its size key */
};

static void reject_token_request(struct v2_call *call, unsigned status, const char *why)
{
    AUTO(mem_free_at) char *text = mem_printf(FAILED ": %s", why);
    v2_call_refuse_text(call, status, text, NULL);
}

/* ---- Writing the token: the directory first, so that it expires even without a size ---- */

/* Check the result of a write. On failure, end the call and return false. */
static bool is_done(struct token *t, struct state_reply *reply)
{
    buf_fini(&reply->body);
    if (reply->error != ETCD_OK)
        reject_token_request(t->call, 500, etcd_error_text(reply->error));
    else if (reply->v2.code != V2_OK)
        reject_token_request(t->call, 500,
                             "cannot create the token: " REGISTRY
                             " or its parent is a key, not a directory, in the v2 store");
    return reply->error == ETCD_OK && reply->v2.code == V2_OK;
}

static void propose(struct token *t, struct member_proposal *p, struct v2_request r)
{
    struct api *a = t->call->api;
    r.method = V2_PUT;
    r.prev_exist = V2_EXIST_NO;
    r.user = t->call->http ? v2_login_user(t->call) : (struct slice){0};
    r.now_ns = (int64_t)a->opt.env->clock->wall_ns(a->opt.env->clock);
    r.expiration_ns = r.dir ? v2_expiration(r.now_ns, V2_TOKEN_TTL_S) : 0;
    /* Only the write of the directory records the version of the users and roles. Its authorization
     * also covers the second write, of the size key. */
    if (r.dir)
        state_v2_note_rights(a->state, &r);
    (void)member_propose_v2(a->member, p, &r, t->call->origin);
}

static void on_size(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct token *t = CONTAINER_OF(p, struct token, steps[1]);
    struct v2_reply answer = {.type = "text/plain; charset=utf-8"};
    (void)why;
    if (!is_done(t, reply))
        return;
    buf_append_slice(&answer.body, t->origin);
    buf_append_str(&answer.body, "/v2/keys");
    buf_append_slice(&answer.body, t->call->path);
    v2_call_answer(t->call, &answer);
}

static void on_late(struct token *t)
{
    struct v2_reply answer = {.status = 500, .type = "text/plain; charset=utf-8"};
    buf_printf(&answer.body, FAILED ": %s\n", etcd_error_text(ETCD_TIMEOUT));
    v2_call_answer_early(t->call, &answer);
}

static void on_size_late(struct member_proposal *p, enum member_why why)
{
    (void)why;
    on_late(CONTAINER_OF(p, struct token, steps[1]));
}

static void on_directory_late(struct member_proposal *p, enum member_why why)
{
    (void)why;
    on_late(CONTAINER_OF(p, struct token, steps[0]));
}

static void on_directory(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    static const struct member_proposal_ops ops = {.done = on_size, .late = on_size_late};
    struct token *t = CONTAINER_OF(p, struct token, steps[0]);
    AUTO(buf_fini) struct buf path = {0};
    (void)why;
    if (reply->v2.code == V2_TEST_FAILED) {
        buf_fini(&reply->body);
        if (!v2_gate_retry(t->call, t))
            reject_token_request(t->call, 500, V2_GATE_RETRIES_EXHAUSTED);
        return;
    }
    if (!is_done(t, reply))
        return;
    if (!t->call->http) { /* the client is gone, so nobody will use the token */
        v2_call_end(t->call, false);
        return;
    }
    buf_append_slice(&path, t->call->path);
    buf_append_str(&path, "/_config/size");
    t->steps[1].ops = &ops;
    propose(t, &t->steps[1],
            (struct v2_request){.path = buf_slice(&path), .value = slice_str(t->size)});
}

/* ---- The request ---- */

static bool read_size(struct v2_call *call, struct token *t)
{
    const struct rpc_http_request *http = call->http;
    struct form form = {0};
    uint64_t size = V2_TOKEN_SIZE;
    if (!slice_eq_fold(http->method, SLICE_LIT("GET")))
        form_parse_body(&form, http_request_header(http->head, "content-type"), http->body,
                        &call->arena);
    form_parse(&form, http->query, &call->arena);
    struct slice text = form_value(&form, "size");
    if (form.error || http->too_large ||
        (text.n > 0 && value_uint(text, VALUE_ONES, MEMBERS_MAX, &size, NULL) != RC_OK))
        return false;
    snprintf(t->size, sizeof(t->size), "%u", (unsigned)size);
    return size > 0;
}

/* Report whether another site's web page caused this request. For an image or a link, a browser
 * sends no Origin header, so check Sec-Fetch-Site (Fetch Metadata). Over plain HTTP, browsers send
 * Sec-Fetch-Site only to loopback addresses, so fall back to Referer. */
static bool is_of_another_page(const struct http_request *head)
{
    struct slice site = http_request_header(head, "sec-fetch-site");
    if (http_request_header(head, "origin").p)
        return false; /* requests with an Origin are checked against --cors */
    if (site.p)
        return !slice_eq(site, SLICE_LIT("none")) && !slice_eq(site, SLICE_LIT("same-origin"));
    return http_request_header(head, "referer").p;
}

/* Report whether the client used HTTPS. X-Forwarded-Proto is trusted from any sender, because it
 * affects only that sender's response and cannot downgrade it to HTTP. With several proxies, the
 * first value comes from the proxy nearest to the client. */
static bool came_by_https(const struct rpc_http_request *http)
{
    struct slice said = http_request_header(http->head, "x-forwarded-proto");
    return http->peer->tls ||
           slice_eq_fold(text_trim_blanks(slice_before(said, ',')), SLICE_LIT("https"));
}

/* Build t->origin from the Host header. Allow only the characters of a host and port, because users
 * paste the response into command lines. */
static bool read_origin(struct v2_call *call, struct token *t)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789.-_:[]";
    struct slice host = call->http->head->authority;
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < host.n; i++)
        if (!memchr(allowed, host.p[i] >= 'A' && host.p[i] <= 'Z' ? 'a' : host.p[i],
                    sizeof(allowed) - 1))
            return false;
    buf_append_str(&text, came_by_https(call->http) ? "https://" : "http://");
    buf_append_slice(&text, host);
    t->origin = arena_copy(&call->arena, buf_slice(&text));
    return host.n > 0;
}

static bool has_room(struct api *a)
{
    return v2_children(state_v2(a->state), V2_KEYS, SLICE_LIT(REGISTRY), V2_TOKENS_MAX) <
           V2_TOKENS_MAX;
}

static void choose_path(struct v2_call *call)
{
    uint64_t random[2];
    char path[sizeof(REGISTRY "/") + 32];
    call->api->opt.random(random, sizeof(random));
    snprintf(path, sizeof(path), REGISTRY "/%016" PRIx64 "%016" PRIx64, random[0], random[1]);
    call->path = arena_copy(&call->arena, slice_str(path));
}

static void not_caught_up(struct v2_call *call, enum etcd_error e, const char *explain)
{
    (void)explain;
    reject_token_request(call, 500, etcd_error_text(e));
}

void v2_token_serve(struct v2_call *call)
{
    static const struct member_proposal_ops ops = {.done = on_directory, .late = on_directory_late};
    if (!call->v2->caught_up) {
        v2_gate_catch_up(call, not_caught_up);
        return;
    }
    struct token *t = arena_zalloc(&call->arena, sizeof(*t));
    t->call = call;
    t->steps[0].ops = &ops;
    bool sized = read_size(call, t);
    choose_path(call);
    call->method = V2_CALL_PUT; /* authorize as a write, because even a GET creates a token */
    if (call->http->foreign) {
        reject_token_request(call, 403, "the request's origin is not allowed by --cors");
    } else if (is_of_another_page(call->http->head)) {
        reject_token_request(
            call, 403,
            "cross-site browser requests are not allowed; enter the URL directly, or use curl");
    } else if (!v2_rights_key(call, true)) {
        v2_rights_log_key(call);
        reject_token_request(
            call, 401,
            "Insufficient credentials: this request needs write permission on " REGISTRY "/*");
    } else if (!sized) {
        _Static_assert(MEMBERS_MAX == 64, "the sentence");
        reject_token_request(call, 400, "size must be the number of members, from 1 to 64");
    } else if (!read_origin(call, t)) {
        reject_token_request(
            call, 400,
            "the Host header must contain the name that members use to reach this server");
    } else if (!has_room(call->api)) {
        reject_token_request(
            call, 429,
            "too many discovery tokens exist; wait until some expire, or delete some "
            "under " REGISTRY);
    } else {
        propose(t, &t->steps[0], (struct v2_request){.path = call->path, .dir = true});
    }
}
