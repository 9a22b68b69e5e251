#include "setup/listen/forwarder.h"

#include "core/base/mem.h"
#include "core/env/log_limit.h"
#include "daemon/life/daemon.h"
#include "net/fetch/endpoint.h"
#include "net/io/dial.h"
#include "net/io/listener.h"
#include "net/stream/splice.h"
#include "setup/listen/health.h"
#include "setup/profile/follow.h"
#include "setup/profile/local_ports.h"

#include <stdlib.h>

enum { CLIENT, MEMBER }; /* the ends of a splice */

struct port {
    struct forwarder *forwarder;
    struct io_listener *listener;
    struct io_address member; /* as in struct local_ports */
};

struct forwarder {
    struct daemon daemon;
    struct profile profile;
    struct port ports[LOCAL_PORTS_MAX];
    struct timer reload;
    struct health health;
    bool chooses_members; /* a port leads to all members */
    size_t turn;          /* the endpoint for the next connection */
    struct log_window dropped;
    struct list pending;
    bool rerouted; /* the directory has switched between SSH and direct connections */
};

/* A connection that has no member yet. As in RFC 8305, the next member is dialed when the previous
 * one has failed or is slow, and the first that accepts is used. */
struct pending {
    struct list item;
    struct forwarder *forwarder;
    const struct io_address *member; /* NULL for any */
    struct splice *splice;
    struct timer next;
    size_t count, begun, failed;
    struct attempt {
        size_t endpoint;
        struct pending *pending;
        struct io_dial *dial;
    } attempts[];
};

/* ---- Choosing a member ---- */

/* Returns the member's end of the splice, which the caller must attach or close. */
static struct layer *pending_free(struct pending *p)
{
    struct layer *end = splice_end(p->splice, MEMBER);
    for (size_t i = 0; i < p->begun; i++)
        if (p->attempts[i].dial)
            io_dial_cancel(p->attempts[i].dial);
    timer_stop(p->forwarder->daemon.env->timers, &p->next);
    list_remove(&p->item);
    free(p);
    return end;
}

static void drop(struct pending *p)
{
    struct layer *end = pending_free(p);
    end->ops->close(end, RC_CLOSED);
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct attempt *a = arg;
    (void)c;
    (void)peer;
    a->dial = NULL;
    return pending_free(a->pending);
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct attempt *a = arg;
    struct pending *p = a->pending;
    struct env *env = p->forwarder->daemon.env;
    (void)rc;
    a->dial = NULL;
    if (++p->failed < p->count) {
        env_after(env, &p->next, 0);
        return;
    }
    uint64_t closed = log_window_due(&p->forwarder->dropped, env_now_ns(env));
    if (closed > 0)
        log_warn(env->log, "gateway.no_endpoint", "closed", U64(closed), "why", STR(why));
    drop(p);
}

static void dial_next(struct timer *t)
{
    struct pending *p = CONTAINER_OF(t, struct pending, next);
    const struct forwarder *f = p->forwarder;
    const struct profile_settings *s = &f->profile.settings;
    if (p->begun == p->count)
        return;
    struct attempt *a = &p->attempts[p->begun++];
    AUTO(fetch_endpoint_fini) struct fetch_endpoint to;
    fetch_endpoint_parse(s->endpoints[a->endpoint % s->endpoints_n], &to); /* the list may shrink */
    AUTO(mem_free_at) char *port = p->member ? mem_printf("%u", p->member->port) : NULL;
    a->pending = p;
    a->dial = io_dial(f->daemon.loop,
                      &(struct io_dial_options){.host = p->member ? p->member->host : to.host,
                                                .port = p->member ? port : to.port,
                                                .timeout_ms = FORWARDER_DIAL_MS,
                                                .stall_ms = IO_STALL_NEVER,
                                                .arg = a,
                                                .on_connect = on_connect,
                                                .on_fail = on_fail});
    /* A member that hangs accepts at once, so it must not overtake one that is merely distant. */
    if (p->begun < p->count && !health_is_avoided(&f->health, p->attempts[p->begun].endpoint))
        env_after(f->daemon.env, t, (uint64_t)IO_DIAL_NEXT_MS * NS_PER_MS);
}

/* The members take turns, and the ones that fail their health checks come last. */
static void order_attempts(struct forwarder *f, struct pending *p)
{
    size_t n = 0;
    for (int avoided = 0; avoided <= 1; avoided++)
        for (size_t i = 0; i < p->count; i++) {
            size_t endpoint = (f->turn + i) % p->count;
            if (health_is_avoided(&f->health, endpoint) == avoided)
                p->attempts[n++].endpoint = endpoint;
        }
    f->turn = p->attempts[0].endpoint + 1;
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    const struct port *port = arg;
    const struct io_address *member = port->member.port ? &port->member : NULL;
    struct forwarder *f = port->forwarder;
    size_t count = member ? 1 : f->profile.settings.endpoints_n;
    struct pending *p = mem_zalloc(sizeof(*p) + count * sizeof(*p->attempts));
    (void)c;
    (void)peer;
    *p = (struct pending){.forwarder = f,
                          .member = member,
                          .splice = splice_new(&(struct splice_options){.env = f->daemon.env}),
                          .next.fire = dial_next,
                          .count = count};
    if (!member)
        order_attempts(f, p);
    list_add_tail(&f->pending, &p->item);
    dial_next(&p->next);
    return splice_end(p->splice, CLIENT);
}

/* ---- The daemon ---- */

/* While the directory is damaged, the last endpoints stay in use. */
static void reload(struct timer *t)
{
    struct forwarder *f = CONTAINER_OF(t, struct forwarder, reload);
    struct profile now = {0};
    enum rc rc = profile_read(&now, f->profile.dir, NULL);
    f->rerouted |= rc == RC_OK && now.routed != f->profile.routed;
    if (rc == RC_NOT_FOUND || f->rerouted ||
        (rc == RC_OK && strcmp(now.listen, f->profile.listen) != 0))
        daemon_stop(&f->daemon);
    profile_fini(rc == RC_OK ? &f->profile : &now);
    if (rc == RC_OK)
        f->profile = now;
    if (f->chooses_members)
        health_poll(&f->health, f->daemon.loop, &f->profile);
    env_after(f->daemon.env, t, (uint64_t)FORWARDER_RELOAD_MS * NS_PER_MS);
}

static enum rc start(void *arg, struct err *err)
{
    struct forwarder *f = arg;
    struct bastion_options ssh = {.url = f->profile.ssh, .try_names = true, .unattended = true};
    struct local_ports ports;
    follow_route(&f->profile, &ssh);
    if (daemon_catch_signals(&f->daemon, err) != RC_OK ||
        local_ports_parse(f->profile.listen, &ports, err) != RC_OK ||
        bastion_open(f->daemon.loop, &ssh, err) != RC_OK)
        return err->rc;
    for (size_t i = 0; i < ports.n; i++) {
        struct port *port = &f->ports[i];
        *port = (struct port){f, .member = ports.member[i]};
        f->chooses_members |= port->member.port == 0;
        const struct io_listener_options opt = {ports.v[i],
                                                {IO_CONNECTIONS_MAX, IO_PER_ADDRESS_MAX},
                                                .arg = port,
                                                .on_accept = on_accept};
        if (io_listener_bind(f->daemon.loop, &opt, &port->listener, err) != RC_OK ||
            io_listener_begin(port->listener, err) != RC_OK)
            return err->rc;
    }
    reload(&f->reload);
    return RC_OK;
}

static enum rc stop(void *arg, enum rc rc)
{
    struct forwarder *f = arg;
    timer_stop(f->daemon.env->timers, &f->reload);
    for (size_t i = 0; i < LOCAL_PORTS_MAX && f->ports[i].listener; i++)
        io_listener_close(f->ports[i].listener);
    for (struct list *item; (item = list_pop(&f->pending));)
        drop(CONTAINER_OF(item, struct pending, item));
    health_stop(&f->health);
    io_loop_close_conns(f->daemon.loop);
    return rc;
}

enum rc forwarder_run(const char *dir, struct err *err)
{
    struct forwarder f = {.reload.fire = reload};
    const struct logger_options log = {.level = LOG_WARN};
    const struct daemon_options opt = {.log = &log, .arg = &f, .start = start, .stop = stop};
    list_init(&f.pending);
    enum rc rc = profile_read(&f.profile, dir, err);
    if (rc == RC_OK && !*f.profile.listen)
        rc = err_set(err, RC_NOT_FOUND,
                     "%s has no local ports; set them with `moat join --ssh --listen PORT`",
                     f.profile.dir);
    if (rc == RC_OK)
        rc = daemon_run(&f.daemon, &opt, err);
    if (rc == RC_OK && f.rerouted) /* systemd restarts a unit that has failed */
        rc = err_set(err, RC_CLOSED, "the route of %s has changed; start the forwarder again",
                     f.profile.dir);
    health_fini(&f.health);
    profile_fini(&f.profile);
    return rc;
}
