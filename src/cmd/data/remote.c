#include "cmd/data/remote.h"

#include <stdio.h>
#include <string.h>

#define ENDPOINTS_MAX 16

enum rc remote_failed(struct remote *r, struct err *err)
{
    struct buf text = {0};
    if (r->status.code == GRPC_DEADLINE_EXCEEDED && r->lost.rc != RC_OK)
        return err_set(err, RC_TIMEOUT, "%s; no response within %u s", r->lost.text,
                       REMOTE_CALL_MS / 1000);
    client_status_print(&r->status, &text);
    buf_append_str(&text, r->status.explain.n > 0 ? "; " : "");
    buf_append_slice(&text, buf_slice(&r->status.explain));
    err_set(err, RC_PROTOCOL, "%s: %.*s", r->url, (int)text.n, text.n ? (const char *)text.p : "");
    buf_fini(&text);
    return RC_PROTOCOL;
}

static void on_trouble(void *arg, const char *sentence)
{
    struct remote *r = arg;
    r->lost = (struct err){0};
    (void)err_set(&r->lost, RC_CLOSED, "%s", sentence);
    fprintf(stderr, "moat: %s; trying again every second\n", r->lost.text);
}

/* Give up if no server has ever answered: the URL is probably wrong. */
static enum rc check_reachable(struct remote *r, struct err *err)
{
    const struct pb_status_request ask = {0};
    struct pb_status_response answer;
    struct arena arena = {0};
    enum rc rc = client_login(r->client, &r->status) == RC_OK ? RC_OK : remote_failed(r, err);
    if (rc == RC_OK)
        rc = remote_call(r, METHOD_STATUS, &ask, &arena, &answer, err);
    arena_fini(&arena);
    return rc;
}

enum rc remote_open(struct remote *r, const char *urls, const struct remote_options *who,
                    struct err *err)
{
    struct slice endpoints[ENDPOINTS_MAX];
    struct client_options opt = {
        .endpoints = endpoints, .dial_timeout_ms = REMOTE_CALL_MS, .trouble = on_trouble, .arg = r};
    const char *user = who->user;
    *r = (struct remote){.url = urls};
    if (blocking_loop_init(&r->loop, err) != RC_OK ||
        bastion_open(r->loop.io, &who->ssh, err) != RC_OK)
        return err->rc;
    for (const char *at = urls; *at && opt.endpoints_n < ENDPOINTS_MAX;) {
        size_t n = strcspn(at, ",");
        endpoints[opt.endpoints_n++] = slice_of((const uint8_t *)at, n);
        at += n + (at[n] == ',');
    }
    if (opt.endpoints_n == 0)
        return err_set(err, RC_INVALID, "\"%s\" contains no URL", urls);
    if (user) {
        size_t n = strcspn(user, ":");
        opt.user = slice_of((const uint8_t *)user, n);
        opt.password = slice_str(user[n] ? user + n + 1 : "");
    }
    opt.tls = client_tls_new(&who->tls, err);
    if (!opt.tls)
        return err->rc;
    opt.secure = who->tls.cacert || who->tls.cert || who->tls.key;
    r->client = client_new(&r->loop, &opt);
    return check_reachable(r, err);
}

void remote_close(struct remote *r)
{
    client_free(r->client);
    client_status_fini(&r->status);
    blocking_loop_fini(&r->loop);
}

enum rc remote_call(struct remote *r, enum wire_method_id m, const void *request,
                    struct arena *arena, void *response, struct err *err)
{
    enum rc rc = client_unary(
        r->client, &(struct client_request){m, request, blocking_deadline(REMOTE_CALL_MS)}, arena,
        response, &r->status);
    if (rc != RC_OK)
        return remote_failed(r, err);
    r->lost = (struct err){0};
    return RC_OK;
}

enum rc remote_revision(struct remote *r, int64_t *out, struct err *err)
{
    const struct pb_range_request ask = {.key = SLICE_LIT("\0"), .count_only = true};
    struct pb_range_response answer;
    struct arena arena = {0};
    enum rc rc = remote_call(r, METHOD_RANGE, &ask, &arena, &answer, err);
    const struct pb_response_header *header = rc == RC_OK ? answer.header : NULL;
    if (header)
        *out = header->revision;
    else if (rc == RC_OK)
        rc = err_set(err, RC_PROTOCOL, "%s: the server's response has no header", r->url);
    arena_fini(&arena);
    return rc;
}
