/* link - one connection of the probe to an etcd server, and the meaning of the server's replies. */
#include "access/probe/link.h"

#include "core/base/backoff.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "etcd/client/client.h"
#include "net/fetch/request.h"

/* A server that refuses a client after a TLS 1.3 handshake can reset the connection before its
 * alert is read. */
#define CONNECT_ATTEMPTS 5

static struct probe_answer failure(struct probe_link *l, enum probe_outcome outcome,
                                   const char *fmt, ...) PRINTF(3, 4);

static struct probe_answer failure(struct probe_link *l, enum probe_outcome outcome,
                                   const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *why = mem_vprintf(fmt, args);
    va_end(args);
    return (struct probe_answer){outcome, ETCD_ERROR_COUNT, arena_string(l->arena, slice_str(why))};
}

/* Returns false once the deadline has passed. */
static bool wait_until(struct probe_link *l, uint64_t deadline_ns)
{
    if (blocking_now_ns() >= deadline_ns)
        return false;
    (void)blocking_loop_wait(l->loop, deadline_ns, -1);
    return true;
}

/* Wait before a request is repeated. Returns false if there is no time left. */
static bool pause_before_retry(struct probe_link *l, struct backoff *b, uint64_t deadline_ns)
{
    uint64_t until = blocking_deadline(backoff_next(b, PROBE_RETRY_MS_MIN, PROBE_RETRY_MS_MAX));
    if (until >= deadline_ns)
        return false;
    while (wait_until(l, until))
        continue;
    return true;
}

/* ---- Connecting ---- */

/* The error begins with the server's address. */
static enum rc connect_once(struct probe_link *l, uint64_t deadline_ns, struct err *err)
{
    client_conn_free(l->conn);
    l->conn = client_conn_new(
        l->loop->io, l->to,
        &(struct client_conn_options){.recv_max = PROBE_RESPONSE_MAX, .tls = l->context});
    enum rc rc;
    while ((rc = client_conn_state(l->conn, err)) == RC_AGAIN)
        if (!wait_until(l, deadline_ns))
            return err_set(err, RC_TIMEOUT, "%s: %s", l->to->text, client_conn_missing(l->conn));
    return rc;
}

static bool demands_certificate(const struct probe_link *l, const char *why)
{
    return l->to->tls && !*l->tls.cert &&
           (strstr(why, "certificate required") || strstr(why, "bad certificate") ||
            strstr(why, "client certificate"));
}

enum rc probe_link_open(struct probe_link *l, struct err *err)
{
    if (l->to->tls && !(l->context = client_tls_new(&l->tls, err)))
        return RC_INVALID;
    uint64_t deadline_ns = blocking_deadline(l->timeout_ms);
    struct backoff backoff = {0};
    for (unsigned attempt = 1;; attempt++) {
        struct err why = {0};
        enum rc rc = connect_once(l, deadline_ns, &why);
        if (rc == RC_OK)
            return rc;
        if (demands_certificate(l, why.text))
            return err_set(err, RC_PERMISSION, "the server requires a client certificate");
        if (rc != RC_CLOSED || !l->to->tls || attempt == CONNECT_ATTEMPTS ||
            !pause_before_retry(l, &backoff, deadline_ns))
            return err_set(err, RC_CLOSED, "cannot connect to %s", why.text);
    }
}

void probe_link_close(struct probe_link *l)
{
    client_conn_free(l->conn);
    tls_destroy(l->context);
    secret_buf_fini(&l->token);
    l->conn = NULL;
    l->context = NULL;
}

/* ---- gRPC ---- */

static struct probe_answer answer_of(struct probe_link *l, const struct client_status *s)
{
    AUTO(buf_fini) struct buf text = {0};
    client_status_print(s, &text);
    if (s->explain.n > 0)
        buf_printf(&text, " (%.*s)", (int)s->explain.n, (const char *)s->explain.p);
    struct probe_answer a = {OUTCOME_UNKNOWN, etcd_error_of(buf_slice(&s->text)),
                             arena_string(l->arena, buf_slice(&text))};
    /* etcd 3.4's maintenance calls pass on the errors of its auth package untranslated. */
    if (slice_is(buf_slice(&s->text), "auth: permission denied"))
        a.error = ETCD_PERMISSION_DENIED;
    else if (slice_is(buf_slice(&s->text), "auth: user name is empty"))
        a.error = ETCD_USER_EMPTY;
    else if (slice_is(buf_slice(&s->text), "auth: user not found"))
        a.error = ETCD_USER_NOT_FOUND;
    else if (a.error == ETCD_OK)
        a.error = ETCD_ERROR_COUNT;
    if (a.error == ETCD_PERMISSION_DENIED || a.error == ETCD_USER_EMPTY ||
        a.error == ETCD_USER_NOT_FOUND)
        a.outcome = OUTCOME_DENIED;
    else if (s->code == GRPC_UNIMPLEMENTED && s->http == 0)
        a.outcome = OUTCOME_UNSERVED;
    return a;
}

static struct client_call *send_request(struct probe_link *l, enum wire_method_id m,
                                        const void *request)
{
    struct client_header headers[2];
    size_t n = 0;
    if (l->nameless)
        headers[n++] = (struct client_header){"grpcgateway-accept", SLICE_LIT("*/*")};
    else if (l->token.n > 0)
        headers[n++] = (struct client_header){"token", buf_slice(&l->token)};
    struct client_call *call = client_call_new(l->conn, wire_methods[m].path, headers, n);
    struct buf message = {0};
    secret_buf_reserve(&message, wire_encoded_len(wire_methods[m].request, request));
    wire_encode(wire_methods[m].request, request, &message);
    client_call_send(call, buf_slice(&message));
    client_call_finish(call);
    secret_buf_fini(&message);
    return call;
}

static struct probe_answer call_once(struct probe_link *l, enum wire_method_id m,
                                     const void *request, void *response, uint64_t deadline_ns)
{
    struct err err = {0};
    if (client_conn_state(l->conn, &err) != RC_OK) {
        l->broken = failure(l, OUTCOME_UNKNOWN, "the connection was lost: %s", err.text).why;
        return (struct probe_answer){OUTCOME_UNKNOWN, ETCD_ERROR_COUNT, l->broken};
    }
    struct client_call *call = send_request(l, m, request);
    AUTO(secret_buf_fini) struct buf reply = {0};
    struct probe_answer a = {OUTCOME_ALLOWED};
    enum rc rc;
    while ((rc = client_call_next(call, &reply)) == RC_AGAIN && wait_until(l, deadline_ns))
        continue;
    if (rc == RC_AGAIN) {
        a = failure(l, OUTCOME_UNKNOWN, "the server did not answer within --command-timeout");
        l->broken = a.why;
    } else if (rc != RC_OK) {
        a = answer_of(l, client_call_status(call));
    } else if (response &&
               wire_decode(wire_methods[m].response, arena_copy(l->arena, buf_slice(&reply)),
                           l->arena, response) != RC_OK) {
        a = failure(l, OUTCOME_UNKNOWN, "the server's response is malformed");
    }
    client_call_free(call);
    return a;
}

struct probe_answer probe_link_call(struct probe_link *l, enum wire_method_id m,
                                    const void *request, void *response)
{
    uint64_t deadline_ns = blocking_deadline(l->timeout_ms);
    struct backoff backoff = {0};
    while (!l->broken) {
        struct probe_answer a = call_once(l, m, request, response, deadline_ns);
        if (a.error == ETCD_TIMEOUT || a.error == ETCD_NO_LEADER || a.error == ETCD_NOT_PROPOSED)
            l->broken = a.why;
        if (a.error != ETCD_REQUEST_TOO_MANY_REQUESTS && a.error != ETCD_LEADER_CHANGED)
            return a;
        /* A connection that exceeds the user's limit is closed after the refusal. */
        if (!pause_before_retry(l, &backoff, deadline_ns) ||
            client_conn_state(l->conn, NULL) != RC_OK)
            l->broken = a.why;
    }
    return (struct probe_answer){OUTCOME_UNKNOWN, ETCD_ERROR_COUNT, l->broken};
}

/* ---- HTTP ---- */

static struct probe_answer answer_of_page(struct probe_link *l, unsigned status, const char *body)
{
    static const enum etcd_error denials[] = {ETCD_PERMISSION_DENIED, ETCD_USER_EMPTY,
                                              ETCD_USER_NOT_FOUND};
    if (status == 200)
        return (struct probe_answer){OUTCOME_ALLOWED};
    for (size_t i = 0; i < ARRAY_LEN(denials); i++)
        if (strstr(body, etcd_error_text(denials[i])))
            return (struct probe_answer){OUTCOME_DENIED, denials[i], etcd_error_text(denials[i])};
    if (status == 400 && strstr(body, "CommonName"))
        return failure(l, OUTCOME_DENIED, "the gateway refuses certificates with a common name");
    if (status == 401 || status == 403)
        return failure(l, OUTCOME_DENIED, "HTTP status %u", status);
    if (status == 404 || status == 405 || status == 415)
        return failure(l, OUTCOME_UNSERVED, "the server does not serve this path");
    if (status == 429 || strstr(body, etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS)))
        return (struct probe_answer){OUTCOME_UNKNOWN, ETCD_REQUEST_TOO_MANY_REQUESTS,
                                     etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS)};
    return failure(l, OUTCOME_UNKNOWN, "HTTP status %u%s", status,
                   status / 100 == 3 ? "; the probe follows no redirect" : "");
}

static struct probe_answer fetch_once(struct probe_link *l, const struct fetch_request_options *opt,
                                      uint64_t deadline_ns, const char **body)
{
    struct fetch_request *r = fetch_request_new(l->loop->io, l->to, opt);
    struct probe_answer a;
    while (r->rc == RC_AGAIN && wait_until(l, deadline_ns))
        continue;
    *body = arena_string(l->arena, buf_slice(&r->body));
    if (r->rc == RC_OK)
        a = answer_of_page(l, r->status, *body);
    else if (r->rc == RC_AGAIN)
        a = failure(l, OUTCOME_UNKNOWN, "the server did not answer within --command-timeout");
    else if (r->unreachable || r->status != 0)
        a = failure(l, OUTCOME_UNKNOWN, "%s", r->why.text);
    else /* with --listen-client-http-urls, this port speaks only gRPC */
        a = failure(l, OUTCOME_UNSERVED, "this port does not answer HTTP/1.1");
    fetch_request_free(r);
    return a;
}

struct probe_answer probe_link_fetch(struct probe_link *l, const char *path, const char *json,
                                     const char **body)
{
    struct tls_options tls = l->tls;
    struct err err = {0};
    tls.protocols = "http/1.1";
    *body = "";
    if (l->broken)
        return (struct probe_answer){OUTCOME_UNKNOWN, ETCD_ERROR_COUNT, l->broken};
    const struct fetch_request_options opt = {.method = json ? "POST" : "GET",
                                              .target = slice_str(path),
                                              .content_type = json ? "application/json" : NULL,
                                              .body = slice_str(json ? json : ""),
                                              .response_max = PROBE_RESPONSE_MAX,
                                              .tls =
                                                  l->to->tls ? client_tls_new(&tls, &err) : NULL};
    if (l->to->tls && !opt.tls)
        return failure(l, OUTCOME_UNKNOWN, "%s", err.text);
    uint64_t deadline_ns = blocking_deadline(l->timeout_ms);
    struct backoff backoff = {0};
    struct probe_answer a;
    do
        a = fetch_once(l, &opt, deadline_ns, body);
    while (a.error == ETCD_REQUEST_TOO_MANY_REQUESTS &&
           pause_before_retry(l, &backoff, deadline_ns));
    tls_destroy(opt.tls);
    return a;
}
