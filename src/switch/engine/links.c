/* Checks that moat's protocol works from this member to every other, before etcd is locked out.
 *
 * etcd needs connections in only one direction, and passes through HTTP proxies. moat needs a plain
 * connection in each direction. Each member therefore probes the peer URLs of the others, and
 * reports its worst link. */
#include "core/base/fnv.h"
#include "switch/engine/inner.h"

#include <stdio.h>

#define RETRY_NS  (500ull * NS_PER_MS)
#define REPEAT_NS (5ull * NS_PER_S) /* a hold may last longer than the network stays the same */

static uint64_t hash_urls(const struct pb_member *m)
{
    uint64_t h = FNV_SEED;
    for (size_t i = 0; i < m->peer_urls_n; i++)
        h = fnv_hash(fnv_add(h, m->peer_urls[i].n), m->peer_urls[i]);
    return h | 1;
}

/* A member that runs moat 0.4.0 sends no probes, so this member probes its own URLs in its place.
 */
static bool probes_itself(const struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    for (size_t i = 0; i < ms->n; i++) {
        const struct takeover_report *r = switch_report_of(e, ms->v[i]->m.id);
        if (r && !r->probes)
            return true;
    }
    return false;
}

static void probe_if_due(struct switch_engine *e, const struct pb_member *m)
{
    bool wanted = m->id == e->self
                      ? probes_itself(e)
                      : switch_peer(e, m->id)->program == SWITCH_MOAT && switch_report_of(e, m->id);
    if (!wanted)
        return;
    struct switch_link *l = &switch_add_peer(e, m->id)->link;
    if (l->urls != hash_urls(m))
        *l = (struct switch_link){.urls = hash_urls(m), .state = LINK_UNCHECKED};
    /* After the lock-out, the peer may take over at any moment, and would then log the probe. */
    if (e->turn_ns < l->due_ns || (e->own.locked && l->state == LINK_WORKS))
        return;
    l->due_ns = UINT64_MAX;
    e->opt.probe(e->opt.arg, m);
}

static enum takeover_link link_to(const struct switch_engine *e, uint64_t id)
{
    const struct switch_peer *p = switch_peer(e, id);
    enum takeover_link probed = p->link.urls != 0 ? p->link.state : LINK_UNCHECKED;
    if (id == e->self)
        return probes_itself(e) ? probed : LINK_WORKS;
    if (p->program != SWITCH_MOAT)
        return p->program == SWITCH_ETCD ? LINK_UNCHECKED : LINK_DISCONNECTED;
    if (!switch_report_of(e, id))
        return e->turn_ns < p->unheard_ns ? LINK_UNCHECKED : LINK_UNHEARD;
    return probed;
}

void switch_check_links(struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    enum takeover_link worst = LINK_WORKS;
    uint64_t to = 0;
    for (size_t i = 0; i < ms->n; i++) {
        probe_if_due(e, &ms->v[i]->m);
        enum takeover_link link = link_to(e, ms->v[i]->m.id);
        if (link > worst) {
            worst = link;
            to = ms->v[i]->m.id;
        }
    }
    e->report_due = e->report_due || worst != e->own.link;
    e->own.link = (uint8_t)worst;
    e->own.link_to = to;
}

static enum takeover_link link_after(const struct switch_engine *e, const struct switch_peer *p,
                                     enum switch_probe result)
{
    if (result == SWITCH_PROBE_FOREIGN)
        return LINK_PROXIED;
    /* Behind NAT, a member may not reach its own URLs. The reports of its peers show that they do.
     */
    if (p->id == e->self)
        return LINK_WORKS;
    /* moat 0.4.0 closes the connection when it recognizes the protocol; an HTTP proxy would not. */
    bool works =
        result == SWITCH_PROBE_ANSWERED || (result == SWITCH_PROBE_CLOSED && !p->report.probes);
    return works ? LINK_WORKS : LINK_FAILS;
}

void switch_probed(struct switch_engine *e, uint64_t id, enum switch_probe result, const char *why)
{
    if (switch_peer(e, id)->link.due_ns != UINT64_MAX)
        return; /* the peer has disconnected meanwhile */
    struct switch_peer *p = switch_add_peer(e, id);
    struct switch_link *l = &p->link;
    enum takeover_link state = link_after(e, p, result);
    /* One failure stops the takeover, but is not shown, because the peer may be restarting. */
    l->state = state == LINK_WORKS || l->has_failed ? state : LINK_UNCHECKED;
    l->has_failed = state != LINK_WORKS;
    l->due_ns = env_now_ns(e->env) + (l->has_failed ? RETRY_NS : REPEAT_NS);
    snprintf(l->why, sizeof(l->why), "%s", why);
    switch_wake(e);
}
