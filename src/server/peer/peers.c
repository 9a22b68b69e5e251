#include "server/peer/peers.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "core/text/url.h"
#include "core/text/url_split.h"
#include "db/member/address.h"
#include "db/member/clone.h"
#include "db/member/level.h"
#include "db/member/vote_relay.h"
#include "db/state/members.h"
#include "net/io/address.h"
#include "net/io/tunneled.h"
#include "server/peer/call_back.h"
#include "server/peer/call_back_stream.h"
#include "server/peer/contacts.h"
#include "server/peer/inner.h"
#include "server/peer/pins.h"
#include "server/peer/receiver.h"

#include <stdio.h>
#include <stdlib.h>

static bool is_outbound(const struct peers *p)
{
    AUTO(mem_free_at) char *urls = peers_own_urls(p);
    return outbound_in_list(slice_str(urls));
}

struct peers *peers_new(const struct peers_options *opt)
{
    struct peers *p = mem_zalloc(sizeof(*p));
    *p = (struct peers){.opt = *opt, .env = io_loop_env(opt->loop), .seen = UINT64_MAX};
    list_init(&p->receivers);
    list_init(&p->snapshot_sends);
    list_init(&p->call_back_streams);
    p->call_back = call_back_install(p);
    p->is_outbound = is_outbound(p);
    sources_load(p);
    if (!p->is_outbound)
        return p;
    contacts_load(p);
    vote_relay_begin(opt->member);
    if (!opt->has_started)
        clone_begin(opt->member);
    return p;
}

static size_t find_sender(const struct peers *p, uint64_t id)
{
    size_t i = 0;
    while (i < p->n && sender_id(p->senders[i]) != id)
        i++;
    return i;
}

void peers_free(struct peers *p)
{
    if (!p)
        return;
    snapshot_recv_close(p->snapshot_recv);
    snapshot_send_close_all(p);
    while (p->n > 0)
        sender_close(p->senders[--p->n]);
    receivers_close(p);
    io_loop_close_conns(p->opt.loop);
    io_dial_set_outbound_route(p->opt.loop, NULL);
    worker_drain(p->env->workers, QUEUE_POOL);
    buf_fini(&p->contacts);
    pins_free(p->pins);
    for (size_t i = 0; i < p->announced_n; i++)
        free(p->announced[i].urls);
    free(p);
}

/* ---- Which members to connect to ---- */

bool peers_confirm_instance(struct peers *p, uint64_t id, uint64_t instance)
{
    size_t at = find_sender(p, id);
    if (!instance || at == p->n || sender_instance(p->senders[at]) == instance)
        return true;
    sender_note_return(p->senders[at], instance);
    sender_hurry(p->senders[at]);
    return false;
}

void peers_reconnect(struct peers *p)
{
    p->opt.through_ssh = true;
    for (size_t i = 0; i < p->n; i++)
        sender_reconnect(p->senders[i]);
}

void peers_wake_absent(struct peers *p)
{
    for (size_t i = 0; i < p->n && io_loop_is_tunneled(p->opt.loop); i++)
        if (sender_is_up(p->senders[i]) && !receivers_include(p, sender_id(p->senders[i])))
            sender_reconnect(p->senders[i]);
}

void peers_note_source(struct peers *p, uint64_t id, struct slice address)
{
    struct peer_source source = {.id = id};
    struct slice host = url_split_host(address).name;
    snprintf(source.ip, sizeof(source.ip), "%.*s", (int)host.n, (const char *)host.p);
    size_t at = find_sender(p, id);
    if (at < p->n && io_loop_is_tunneled(p->opt.loop)) {
        sender_note_return(p->senders[at], 0);
        sender_hurry(p->senders[at]);
    }
    /* Ignore this machine's own addresses, because such a connection may have come through a
     * proxy. */
    if (!p->opt.sources || p->opt.through_ssh || !ip_is_address(source.ip) ||
        io_host_is_own(source.ip))
        return;
    const char *old = peers_source(p, id);
    bool moved = !old || strcmp(old, source.ip) != 0;
    if (at < p->n)
        sender_follow(p->senders[at], moved);
    if (moved)
        sources_store(p, &source);
}

/* The source address of an outbound member is its NAT's, which leads to no member. */
void peers_note_hello(struct peers *p, uint64_t id, struct slice address, bool called_back)
{
    if (!peers_is_outbound(p, id)) {
        if (!called_back)
            peers_note_source(p, id, address);
        return;
    }
    if (!called_back)
        lan_note_source(p, id, url_split_host(address).name);
    sender_redial(p->senders[find_sender(p, id)]);
}

bool peers_is_connected(const struct peers *p, uint64_t id)
{
    size_t at = find_sender(p, id);
    return at < p->n && sender_is_up(p->senders[at]);
}

void peers_append_hello(const struct peers *p, uint64_t to, bool for_state, struct buf *out)
{
    const struct peers_options *opt = &p->opt;
    AUTO(mem_free_at) char *urls = peers_own_urls(p);
    bool hides_source = opt->through_ssh || p->is_outbound;
    const struct member_support own = member_support(opt->member, opt->self);
    const char *name = opt->name && joiners_is_joining(p, opt->self) ? opt->name : "";
    buf_append_str(out, PEER_PREFACE);
    peer_hello_encode(&(struct peer_hello){.oldest = PEER_VERSION_OLDEST,
                                           .newest = PEER_VERSION_NEWEST,
                                           .cluster = opt->cluster,
                                           .from = opt->self,
                                           .to = to,
                                           .urls = slice_str(urls),
                                           .instance = hides_source ? opt->instance : 0,
                                           .starting = clone_is_starting(opt->member),
                                           .name = slice_of(name, strnlen(name, JOINERS_NAME_MAX)),
                                           .for_state = for_state,
                                           .level = own.level,
                                           .founding_level = own.founding},
                      out);
}

struct wanted {
    uint64_t id;
    char *urls;
};

static void want(const struct peers *p, struct wanted *v, size_t *n, uint64_t id, char *urls)
{
    bool known = id == p->opt.self || !urls || *n == PEERS_MAX;
    for (size_t i = 0; i < *n; i++)
        known = known || v[i].id == id;
    if (known)
        free(urls);
    else
        v[(*n)++] = (struct wanted){id, urls};
}

/* Put the URLs from the peer's hello message in front of its URLs from the member list. The peer
 * may have moved while this member was down, so the member list may be outdated. This member cannot
 * get the log entry with the new URLs until its replies reach the peer. */
static void add_own_urls(const struct peers *p, struct wanted *w)
{
    const char *own = peers_announced_urls(p, w->id);
    if (!own || strcmp(own, w->urls) == 0)
        return;
    char *both = mem_printf("%s,%s", own, w->urls);
    free(w->urls);
    w->urls = both;
}

/* List the members to connect to: those in the member list, those only in the Raft configuration,
 * and those that have connected to this member. The last group matters because this member may not
 * yet have the log entry that added the leader. */
static size_t list_wanted(const struct peers *p, struct wanted v[PEERS_MAX])
{
    const struct members *ms = state_members(member_state(p->opt.member));
    const struct consensus *q = member_consensus(p->opt.member);
    struct consensus_server servers[PEERS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < ms->n; i++)
        want(p, v, &n, ms->v[i]->m.id,
             address_join(ms->v[i]->m.peer_urls, ms->v[i]->m.peer_urls_n));
    size_t configured = consensus_servers(q, servers, PEERS_MAX);
    for (size_t i = 0; i < configured; i++)
        if (strstr(servers[i].address, "://"))
            want(p, v, &n, servers[i].id, mem_strdup(servers[i].address));
    for (size_t i = 0; i < n; i++)
        add_own_urls(p, &v[i]);
    for (size_t i = p->announced_n; i-- > 0;) /* newest first, in case v fills up */
        if (!member_has_left(p->opt.member, p->announced[i].id))
            want(p, v, &n, p->announced[i].id, mem_strdup(p->announced[i].urls));
    return n;
}

static bool is_wanted(const struct wanted *v, size_t n, uint64_t id)
{
    for (size_t i = 0; i < n; i++)
        if (v[i].id == id)
            return true;
    return false;
}

static void review_outbound(struct peers *p)
{
    unsigned count = p->is_outbound;
    for (size_t i = 0; p->is_outbound && i < p->n; i++)
        count += peers_is_outbound(p, sender_id(p->senders[i]));
    if (p->opt.on_outbound_members)
        p->opt.on_outbound_members(p->opt.arg, count);
    if (p->is_outbound)
        contacts_update(p);
    call_back_streams_review(p);
}

void peers_turn(struct peers *p)
{
    struct wanted v[PEERS_MAX];
    uint64_t now = member_peers_version(p->opt.member);
    joiners_turn(p);
    if (now == p->seen)
        return;
    p->seen = now;
    p->is_outbound = is_outbound(p);
    receivers_review(p);
    size_t n = list_wanted(p, v);
    for (size_t i = p->n; i-- > 0;)
        if (!is_wanted(v, n, sender_id(p->senders[i]))) {
            sender_close(p->senders[i]);
            p->senders[i] = p->senders[--p->n];
        }
    for (size_t i = 0; i < n; i++) {
        size_t at = find_sender(p, v[i].id);
        if (at < p->n)
            sender_set_urls(p->senders[at], v[i].urls);
        else
            p->senders[p->n++] = sender_new(p, v[i].id, v[i].urls);
        snapshot_send_set_urls(p, v[i].id, v[i].urls);
        free(v[i].urls);
    }
    review_outbound(p);
}

/* ---- Functions for individual peers and snapshots ---- */

bool peers_is_receiving(const struct peers *p)
{
    return p->snapshot_recv;
}

bool peers_is_fetching(const struct peers *p)
{
    return p->snapshot_recv || env_now_ns(p->env) < p->backoff_until_ns;
}

void peers_fetch(struct peers *p, uint64_t leader, uint64_t index)
{
    snapshot_recv_begin(p, leader, index);
}

void peers_decline(struct peers *p)
{
    snapshot_recv_decline(p->snapshot_recv);
}

void peers_wake(struct peers *p, uint64_t to)
{
    size_t at = find_sender(p, to);
    if (at < p->n)
        sender_wake(p->senders[at]);
}

void peers_reconnect_to(struct peers *p, uint64_t to)
{
    size_t at = find_sender(p, to);
    if (at < p->n && sender_is_up(p->senders[at]))
        sender_reconnect(p->senders[at]);
}

void peers_metrics(const struct peers *p, struct buf *out)
{
    peer_stats_print(&p->peer_stats_table, p->opt.self, out);
    joiners_metrics(p, out);
}

struct layer *peers_accept(struct peers *p, struct slice address, struct x509_st *certificate,
                           bool called_back)
{
    return receiver_new(p, address, certificate, called_back);
}

bool peers_link_at(const struct peers *p, size_t i, struct peers_link *out)
{
    if (i >= p->n)
        return false;
    uint64_t id = sender_id(p->senders[i]);
    *out = (struct peers_link){.id = id,
                               .connected = sender_is_up(p->senders[i]),
                               .heard = receivers_include(p, id),
                               .between_sites = lan_is_between_sites(p, id)};
    for (size_t k = 0; k < PEERS_REFUSALS_MAX; k++)
        if (p->refusals[k].id == id)
            out->refusal = &p->refusals[k];
    return true;
}

uint64_t peers_rtt_ns(const struct peers *p, uint64_t id)
{
    size_t at = find_sender(p, id);
    return at < p->n ? sender_rtt_ns(p->senders[at]) : 0;
}

const char *peers_last_error(const struct peers *p, uint64_t id)
{
    size_t at = find_sender(p, id);
    return at < p->n ? sender_last_error(p->senders[at]) : "";
}
