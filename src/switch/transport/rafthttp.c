/* The list of peers, which follows the member list. */
#include "switch/transport/rafthttp.h"

#include "core/base/mem.h"
#include "core/text/url.h"
#include "db/member/address.h"
#include "db/state/etcd_version.h"
#include "switch/transport/inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TICK_MS    1000u
#define REMOVED_MS 200u /* for the message that tells a removed member of the commit */

static struct peer *add_peer(struct rafthttp *t, uint64_t id)
{
    struct peer *p = peer_find(t, id);
    if (p || t->n == RAFTHTTP_PEERS_MAX)
        return p;
    p = t->peers[t->n++] = mem_alloc(sizeof(*p));
    *p = (struct peer){.transport = t, .id = id, .stats = &t->stats.rest};
    list_init(&p->calls);
    list_init(&p->asks);
    return p;
}

static void remove_peer(struct rafthttp *t, size_t i)
{
    struct peer *p = t->peers[i];
    t->peers[i] = t->peers[--t->n];
    streams_stop_reading(p);
    streams_stop_writing(p);
    while (!list_empty(&p->calls))
        call_end(CONTAINER_OF(p->calls.next, struct call, link), "canceled");
    fetch_pool_release(p->pool);
    buf_fini(&p->queue);
    buf_fini(&p->takeovers);
    free(p->urls);
    free(p);
}

/* Open streams stay, because `member update` is run before the member moves. */
static void set_urls(struct peer *p, const struct slice *urls, size_t n)
{
    AUTO(mem_free_at) char *old = p->urls;
    p->urls = address_join(urls, n);
    if (!old || strcmp(old, p->urls) == 0)
        return;
    p->reached = false;
    call_next_url(p);
}

/* A stranger may be a leader that was added while this member was down. */
void peer_note_stranger(struct rafthttp *t, uint64_t id, struct slice urls)
{
    AUTO(conf_urls_fini) struct conf_urls parsed = {0};
    struct peer *p = peer_find(t, id);
    if (p ? p->forget_ns == 0 : t->n >= RAFTHTTP_PEERS_MAX - MEMBERS_MAX)
        return;
    if (urls.n == 0 || conf_urls_parse(urls, &parsed, &(struct err){0}) != RC_OK)
        return;
    p = add_peer(t, id);
    p->forget_ns = env_now_ns(t->env) + RAFTHTTP_BODY_MS * (uint64_t)NS_PER_MS;
    set_urls(p, &urls, 1);
}

static void follow_members(struct rafthttp *t)
{
    const struct members *ms = state_members(t->state);
    t->seen = ms->changes;
    for (size_t i = 0; i < t->n; i++)
        if (t->peers[i]->forget_ns == 0)
            t->peers[i]->forget_ns = env_now_ns(t->env) + REMOVED_MS * (uint64_t)NS_PER_MS;
    for (size_t i = 0; i < ms->n; i++) {
        const struct pb_member *m = &ms->v[i]->m;
        struct peer *p = m->id == t->self ? NULL : add_peer(t, m->id);
        if (m->id == t->self) {
            free(t->urls);
            t->urls = address_join(m->peer_urls, m->peer_urls_n);
        } else if (p) {
            p->forget_ns = 0;
            p->stats = peer_stats_of(&t->stats, p->id);
            set_urls(p, m->peer_urls, m->peer_urls_n);
            streams_connect(p);
        } else {
            t->seen = UINT64_MAX; /* until a former member is forgotten */
        }
    }
}

static void on_tick(struct timer *timer)
{
    struct rafthttp *t = CONTAINER_OF(timer, struct rafthttp, tick);
    for (size_t i = t->n; i-- > 0;) {
        struct peer *p = t->peers[i];
        streams_beat(p);
        post_waiting(p);
        if (p->forget_ns != 0 && p->forget_ns < env_now_ns(t->env))
            remove_peer(t, i);
    }
    start_timer_ms(t, timer, TICK_MS);
}

struct rafthttp *rafthttp_new(const struct rafthttp_options *opt)
{
    const struct member_identity id = member_identity(opt->member);
    struct rafthttp *t = mem_alloc(sizeof(*t));
    *t = (struct rafthttp){.opt = *opt,
                           .env = io_loop_env(opt->loop),
                           .state = member_state(opt->member),
                           .self = id.member,
                           .version = "3.4.0",
                           .seen = UINT64_MAX,
                           .tick.fire = on_tick,
                           .ask_again.fire = leases_answer_failed};
    snprintf(t->self_text, sizeof(t->self_text), "%" PRIx64, id.member);
    snprintf(t->cluster_text, sizeof(t->cluster_text), "%" PRIx64, id.cluster);
    list_init(&t->requests);
    list_init(&t->failed_asks);
    t->comparison = comparison_new(t);
    opt->port->transport = t;
    download_clean_up(t);
    start_timer_ms(t, &t->tick, TICK_MS);
    rafthttp_turn(t);
    return t;
}

void rafthttp_free(struct rafthttp *t)
{
    if (!t)
        return;
    t->retired = true;
    t->opt.port->transport = NULL;
    while (t->n > 0)
        remove_peer(t, 0);
    while (!list_empty(&t->requests))
        request_abort(CONTAINER_OF(t->requests.next, struct request, link));
    download_clean_up(t);
    comparison_free(t->comparison);
    leases_answer_failed(&t->ask_again);
    timer_stop(t->env->timers, &t->ask_again);
    timer_stop(t->env->timers, &t->tick);
    free(t->urls);
    free(t);
}

void rafthttp_turn(struct rafthttp *t)
{
    unsigned minor = state_etcd_version(t->state);
    if (minor != 0 && minor != t->minor)
        snprintf(t->version, sizeof(t->version), "3.%u.0", minor);
    t->minor = minor;
    if (t->seen != state_members(t->state)->changes)
        follow_members(t);
    if (t->retired || uses_etcd_protocol(t))
        return;
    /* The writers stay: they may still hold the message that commits the takeover. */
    t->retired = true;
    for (size_t i = 0; i < t->n; i++)
        streams_stop_reading(t->peers[i]);
}

bool rafthttp_is_flushed(const struct rafthttp *t)
{
    for (size_t i = 0; i < t->n; i++) {
        const struct peer *p = t->peers[i];
        bool posts = call_is_active(&p->post) || call_is_active(&p->takeover);
        if ((p->connected || t->retired) && (posts || !streams_are_flushed(p)))
            return false;
    }
    return true;
}

bool rafthttp_reaches(const struct rafthttp *t, uint64_t id)
{
    const struct peer *p = peer_find(t, id);
    return p && p->reached;
}

void rafthttp_metrics(const struct rafthttp *t, struct buf *out)
{
    if (uses_etcd_protocol(t))
        peer_stats_print(&t->stats, t->self, out);
}
