#include "ssh/proto/request.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/proto/inner.h"

#include <stdlib.h>

#define PROVE "hostkeys-prove-00@openssh.com"

static const struct name {
    const char *text;
    enum ssh_request_kind kind;
    bool is_path;
} names[] = {
    {"tcpip-forward", SSH_REQUEST_LISTEN},
    {"streamlocal-forward@openssh.com", SSH_REQUEST_LISTEN, true},
    {"cancel-tcpip-forward", SSH_REQUEST_CANCEL},
    {"cancel-streamlocal-forward@openssh.com", SSH_REQUEST_CANCEL, true},
    {"hostkeys-00@openssh.com", SSH_REQUEST_HOST_KEYS},
    {PROVE, SSH_REQUEST_PROVE},
    {"keepalive@openssh.com", SSH_REQUEST_PROBE},
    {"check-forward@moat", SSH_REQUEST_CHECK},
    {"list-rules@moat", SSH_REQUEST_RULES},
    {"enrol@moat", SSH_REQUEST_ENROL},
};

static bool has_address(enum ssh_request_kind kind)
{
    return kind == SSH_REQUEST_LISTEN || kind == SSH_REQUEST_CANCEL;
}

/* ---- Requests that we send ---- */

struct asked {
    struct list link;
    ssh_answered_fn *answered; /* NULL after ssh_request_forget */
    void *arg;
    uint64_t sent_ns;
};

void ssh_request_send(struct ssh_session *s, const struct ssh_request *request,
                      ssh_answered_fn *answered, void *arg)
{
    AUTO(buf_fini) struct buf body = {0};
    size_t i = 0;
    must(s->phase == PHASE_READY || s->phase == PHASE_ENDING);
    while (names[i].kind != request->kind || names[i].is_path != request->addr.is_path)
        must(++i < ARRAY_LEN(names));
    if (has_address(request->kind))
        ssh_wr_address(&body, &request->addr);
    buf_append_slice(&body, request->keys);
    buf_append_slice(&body, request->body);
    ssh_send(s, MSG_GLOBAL_REQUEST, "tbr", names[i].text, answered != NULL, buf_slice(&body));
    if (!answered)
        return;
    struct asked *a = mem_alloc(sizeof(*a));
    *a = (struct asked){.answered = answered, .arg = arg, .sent_ns = env_now_ns(s->env)};
    list_add_tail(&s->asked, &a->link);
}

void ssh_request_forget(struct ssh_session *s, const void *arg)
{
    list_each (item, &s->asked) {
        struct asked *a = CONTAINER_OF(item, struct asked, link);
        if (a->arg == arg)
            a->answered = NULL;
    }
}

static bool answer_oldest(struct ssh_session *s, enum rc rc, struct slice body)
{
    struct list *item = list_pop(&s->asked);
    if (!item)
        return false;
    struct asked *a = CONTAINER_OF(item, struct asked, link);
    s->rtt_ns = min_u64(s->rtt_ns, env_now_ns(s->env) - a->sent_ns);
    if (a->answered)
        a->answered(a->arg, rc, body);
    free(a);
    return true;
}

void requests_end(struct ssh_session *s)
{
    while (!list_empty(&s->asked))
        (void)answer_oldest(s, RC_CLOSED, (struct slice){0});
}

/* ---- Requests from the peer ---- */

/* Parse a global request. Return false if the application should not see it: it is unknown,
 * malformed or a keepalive probe. */
static bool parse(struct slice name, struct rd *r, struct ssh_request *out)
{
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (!slice_eq(name, slice_str(names[i].text)))
            continue;
        *out = (struct ssh_request){.kind = names[i].kind};
        if (has_address(out->kind))
            out->addr = ssh_rd_address(r, names[i].is_path);
        else if (out->kind == SSH_REQUEST_CHECK || out->kind == SSH_REQUEST_RULES ||
                 out->kind == SSH_REQUEST_ENROL)
            out->body = rd_bytes(r, r->in.n);
        else
            out->keys = rd_bytes(r, r->in.n);
        return out->kind != SSH_REQUEST_PROBE && rd_done(r) == RC_OK;
    }
    return false;
}

void requests_serve(struct ssh_session *s)
{
    struct rd queue = {.in = buf_slice(&s->requests)};
    while (queue.in.n > 0 && !s->answering && s->phase == PHASE_READY && share_allows(s)) {
        struct rd r = {.in = ssh_rd_string(&queue)};
        struct slice name = ssh_rd_string(&r);
        struct ssh_request request;
        s->answer_wanted = rd_u8(&r);
        s->answering = true;
        if (s->ops->request && parse(name, &r, &request))
            s->ops->request(s->arg, &request);
        else
            ssh_request_answer(s, false, (struct slice){0});
        share_charge(s);
    }
    if (queue.in.n == 0)
        buf_fini(&s->requests);
    else if (queue.in.n < s->requests.n)
        buf_consume(&s->requests, s->requests.n - queue.in.n);
}

void ssh_request_answer(struct ssh_session *s, bool yes, struct slice body)
{
    must(s->answering);
    s->answering = false;
    if (s->answer_wanted)
        ssh_send(s, yes ? MSG_REQUEST_SUCCESS : MSG_REQUEST_FAILURE, "r",
                 yes ? body : (struct slice){0});
    env_after(s->env, &s->soon, 0);
}

enum rc requests_handle(struct ssh_session *s, unsigned type, struct rd *r)
{
    if (type != MSG_GLOBAL_REQUEST) {
        bool awaited = answer_oldest(s, type == MSG_REQUEST_SUCCESS ? RC_OK : RC_PERMISSION, r->in);
        return awaited ? RC_OK : RC_PROTOCOL;
    }
    if (s->requests.n + r->in.n > SSH_REQUESTS_BYTES_MAX)
        return ssh_fail(s, RC_LIMIT, SSH_REASON_PROTOCOL,
                        "the peer sent too many SSH global requests that are still pending");
    ssh_wr_string(&s->requests, r->in);
    requests_serve(s);
    return RC_OK;
}

void ssh_request_proof(struct slice session_id, struct slice blob, struct buf *out)
{
    ssh_pack(out, "tss", PROVE, session_id, blob);
}
