#include "etcd/client/connector.h"

#include "core/base/mem.h"
#include "net/io/tunneled.h"

#include <stdlib.h>

#define DOUBLINGS_MAX 3u

static void on_timer(struct timer *t)
{
    const struct connector *k = CONTAINER_OF(t, struct connector, timer);
    if (k->opt->changed)
        k->opt->changed(k->opt->arg);
}

static void set_endpoints(struct connector *k, const struct slice *urls, size_t n)
{
    for (size_t i = 0; i < k->count; i++)
        fetch_endpoint_fini(&k->endpoints[i]);
    free(k->endpoints);
    k->count = n;
    k->endpoints = n > 0 ? mem_calloc(n, sizeof(*k->endpoints)) : NULL;
    for (size_t i = 0; i < n; i++) {
        struct fetch_endpoint *at = &k->endpoints[i];
        fetch_endpoint_parse(urls[i], at);
        at->tls = at->tls || (at->bare && k->opt->secure);
    }
}

void connector_init(struct connector *k, struct io_loop *loop, const struct client_options *opt)
{
    *k = (struct connector){.loop = loop, .opt = opt, .timer.fire = on_timer};
    set_endpoints(k, opt->endpoints, opt->endpoints_n);
}

static void start_timer(struct connector *k, uint64_t ms)
{
    timer_start(io_loop_env(k->loop)->timers, &k->timer, blocking_deadline(ms));
}

static void stop_timer(struct connector *k)
{
    timer_stop(io_loop_env(k->loop)->timers, &k->timer);
}

static void drop(struct connector *k)
{
    client_call_free(k->health_check);
    client_conn_free(k->conn);
    k->health_check = NULL;
    k->conn = NULL;
    stop_timer(k);
}

void connector_fini(struct connector *k)
{
    drop(k);
    set_endpoints(k, NULL, 0);
}

void connector_reload(struct connector *k, size_t keep)
{
    struct connector old = *k;
    bool keeps = keep < k->opt->endpoints_n;
    if (keeps)
        k->conn = NULL;
    connector_fini(k);
    connector_init(k, old.loop, old.opt);
    /* Keep `turn`, the number of the current connection attempt. Calls from earlier attempts may
     * still be open. When such a call fails, its older number shows that the failure must be
     * ignored. */
    k->turn = old.turn;
    if (keeps) {
        k->conn = old.conn;
        k->used = old.used;
        k->at = keep;
    }
}

/* ---- Recording successes and failures ---- */

void connector_call_succeeded(struct connector *k)
{
    k->proven = true;
    k->failures = 0;
    k->troubled = k->rejection_reported = false;
}

/* Report a failure through opt->trouble, normally only once until a call succeeds. A certificate
 * error is reported even after another failure: when a certificate is revoked, the server first
 * closes the connection without a reason, and only the next handshake shows the cause. */
static void report_failure(struct connector *k, const char *sentence)
{
    bool rejected = k->rejection.rc != RC_OK;
    if (k->opt->trouble && !(rejected ? k->rejection_reported : k->troubled))
        k->opt->trouble(k->opt->arg, rejected ? k->rejection.text : sentence);
    k->troubled = true;
    k->rejection_reported |= rejected;
}

static void note_failure(struct connector *k, const char *sentence)
{
    if (++k->failures >= k->count)
        report_failure(k, sentence);
}

/* Set err to the current endpoint's name and the text of the status. */
static void refusal(const struct connector *k, const struct client_status *status, struct err *err)
{
    struct buf text = {0};
    client_status_print(status, &text);
    err_set(err, RC_CLOSED, "%s: %.*s", k->endpoints[k->at].text, (int)text.n,
            text.n ? (const char *)text.p : "");
    buf_fini(&text);
}

static enum rc no_answer(const struct connector *k, struct err *err)
{
    return err_set(err, RC_TIMEOUT, "%s: %s", k->endpoints[k->at].text,
                   client_conn_missing(k->conn));
}

void connector_call_failed(struct connector *k, unsigned turn, bool served,
                           const struct client_status *status)
{
    struct err err = {0};
    if (turn != k->turn)
        return;
    refusal(k, status, &err);
    /* `served` means that the server responded on this call before the call failed. The endpoint
     * was working, so count a success. If the retry fails too, that counts as a failure. */
    if (served)
        connector_call_succeeded(k);
    else
        note_failure(k, err.text);
    bool learner = client_status_is(status, ETCD_NOT_SUPPORTED_FOR_LEARNER);
    if ((status->code != GRPC_UNAVAILABLE && !learner) || k->count == 1)
        return;
    drop(k);
    k->at = (k->at + 1) % k->count;
    k->turn++;
}

/* ---- Connecting ---- */

/* Fetch a new list of endpoints. If it contains the endpoint that was tried last, continue with the
 * one after that; otherwise start with the first. */
static void update_endpoints(struct connector *k)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct slice *urls;
    size_t n = k->opt->list_endpoints(k->opt->arg, &arena, &urls);
    if (n == 0)
        return;
    const char *last = k->endpoints[(k->at + k->count - 1) % k->count].text;
    k->at = 0;
    for (size_t i = 0; i < n; i++)
        if (slice_is(urls[i], last))
            k->at = (i + 1) % n;
    set_endpoints(k, urls, n);
}

static void dial(struct connector *k)
{
    if (k->opt->list_endpoints && k->turn > 0)
        update_endpoints(k);
    const struct client_conn_options opt = {.keepalive_ms = k->opt->keepalive_ms,
                                            .keepalive_timeout_ms = k->opt->keepalive_timeout_ms,
                                            .recv_max = k->opt->recv_max,
                                            .turn = ++k->turn,
                                            .tls = k->opt->tls,
                                            .direct = k->opt->direct,
                                            .reload = k->turn > 1,
                                            .changed = k->opt->changed,
                                            .arg = k->opt->arg};
    k->conn = client_conn_new(k->loop, &k->endpoints[k->at], &opt);
    k->used = k->proven = k->patient = false;
    if (k->opt->dial_timeout_ms)
        start_timer(k, k->opt->dial_timeout_ms << k->doublings);
}

static bool has_time(const struct connector *k)
{
    return timer_active(&k->timer) || k->patient || k->opt->dial_timeout_ms == 0;
}

/* Check whether the connection is ready. If there are other endpoints, give up at the connect
 * timeout, so that a silent endpoint does not use up the caller's deadline. */
static enum rc await_preface(struct connector *k, struct err *err)
{
    enum rc rc = client_conn_state(k->conn, err);
    if (rc != RC_AGAIN || has_time(k))
        return rc;
    rc = no_answer(k, err);
    k->timed_out = k->count > 1;
    if (k->count > 1)
        return rc;
    note_failure(k, err->text);
    k->patient = true;
    return RC_AGAIN;
}

/* If there are other endpoints to try, first test this one with a gRPC health check. */
static enum rc check_health(struct connector *k, struct err *err)
{
    struct client_status status = {0};
    struct buf answer = {0};
    if (k->proven || k->count == 1)
        return RC_OK;
    if (!k->health_check) {
        k->health_check = client_call_new(k->conn, wire_methods[METHOD_HEALTH_CHECK].path, NULL, 0);
        client_send(k->health_check, METHOD_HEALTH_CHECK, &(struct pb_health_check_request){0});
        client_call_finish(k->health_check);
        if (k->opt->dial_timeout_ms)
            start_timer(k, k->opt->dial_timeout_ms);
    }
    enum rc rc = client_call_next(k->health_check, &answer);
    buf_fini(&answer);
    if (rc == RC_AGAIN && has_time(k))
        return rc;
    if (rc == RC_END)
        client_status_copy(&status, client_call_status(k->health_check));
    else if (rc == RC_AGAIN)
        client_status_set(&status, GRPC_UNAVAILABLE, "no answer");
    client_call_free(k->health_check);
    k->health_check = NULL;
    k->proven = status.code != GRPC_UNAVAILABLE;
    if (!k->proven)
        refusal(k, &status, err);
    client_status_fini(&status);
    return k->proven ? RC_OK : RC_CLOSED;
}

/* Switch to the next endpoint. After the last one, pause before the next round. */
static void next_endpoint(struct connector *k, const char *sentence)
{
    drop(k);
    note_failure(k, sentence);
    k->at = (k->at + 1) % k->count;
    if (++k->tried < k->count)
        return;
    k->tried = 0;
    /* An endpoint timed out through an SSH tunnel, so double the connect timeout. SSH adds round
     * trips, and on a slow link a fixed timeout might never be enough. */
    if (k->timed_out && !k->opt->direct && io_loop_is_tunneled(k->loop))
        k->doublings += k->doublings < DOUBLINGS_MAX;
    k->timed_out = false;
    start_timer(k, backoff_next(&k->backoff, CLIENT_RETRY_MS, CLIENT_RETRY_MS_MAX));
}

enum rc connector_ready(struct connector *k, bool proven)
{
    while (k->conn || !timer_active(&k->timer)) {
        struct err err = {0};
        if (!k->conn)
            dial(k);
        enum rc rc = await_preface(k, &err);
        /* A connection that was working has been lost. Reconnect without counting a failure. */
        if (rc != RC_OK && k->used) {
            drop(k);
            continue;
        }
        if (rc == RC_OK && proven)
            rc = check_health(k, &err);
        if (rc == RC_AGAIN)
            return rc;
        if (rc != RC_OK) {
            if (strstr(err.text, " certificate"))
                k->rejection = err;
            next_endpoint(k, err.text);
            continue;
        }
        if (!k->health_check) /* a running health check still needs the timer */
            stop_timer(k);
        k->tried = 0;
        k->timed_out = false;
        k->doublings = 0;
        k->rejection.rc = RC_OK;
        backoff_reset(&k->backoff);
        k->used = true;
        return rc;
    }
    return RC_AGAIN;
}

void connector_expire(struct connector *k)
{
    struct err err = {0};
    /* Without a connection, all endpoints have failed, and that has already been reported. */
    if (!k->conn)
        return;
    (void)no_answer(k, &err);
    report_failure(k, err.text);
}
