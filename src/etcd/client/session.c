#include "etcd/client/session.h"

#include "core/base/mem.h"

#include <stdlib.h>

#define MS_PER_S 1000u

struct client_session {
    struct client *client;
    int64_t lease;
    client_session_seen *seen;
    void *arg;
    struct client_call *call;
    struct client_status status;
    struct buf message;
    struct timer due;     /* fires when the next keep-alive request is due */
    struct timer expiry;  /* fires at expires_ns */
    uint64_t interval_ms; /* interval between keep-alive requests */
    uint64_t expires_ns;  /* when the lease must be considered lost */
    bool renewing;        /* the token must be renewed before the next request */
    bool renewed;         /* the token was renewed, but no server has accepted it yet */
    /* client_logins() when the stream was opened; shows if a login has happened since */
    unsigned logins;
    bool over;
};

/* The timers only wake the caller, which then calls client_session_alive to do the work. */
static void on_due(struct timer *t)
{
    client_changed(CONTAINER_OF(t, struct client_session, due)->client);
}

static void on_expiry(struct timer *t)
{
    client_changed(CONTAINER_OF(t, struct client_session, expiry)->client);
}

static void set_ttl(struct client_session *s, int64_t ttl_s)
{
    uint64_t ms = (uint64_t)(ttl_s > 0 ? ttl_s : 1) * MS_PER_S;
    s->interval_ms = ms / 3;
    s->expires_ns = blocking_deadline(ms);
    timer_start(client_loop_of(s->client)->timers, &s->expiry, s->expires_ns);
}

struct client_session *client_session_new(struct client *c, int64_t lease, int64_t ttl_s,
                                          client_session_seen *seen, void *arg)
{
    struct client_session *s = mem_zalloc(sizeof(*s));
    s->client = c;
    s->lease = lease;
    s->seen = seen;
    s->arg = arg;
    s->due.fire = on_due;
    s->expiry.fire = on_expiry;
    set_ttl(s, ttl_s);
    return s;
}

void client_session_free(struct client_session *s)
{
    if (!s)
        return;
    timer_stop(client_loop_of(s->client)->timers, &s->due);
    timer_stop(client_loop_of(s->client)->timers, &s->expiry);
    client_call_free(s->call);
    client_status_fini(&s->status);
    buf_fini(&s->message);
    free(s);
}

static void schedule(struct client_session *s, uint64_t at_ns)
{
    timer_start(client_loop_of(s->client)->timers, &s->due, at_ns);
}

static void request(struct client_session *s)
{
    if (s->renewing && client_renew_next(s->client, s->logins, &s->status) == RC_AGAIN)
        return;
    /* Continue even if the token renewal has failed. The next keep-alive request then fails too. */
    s->renewing = false;
    if (!s->call && client_ready(s->client, METHOD_LEASE_KEEP_ALIVE) == RC_OK) {
        s->logins = client_logins(s->client);
        s->call = client_open(s->client, METHOD_LEASE_KEEP_ALIVE, s->expires_ns, true, &s->status);
    }
    if (!s->call)
        return;
    const struct pb_lease_keep_alive_request keep = {.id = s->lease};
    client_send(s->call, METHOD_LEASE_KEEP_ALIVE, &keep);
    schedule(s, blocking_deadline(s->interval_ms));
}

/* The stream has ended, so schedule a new one. If the server rejected the auth token, renew the
 * token first. */
static void stream_over(struct client_session *s)
{
    struct slice why = buf_slice(&client_call_status(s->call)->text);
    uint64_t again = blocking_now_ns();
    if (!s->renewed && client_status_is_stale(why))
        s->renewing = s->renewed = true;
    else
        again = client_call_lost(s->client, s->call);
    client_call_free(s->call);
    s->call = NULL;
    schedule(s, again);
}

static void receive(struct client_session *s)
{
    enum rc rc;
    while (s->call && (rc = client_call_next(s->call, &s->message)) != RC_AGAIN) {
        struct arena arena = {0};
        struct pb_lease_keep_alive_response r;
        if (rc == RC_END) {
            stream_over(s);
            return;
        }
        if (wire_decode(&wire_lease_keep_alive_response, buf_slice(&s->message), &arena, &r) ==
            RC_OK) {
            s->over |= r.ttl <= 0;
            if (!s->over) {
                s->renewed = false;
                set_ttl(s, r.ttl);
                schedule(s, blocking_deadline(s->interval_ms));
                if (s->seen)
                    s->seen(s->arg, &r);
            }
        }
        arena_fini(&arena);
    }
}

bool client_session_alive(struct client_session *s)
{
    receive(s);
    if (!s->over && !timer_active(&s->due))
        request(s);
    s->over |= blocking_now_ns() >= s->expires_ns;
    return !s->over;
}
