/* Session channels (RFC 4254 section 6). The hub runs no commands: each channel gets one line of
 * output and an exit status. The exception is the command "allow=KEY", which lets another key
 * connect to this client's tunnel endpoints for as long as the channel stays open. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>

#define NOTHING_RUNS                                                                               \
    "This hub only forwards connections; it does not run shells or commands (use ssh -N)."

struct session_channel {
    struct layer layer;
    struct list link;
    /* holds no reference: the SSH session closes this channel before the client_conn is freed */
    struct client_conn *client_conn;
    struct ssh_channel *channel;
    struct buf output;
    bool started;
    uint32_t status;
    struct timer exit; /* sends "exit-status" after the reply to the exec or shell request */
    uint64_t since_ns;
    struct permit_allowed allowed;
};

static struct session_channel *session_channel_of(struct layer *l)
{
    return CONTAINER_OF(l, struct session_channel, layer);
}

static void denied(struct client_conn *cc, const char *what, const char *text)
{
    AUTO(mem_free_at)
    char *headline = mem_printf("Refused %s from %s port %u.", what, cc->from.name, cc->from.port);
    client_conn_denied(cc, headline, NULL, text);
}

static void on_exit_due(struct timer *t)
{
    struct session_channel *p = CONTAINER_OF(t, struct session_channel, exit);
    uint8_t status[4];
    store_u32_big(status, p->status);
    ssh_channel_request(p->channel, "exit-status", slice_of(status, sizeof(status)), false);
    p->layer.below->finish(p->layer.below);
}

static bool echoes(const struct client_conn *cc, struct slice *text)
{
    return cc->login.command && sshconf_command_echoes(cc->login.command, text);
}

static void start(struct session_channel *p, struct slice command)
{
    struct client_conn *cc = p->client_conn;
    struct err err = {0};
    struct slice text;
    enum rc rc = permit_allow(&cc->hub->permit, &cc->login, command, &p->allowed, &err);
    p->started = true;
    p->layer.below->wake(p->layer.below);
    if (rc == RC_OK) {
        claims_allow(cc, &p->allowed);
        for (size_t i = 0; i < p->allowed.n; i++) {
            buf_printf(&p->output,
                       "Key %s is allowed to connect to this session's tunnel endpoints until this "
                       "session ends.\n",
                       p->allowed.keys[i]);
            client_conn_audit(cc, (struct audit_event){AUDIT_ALLOW, .reason = p->allowed.keys[i]});
            if (hub_log_allow(&cc->hub->log, &cc->tenant->ratelimit))
                HUB_INFO(&cc->hub->log,
                         "User %s %s allowed key %s to connect to its tunnel endpoints",
                         cc->account->name, cc->tenant->key, p->allowed.keys[i]);
        }
        return;
    }
    if (rc != RC_NOT_FOUND || !echoes(cc, &text)) {
        const char *why = rc == RC_NOT_FOUND ? NOTHING_RUNS : err.text;
        denied(cc, command.n > 0 ? "a command" : "a shell", why);
        text = slice_str(why);
        p->status = 1;
    }
    buf_append_slice(&p->output, text);
    buf_append_u8(&p->output, '\n');
    env_after(cc->hub->env, &p->exit, 0);
}

static bool on_request(void *arg, struct slice name, struct slice body)
{
    static const char *const absent[] = {"pty-req", "x11-req", "auth-agent-req@openssh.com",
                                         "subsystem"};
    struct session_channel *p = arg;
    struct rd r = {.in = body};
    struct slice text;
    bool is_exec = slice_eq(name, SLICE_LIT("exec"));
    if (p->started)
        return false;
    if (is_exec || slice_eq(name, SLICE_LIT("shell")) ||
        (slice_eq(name, SLICE_LIT("subsystem")) && echoes(p->client_conn, &text))) {
        start(p, is_exec ? ssh_rd_string(&r) : SLICE_LIT(""));
        return true;
    }
    for (size_t i = 0; i < ARRAY_LEN(absent); i++) {
        if (slice_eq(name, slice_str(absent[i]))) {
            denied(p->client_conn, absent[i], NOTHING_RUNS);
            ssh_session_notify(p->client_conn->session, NOTHING_RUNS);
        }
    }
    return false;
}

/* ---- Protocol layer callbacks ---- */

static enum rc layer_feed(struct layer *l, struct slice in)
{
    (void)l;
    (void)in;
    return RC_OK;
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    (void)max;
    buf_append_slice(out, buf_slice(&session_channel_of(l)->output));
    buf_fini(&session_channel_of(l)->output);
    return RC_OK;
}

static bool layer_pending(const struct layer *l)
{
    return ((const struct session_channel *)(const void *)l)->output.n > 0;
}

static void layer_close(struct layer *l, enum rc why)
{
    struct session_channel *p = session_channel_of(l);
    struct client_conn *cc = p->client_conn;
    (void)why;
    if (cc->allowed == &p->allowed)
        claims_allow(cc, NULL);
    cc->used_ns = env_now_ns(cc->hub->env);
    timer_stop(cc->hub->env->timers, &p->exit);
    list_remove(&p->link);
    buf_fini(&p->output);
    free(p);
}

static void layer_ended(struct layer *l)
{
    (void)l; /* ignore EOF: ssh -n sends it immediately but keeps the session open */
}

void program_open(struct client_conn *cc, struct ssh_channel *c)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close,
                                         layer_ended};
    static const struct ssh_program_ops requests = {.request = on_request};
    static const char too_many[] =
        "open failed: no more sessions; use ssh -N, or raise MaxSessions";
    uint32_t n = 0;
    list_each (item, &cc->programs)
        n++;
    if (n >= cc->login.rules.max_sessions.value) {
        denied(cc, "a session", too_many);
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, too_many);
        return;
    }
    struct session_channel *p = mem_alloc(sizeof(*p));
    *p = (struct session_channel){
        .layer.ops = &ops, .client_conn = cc, .channel = c, .exit.fire = on_exit_due};
    p->since_ns = cc->active_ns = env_now_ns(cc->hub->env);
    list_add_tail(&cc->programs, &p->link);
    ssh_channel_accept(c, &p->layer);
    ssh_channel_set_program(c, &requests, p);
}

void programs_tick(struct client_conn *cc)
{
    list_each (item, &cc->programs) {
        const struct session_channel *p = CONTAINER_OF(item, struct session_channel, link);
        if (client_conn_is_idle(cc, "session", p->since_ns))
            ssh_channel_abort(p->channel, "ChannelTimeout");
    }
}
