#include "doctor/cluster/target.h"
#include "wire/table.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "net/fetch/get.h"

#include <stdio.h>
#include <stdlib.h>

/* A connection attempt may continue through several runs for this long. */
#define CONNECT_NS   (5 * (uint64_t)NS_PER_S)
#define RESPONSE_MAX (4u << 20)
/* A moat server explains a delay just before the deadline that it was given. */
#define EXPLAIN_MS 100u

struct target *target_new(struct target_shared *shared, struct slice url, bool given)
{
    struct target *t = mem_zalloc(sizeof(*t));
    t->shared = shared;
    t->given = given;
    fetch_endpoint_parse(url, &t->at);
    t->at.tls = t->at.tls || (t->at.bare && shared->opt->connect.secure);
    shared->given_tls |= given && t->at.tls;
    list_init(&t->idle_pages);
    return t;
}

static void disconnect(struct target *t)
{
    client_conn_free(t->conn);
    t->conn = NULL;
    t->connected = false;
    fetch_request_close_idle(&t->idle_pages);
}

static void free_pages(struct target *t)
{
    fetch_request_free(t->page);
    fetch_request_free(t->v2_page);
    t->page = t->v2_page = NULL;
    t->page_with_token = false;
}

static void forget_run(struct target *t)
{
    for (enum question_id id = 0; id < ASK_COUNT; id++)
        target_forget(t, id);
    free_pages(t);
    t->page_took_ns = 0;
    t->failure = (struct err){0};
}

void target_free(struct target *t)
{
    forget_run(t);
    disconnect(t);
    handshake_fini(&t->handshake);
    fetch_endpoint_fini(&t->at);
    secret_buf_fini(&t->token);
    free(t);
}

/* ---- Connecting ---- */

static bool load_tls(struct target_shared *shared)
{
    struct tls_options opt = shared->opt->connect.tls;
    if (!shared->grpc_tls && shared->tls_error.rc == RC_OK)
        shared->grpc_tls = client_tls_new(&opt, &shared->tls_error);
    opt.protocols = "http/1.1";
    if (!shared->page_tls && shared->tls_error.rc == RC_OK)
        shared->page_tls = client_tls_new(&opt, &shared->tls_error);
    return shared->grpc_tls && shared->page_tls;
}

void target_begin(struct target *t)
{
    forget_run(t);
    enum rc rc = t->conn ? client_conn_state(t->conn, NULL) : RC_CLOSED;
    if (rc == RC_OK || (rc == RC_AGAIN && blocking_now_ns() - t->dialed_ns < CONNECT_NS))
        return;
    disconnect(t);
    if (t->at.tls && !load_tls(t->shared)) {
        t->failure = t->shared->tls_error;
        return;
    }
    t->dialed_ns = blocking_now_ns();
    t->conn = client_conn_new(
        t->shared->loop, &t->at,
        &(struct client_conn_options){.recv_max = RESPONSE_MAX, .tls = t->shared->grpc_tls});
}

/* ---- Questions ---- */

bool target_is_trusted(const struct target *t)
{
    const struct survey_options *opt = t->shared->opt;
    if (t->given)
        return true;
    if (opt->trusts_members)
        return t->at.tls || !t->shared->given_tls;
    return t->at.tls && !opt->connect.tls.skip_verify;
}

bool question_is_denied(const struct question *q)
{
    return q->status.code == GRPC_PERMISSION_DENIED ||
           client_status_is(&q->status, ETCD_USER_EMPTY) ||
           client_status_is_stale(buf_slice(&q->status.text));
}

static void send_question(struct target *t, struct question *q)
{
    struct slice token = t->token.n > 0 ? buf_slice(&t->token) : t->shared->opt->connect.token;
    uint64_t now = blocking_now_ns();
    uint64_t left_ms =
        t->shared->deadline_ns > now ? (t->shared->deadline_ns - now) / NS_PER_MS : 0;
    char timeout[32];
    left_ms = left_ms > 2 * (uint64_t)EXPLAIN_MS ? left_ms - EXPLAIN_MS : EXPLAIN_MS;
    /* PROTOCOL-HTTP2: at most eight digits. */
    snprintf(timeout, sizeof(timeout), "%um",
             (unsigned)(left_ms < 99999999u ? left_ms : 99999999u));
    const struct client_header headers[] = {{"grpc-timeout", slice_str(timeout)}, {"token", token}};
    q->with_token = token.n > 0 && q->method != METHOD_AUTHENTICATE && target_is_trusted(t);
    q->call =
        client_call_new(t->conn, wire_methods[q->method].path, headers, q->with_token ? 2 : 1);
    q->state = QUESTION_OPEN;
    q->answered = false;
    q->sent_ns = now;
    client_call_send(q->call, buf_slice(&q->request));
    client_call_finish(q->call);
}

void target_ask(struct target *t, enum question_id id, enum wire_method_id method,
                const void *request)
{
    struct question *q = &t->questions[id];
    if (q->state != QUESTION_UNASKED || !t->connected)
        return;
    q->method = method;
    secret_buf_reserve(&q->request, wire_encoded_len(wire_methods[method].request, request));
    wire_encode(wire_methods[method].request, request, &q->request);
    send_question(t, q);
}

void target_forget(struct target *t, enum question_id id)
{
    struct question *q = &t->questions[id];
    client_call_free(q->call);
    secret_buf_fini(&q->request);
    secret_buf_fini(&q->answer);
    client_status_fini(&q->status);
    *q = (struct question){0};
}

static void decode_answer(struct target *t, struct question *q)
{
    struct arena *arena = &t->shared->arena;
    const struct wire_message *type = wire_methods[q->method].response;
    void *response = arena_zalloc(arena, type->size);
    if (q->answered &&
        wire_decode(type, arena_copy(arena, buf_slice(&q->answer)), arena, response) == RC_OK)
        q->response = response;
    else
        client_status_set(&q->status, GRPC_INTERNAL, "the response cannot be decoded");
}

static void collect(struct target *t, struct question *q)
{
    enum rc rc;
    if (q->state != QUESTION_OPEN)
        return;
    while ((rc = client_call_next(q->call, &q->answer)) == RC_OK)
        q->answered = true;
    if (rc == RC_AGAIN)
        return;
    q->took_ns = blocking_now_ns() - q->sent_ns;
    q->state = QUESTION_OVER;
    client_status_copy(&q->status, client_call_status(q->call));
    client_call_free(q->call);
    q->call = NULL;
    if (q->status.code == GRPC_OK)
        decode_answer(t, q);
}

/* ---- Logging in ---- */

static void log_in(struct target *t)
{
    const struct survey_options *opt = t->shared->opt;
    if (opt->connect.user.n > 0 && opt->connect.token.n == 0 && target_is_trusted(t) &&
        t->shared->login_refusal.rc == RC_OK)
        target_ask(t, ASK_LOGIN, METHOD_AUTHENTICATE,
                   &(struct pb_authenticate_request){.name = opt->connect.user,
                                                     .password = opt->connect.password});
}

static void collect_login(struct target *t)
{
    struct question *q = &t->questions[ASK_LOGIN];
    if (q->state != QUESTION_OPEN)
        return;
    collect(t, q);
    if (q->state == QUESTION_OPEN)
        return;
    const struct pb_authenticate_response *response = q->response;
    t->auth_is_off = client_status_is(&q->status, ETCD_AUTH_NOT_ENABLED);
    secret_buf_fini(&t->token);
    if (response) {
        secret_buf_reserve(&t->token, response->token.n);
        buf_append_slice(&t->token, response->token);
    } else if (client_status_is(&q->status, ETCD_AUTH_FAILED) ||
               client_status_is(&q->status, ETCD_NO_PASSWORD_USER)) {
        err_set(&t->shared->login_refusal, RC_PERMISSION, "%.*s", (int)q->status.text.n,
                (const char *)q->status.text.p);
    }
}

/* A login needs a quorum, so questions do not wait for it unless the server demands it. */
static void collect_or_repeat(struct target *t, struct question *q)
{
    const struct question *login = &t->questions[ASK_LOGIN];
    bool was_open = q->state == QUESTION_OPEN;
    collect(t, q);
    if (was_open && q->state == QUESTION_OVER && question_is_denied(q) &&
        (!q->with_token || client_status_is_stale(buf_slice(&q->status.text)))) {
        log_in(t);
        if (login->state == QUESTION_OPEN ||
            (login->response && q->sent_ns < login->sent_ns + login->took_ns))
            q->state = QUESTION_AWAITS_LOGIN;
    }
    if (q->state != QUESTION_AWAITS_LOGIN || login->state == QUESTION_OPEN)
        return;
    if (t->connected && (login->response || t->auth_is_off))
        send_question(t, q);
    else
        q->state = QUESTION_OVER;
}

/* ---- A run ---- */

static struct fetch_request *fetch(struct target *t, const char *path, struct slice token)
{
    return fetch_request_new(t->shared->loop, &t->at,
                             &(struct fetch_request_options){.method = "GET",
                                                             .target = slice_str(path),
                                                             .authorization = token,
                                                             .response_max = FETCH_GET_MAX,
                                                             .tls = t->shared->page_tls,
                                                             .kept = &t->idle_pages});
}

bool target_was_dropped(const struct target *t)
{
    return t->failure.rc == RC_END || t->failure.rc == RC_CLOSED;
}

void target_fetch_metrics(struct target *t)
{
    struct slice token = {0};
    /* A cluster with tenants shows its metrics only to users. */
    if (t->page && t->page->rc == RC_OK && t->page->status == 401 && !t->page_with_token &&
        target_is_trusted(t))
        token = t->token.n > 0 ? buf_slice(&t->token) : t->shared->opt->connect.token;
    if ((t->page && token.n == 0) || !(t->connected || target_was_dropped(t)))
        return;
    fetch_request_free(t->page);
    t->page_with_token = token.n > 0;
    t->page_took_ns = 0;
    t->page_sent_ns = blocking_now_ns();
    t->page = fetch(t, "/metrics", token);
}

void target_fetch_v2(struct target *t)
{
    if (!t->v2_page && t->connected)
        t->v2_page = fetch(t, "/v2/keys/moat-doctor", (struct slice){0});
}

void target_advance(struct target *t)
{
    enum rc rc = t->conn ? client_conn_state(t->conn, &t->failure) : RC_CLOSED;
    t->connected = rc == RC_OK;
    if (t->token.n == 0 && !t->auth_is_off)
        log_in(t);
    collect_login(t);
    for (enum question_id id = ASK_LOGIN + 1; id < ASK_COUNT; id++)
        collect_or_repeat(t, &t->questions[id]);
    if (t->page && t->page->status != 0 && t->page_took_ns == 0)
        t->page_took_ns = blocking_now_ns() - t->page_sent_ns;
    (void)handshake_advance(&t->handshake);
}

bool target_is_waiting(const struct target *t)
{
    for (enum question_id id = 0; id < ASK_COUNT; id++)
        if (t->questions[id].state == QUESTION_OPEN)
            return true;
    return (!t->connected && t->failure.rc == RC_OK) || (t->page && t->page->rc == RC_AGAIN) ||
           (t->v2_page && t->v2_page->rc == RC_AGAIN) || t->handshake.dial;
}

void target_end(struct target *t)
{
    bool silent = t->questions[ASK_STATUS].state == QUESTION_OPEN;
    for (enum question_id id = 0; id < ASK_COUNT; id++) {
        struct question *q = &t->questions[id];
        silent = silent && q->state != QUESTION_OVER;
        if (q->state == QUESTION_OPEN)
            client_status_set(&q->status, GRPC_DEADLINE_EXCEEDED, "no answer");
        if (q->state != QUESTION_UNASKED)
            q->state = QUESTION_OVER;
        client_call_free(q->call);
        q->call = NULL;
    }
    handshake_stop(&t->handshake);
    if (t->conn && !t->connected)
        err_set(&t->failure, RC_TIMEOUT, "%s", client_conn_missing(t->conn));
    if (!silent)
        return;
    /* The server may have vanished without closing the connection. */
    err_set(&t->failure, RC_TIMEOUT, "no answer");
    free_pages(t);
    disconnect(t);
}
