/* Reverse tunnels: how a guest comes to serve an endpoint, and how that ends.
 *
 * A request may have to wait, for the session that has the name or for the keeper. Anything can
 * change meanwhile, so it is judged from the beginning after each wait. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/request.h"

#include <stdio.h>
#include <stdlib.h>

#define PICK_FIRST    49152 /* RFC 6335 6: the dynamic ports */
#define PICKS_MAX     64
#define WAITS_MAX     3u  /* further times HUB_PROBE_MS for the holder of a name to answer */
#define ENDED_AT_ONCE 16u /* claims of a session that closes; a job does the rest */
#define RETRY_NS      (2ull * NS_PER_MS)

struct wish {
    unsigned waits;
    struct guest *guest;
    struct ssh_place asked;
    unsigned picks;            /* ports that the hub has tried for it */
    struct endpoint *endpoint; /* that is being published */
    struct guest *holder;      /* who is being probed */
    struct timer timer;
};

static void discard(struct endpoint *e)
{
    unpublish(e);
    endpoint_remove(e);
}

/* ---- A request ---- */

/* An endpoint that was never served is nobody's. */
static void let_go(struct wish *w)
{
    struct endpoint *e = w->endpoint;
    if (e && e->line.n == 0 && !list_empty(&e->link))
        discard(e);
    endpoint_drop(e);
    w->endpoint = NULL;
}

static void wish_free(struct wish *w)
{
    if (w->holder)
        ssh_request_forget(w->holder->session, w);
    let_go(w);
    timer_stop(w->guest->hub->env->timers, &w->timer);
    w->guest->wish = NULL;
    free(w);
}

/* The answer has no room for a reason, so that goes ahead of it. */
static void refuse(struct wish *w, const char *text)
{
    char headline[PERMIT_TEXT_MAX];
    struct guest *g = w->guest;
    guest_denied(g, permit_listen_log(&w->asked, &g->from, headline), &w->asked, text);
    ssh_session_say(g->session, text);
    ssh_request_answer(g->session, false, (struct slice){0});
    wish_free(w);
}

static void refuse_as_held(struct wish *w, const struct guest *holder)
{
    char name[SSH_PLACE_TEXT_MAX];
    struct ssh_place place;
    ssh_place_text(permit_name(&w->asked, &place) ? &place : &w->asked, name);
    AUTO(mem_free_at)
    char *text =
        mem_printf("%s is in use by an active session of the same key %s, from %s port %u; close "
                   "that session, or add pool: ['%s/%s'] to the hub's policy to share the endpoint",
                   name, holder->tenant->key, holder->from.name, holder->from.port,
                   holder->account->name, name);
    refuse(w, text);
}

static void grant(struct wish *w, const struct permit_listening *l)
{
    char name[SSH_PLACE_TEXT_MAX];
    uint8_t port[4];
    struct guest *g = w->guest;
    ssh_place_text(&l->name, name);
    list_each (item, &w->endpoint->claims) /* of a pool: this may be one of them, come back */
        if (CONTAINER_OF(item, struct claim, in_endpoint)->guest != g)
            guest_doubt(CONTAINER_OF(item, struct claim, in_endpoint)->guest);
    endpoint_judged(w->endpoint, l, g->login.at);
    claim_judged(claim_add(w->endpoint, g, &w->asked, w->picks > 0), l);
    guest_audit(g, (struct audit_event){AUDIT_LISTEN, .place = name, .reason = l->verdict.rule});
    if (hub_log_admit(&g->hub->log, &g->tenant->noise))
        HUB_INFO(&g->hub->log, "Endpoint %s/%s is served by %s from %s port %u%s", g->account->name,
                 name, g->tenant->key, g->from.name, g->from.port,
                 l->published ? ", and is published" : "");
    if (l->verdict.text[0])
        ssh_session_say(g->session, l->verdict.text);
    store_u32_big(port, w->asked.port);
    ssh_request_answer(g->session, true, slice_of(port, w->picks > 0 ? sizeof(port) : 0));
    wish_free(w);
}

static void on_probed(void *arg, enum rc rc, struct slice body)
{
    struct wish *w = arg;
    const struct guest *holder = w->holder;
    (void)body;
    w->holder = NULL;
    if (rc == RC_CLOSED)
        env_after(holder->hub->env, &w->timer, 0);
    else
        refuse_as_held(w, holder);
}

static void probe(struct wish *w, struct guest *holder)
{
    w->holder = holder;
    guest_doubt(holder);
    ssh_request_send(holder->session, &(struct ssh_request){SSH_REQUEST_PROBE}, on_probed, w);
    env_after(holder->hub->env, &w->timer, (uint64_t)HUB_PROBE_MS * NS_PER_MS);
}

/* A port that the key was given before, so that names do not pile up; else one that nobody has. */
static void pick(struct wish *w)
{
    struct hub *hub = w->guest->hub;
    const struct list *spare = &w->guest->tenant->spare;
    struct ssh_place name = {"localhost"};
    let_go(w);
    if (w->picks++ == 0 && !list_empty(spare)) {
        w->asked.port = CONTAINER_OF(spare->next, struct endpoint, in_spare)->is.name.port;
        return;
    }
    do
        name.port = (uint16_t)rng_between(hub->env->rng, PICK_FIRST, UINT16_MAX);
    while (endpoints_next(hub, &name, NULL) && w->picks++ < PICKS_MAX);
    w->asked.port = name.port;
}

/* Finds a conflict. A guest may have a published port once for each address, and a virtual
 * name twice: for 127.0.0.1 and for ::1. */
static const struct claim *rival_of(const struct endpoint *e, const struct wish *w,
                                    const struct permit_listening *l)
{
    unsigned own = e->is.published;
    list_each (item, &e->claims) {
        const struct claim *c = CONTAINER_OF(item, struct claim, in_endpoint);
        if (c->guest != w->guest) {
            if (!l->pooled)
                return c;
        } else if (l->bind_count > 0) {
            if (claim_binds(c, l->binds[0]) || claim_binds(c, l->binds[1]))
                return c;
        } else if (++own == 2 || ssh_place_eq(&c->asked, &w->asked)) {
            return c;
        }
    }
    return NULL;
}

static enum rc prepare(struct wish *w, struct endpoint *e, const struct permit_listening *l,
                       struct err *err)
{
    struct guest *g = w->guest;
    if (!e && tenant_has_room(g->tenant, TENANT_NAME, err) != RC_OK)
        return RC_LIMIT;
    if (credential_has_room(g->tenant, g->key.blob, err) != RC_OK)
        return RC_LIMIT;
    if (!e || e != w->endpoint) {
        let_go(w);
        e = w->endpoint = e ? e : endpoint_new(g->tenant, &l->name);
        e->refs++;
        /* People remove a socket's file before they connect again, since sshd needs that. */
        if (l->name.is_path && list_empty(&e->claims))
            unpublish(e);
    }
    return publish(e, l, &g->login.rules, guest_way(g), err);
}

/* False: it needs another port. */
static bool pursue_at_port(struct wish *w)
{
    struct guest *g = w->guest;
    struct permit_listening l;
    struct err err = {0};
    bool may_pick = w->picks > 0 && w->picks < PICKS_MAX;
    if (w->endpoint && list_empty(&w->endpoint->link))
        let_go(w);
    permit_listen(&g->hub->permit, &g->login, &w->asked, &l);
    if (l.verdict.allowed ? !w->asked.is_path && w->asked.port == 0 : may_pick)
        return false;
    if (!l.verdict.allowed) {
        refuse(w, l.verdict.text);
        return true;
    }
    /* To OpenSSH nobody owns a name: the kernel says whether it is free. */
    struct endpoint *e = g->hub->permit.strict ? w->endpoint : endpoint_of(l.held);
    const struct claim *rival = e ? rival_of(e, w, &l) : NULL;
    enum rc rc = rival ? RC_EXISTS : prepare(w, e, &l, &err);
    if (rc == RC_ADDR_IN_USE && may_pick)
        return false;
    if (rival && rival->guest == g)
        refuse(
            w,
            "this session already listens on that address (localhost includes 127.0.0.1 and ::1)");
    else if (rival)
        probe(w, rival->guest);
    else if (rc == RC_AGAIN)
        env_after(g->hub->env, &w->timer, RETRY_NS);
    else if (rc == RC_OK)
        grant(w, &l);
    else
        refuse(w, err.text);
    return true;
}

static void pursue(struct wish *w)
{
    while (!w->guest->ending && !pursue_at_port(w))
        pick(w);
}

static void on_timer(struct timer *t)
{
    struct wish *w = CONTAINER_OF(t, struct wish, timer);
    if (!w->holder)
        pursue(w);
    else if (timer_active(&w->holder->doubt) && w->waits++ < WAITS_MAX) /* it has a slow link */
        env_after(w->holder->hub->env, t, (uint64_t)HUB_PROBE_MS * NS_PER_MS);
    else if (!w->holder->ending)
        refuse_as_held(w, w->holder);
}

void listen_request(struct guest *g, const struct ssh_place *asked)
{
    g->wish = mem_alloc(sizeof(*g->wish));
    *g->wish = (struct wish){.guest = g, .asked = *asked, .timer.fire = on_timer};
    pursue(g->wish);
}

/* ---- The end ---- */

/* Two different addresses are two forwards, although they share an endpoint. */
static bool may_mean(const struct claim *c, const struct ssh_place *asked)
{
    struct ssh_place a = c->asked;
    struct ssh_place b = *asked;
    ssh_place_tidy(&a);
    ssh_place_tidy(&b);
    if (!ip_is_address(b.name) || ssh_place_eq(&a, &b))
        return true;
    return c->binds[0][0] ? claim_binds(c, b.name) : !ip_is_address(a.name);
}

/* Spelled as it was asked for; else in any other way. */
static struct claim *claim_at(const struct guest *g, const struct ssh_place *asked)
{
    struct claim *found = NULL;
    struct ssh_place name;
    if (!permit_name(asked, &name))
        return NULL;
    for (const struct permit_endpoint *e = NULL; (e = endpoints_next(g->hub, &name, e));) {
        list_each (item, &endpoint_of(e)->claims) {
            struct claim *c = CONTAINER_OF(item, struct claim, in_endpoint);
            if (c->guest == g && ssh_place_eq(&c->asked, asked))
                return c;
            if (c->guest == g && !g->hub->permit.strict && may_mean(c, asked))
                found = c;
        }
    }
    return found;
}

void listen_cancel(struct guest *g, const struct ssh_place *asked)
{
    struct claim *c = claim_at(g, asked);
    struct endpoint *e = c ? c->endpoint : NULL;
    if (c)
        claim_remove(c, "cancelled");
    else
        ssh_session_say(g->session, "this session does not listen on that address");
    ssh_request_answer(g->session, e != NULL, (struct slice){0});
    if (e && list_empty(&e->claims))
        listen_release(e, "its owner has cancelled it");
    else if (e)
        publish_trim(e);
}

/* A session's last claims, which are recorded one by one. */
struct leaving {
    struct hub_job job;
    struct guest *guest;
    char why[SSH_TEXT_MAX];
};

static void end_first_claim(struct guest *g, const char *why)
{
    struct claim *c = CONTAINER_OF(g->claims.next, struct claim, in_guest);
    struct endpoint *e = c->endpoint;
    bool is_registered = !list_empty(&e->link);
    claim_record_end(c, why);
    if (g->hub->permit.strict && is_registered)
        discard(e);
}

static enum job_next go_on_leaving(struct hub_job *job)
{
    struct leaving *l = CONTAINER_OF(job, struct leaving, job);
    end_first_claim(l->guest, l->why);
    if (!list_empty(&l->guest->claims))
        return JOB_AGAIN;
    guest_drop(l->guest);
    return JOB_DONE;
}

void listen_leave(struct guest *g, const char *why)
{
    if (g->wish)
        wish_free(g->wish);
    list_each (item, &g->claims)
        claim_withdraw(CONTAINER_OF(item, struct claim, in_guest));
    for (unsigned i = 0; i < ENDED_AT_ONCE && !list_empty(&g->claims); i++)
        end_first_claim(g, why);
    if (list_empty(&g->claims))
        return;
    struct leaving *l = mem_alloc(sizeof(*l));
    *l = (struct leaving){.job.step = go_on_leaving, .guest = g};
    snprintf(l->why, sizeof(l->why), "%s", why);
    g->refs++;
    work_add(g->account, &l->job);
}

static void dismiss(struct claim *c, const char *why)
{
    char name[SSH_PLACE_TEXT_MAX];
    AUTO(mem_free_at)
    char *text =
        mem_printf("stopped forwarding %s: %s", ssh_place_text(&c->endpoint->is.name, name), why);
    ssh_session_say(c->guest->session, text);
    claim_remove(c, why);
}

void listen_release(struct endpoint *e, const char *why)
{
    char name[SSH_PLACE_TEXT_MAX];
    list_each (item, &e->claims)
        dismiss(CONTAINER_OF(item, struct claim, in_endpoint), why);
    if (hub_log_admit(&e->hub->log, &e->owner->noise))
        HUB_INFO(&e->hub->log, "Endpoint %s/%s was released: %s", e->is.account,
                 ssh_place_text(&e->is.name, name), why);
    discard(e);
}

/* ---- When the files have changed ---- */

/* False: it may not listen there now. The name is still its own. */
static bool review(struct endpoint *e, const struct permit_login *login,
                   struct sshconf_connection from, const struct ssh_place *asked,
                   struct permit_listening *l)
{
    char name[SSH_PLACE_TEXT_MAX];
    struct err err = {0};
    permit_listen(&e->hub->permit, login, asked, l);
    if (!l->verdict.allowed)
        return false;
    endpoint_judged(e, l, login->at);
    if (publish(e, l, &login->rules, from, &err) != RC_OK && err.rc != RC_OK)
        HUB_ERROR(&e->hub->log, "Cannot publish %s: %s", ssh_place_text(&l->name, name), err.text);
    return true;
}

struct absent {
    struct endpoint *endpoint;
    const struct permit_login *login;
};

static void review_absent(void *arg, const struct name *name, bool taken)
{
    const struct absent *a = arg;
    struct sshconf_connection from = {.address = name->address,
                                      .local_address = name->local_address,
                                      .local_port = name->local_port};
    struct permit_listening l;
    struct ssh_place asked = name->place;
    (void)taken;
    snprintf(asked.name, sizeof(asked.name), "%s", name->host);
    if (!review(a->endpoint, a->login, from, &asked, &l))
        unpublish(a->endpoint);
}

/* As if the owner came back from where it was. */
void listen_review_absent(struct endpoint *e, const struct permit_login *login)
{
    (void)names_parse_line(buf_slice(&e->line), review_absent, &(struct absent){e, login});
}

/* All claims get their new addresses before any is bound, since the old ones may be in the way. */
static void review_addresses(struct endpoint *e)
{
    struct permit_listening l;
    list_each (item, &e->claims) {
        struct claim *c = CONTAINER_OF(item, struct claim, in_endpoint);
        permit_listen(&e->hub->permit, &c->guest->login, &c->asked, &l);
        claim_judged(c, &l);
    }
}

bool listen_review(struct endpoint *e)
{
    char headline[PERMIT_TEXT_MAX];
    struct permit_listening l;
    if (e->line.n == 0 || e->hub->permit.strict) /* sshd's listeners last as their sessions do */
        return false;
    review_addresses(e);
    list_each (item, &e->claims) {
        struct claim *c = CONTAINER_OF(item, struct claim, in_endpoint);
        struct guest *g = c->guest;
        if (g->ending) {
            claim_remove(c, "its session ends");
        } else if (!review(e, &g->login, guest_way(g), &c->asked, &l)) {
            guest_denied(g, permit_listen_log(&c->asked, &g->from, headline), &c->asked,
                         l.verdict.text);
            dismiss(c, l.verdict.text);
        }
    }
    return list_empty(&e->claims);
}
