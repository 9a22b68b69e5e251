/* The network. Raft and takeover messages are lost, duplicated and reordered, and may outlive their
 * sender and receiver. The streams of moat's protocol keep their order, but break. */
#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "db/member/conflict.h"
#include "db/member/level.h"
#include "db/state/entry.h"
#include "sim/switch/sim.h"
#include "switch/engine/report.h"

#include <stdlib.h>

#define FRAME_BYTES (2u << 20)

enum packet_kind { PACKET_RAFT, PACKET_TAKEOVER, PACKET_STREAM };

struct packet {
    struct timer timer;
    struct list link;
    struct host *from, *to;
    enum packet_kind kind;
    uint64_t stream;
    struct buf bytes;
};

static struct link *link_of(struct host *from, const struct host *to)
{
    return &from->to[to->id - 1];
}

static bool is_cut(struct host *from, const struct host *to)
{
    return link_of(from, to)->cut_until_ns > from->sim->now_ns;
}

/* ---- Receiving ---- */

static void receive_raft(struct host *h, struct slice bytes)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_message m;
    if (raftpb_message_decode(bytes, &arena, &m) != RC_OK) {
        host_fail(h, "cannot decode a Raft message");
        return;
    }
    for (size_t i = 0; i < m.entry_n && h->program == RUNS_ETCD; i++)
        if (m.type == RAFTPB_APP && entry_raises_to(m.entries[i].data) != 0)
            host_fail(h, "runs etcd, and receives the takeover entry");
    switch_receive(h->engine, &m);
}

static void receive_stream(struct host *from, struct host *h, struct slice bytes)
{
    struct frames *frames = &link_of(from, h)->frames;
    struct slice message;
    struct err err = {0};
    frames->max = FRAME_BYTES;
    while (!h->node.stopped && frames_next(frames, &bytes, &message) == RC_OK)
        if (member_receive(h->node.member, from->id, message, &err) != RC_OK)
            host_fail(h, "rejects a message: %s", err.text);
}

static void receive(const struct packet *p)
{
    struct host *h = p->to;
    struct slice bytes = buf_slice(&p->bytes);
    struct sim_result *out = h->sim->out;
    out->trace = fnv_add(fnv_add(out->trace, h->sim->now_ns), bytes.n);
    if (p->kind == PACKET_STREAM) {
        if (p->stream == link_of(p->from, h)->stream)
            receive_stream(p->from, h, bytes);
    } else if (!h->engine || member_has_left(h->node.member, p->from->id)) {
        return;
    } else if (p->kind == PACKET_RAFT) {
        receive_raft(h, bytes);
    } else if (h->program != RUNS_ETCD) {
        out->supplied += bytes.p[0] == TAKEOVER_ENTRIES;
        if (switch_receive_takeover(h->engine, p->from->id, bytes) != RC_OK)
            host_fail(h, "rejects a takeover message");
    }
}

static void drop(struct packet *p)
{
    timer_stop(&p->to->sim->timers, &p->timer);
    list_remove(&p->link);
    buf_fini(&p->bytes);
    free(p);
}

static void on_arrival(struct timer *t)
{
    struct packet *p = CONTAINER_OF(t, struct packet, timer);
    struct sim *s = p->to->sim;
    if (p->to->paused_until_ns > s->now_ns) {
        timer_start(&s->timers, t, p->to->paused_until_ns);
        return;
    }
    if (host_wake(p->to))
        receive(p);
    drop(p);
}

void net_drop_all(struct sim *s)
{
    list_each (link, &s->packets)
        drop(CONTAINER_OF(link, struct packet, link));
}

/* ---- Sending ---- */

static void post(struct host *from, struct host *to, enum packet_kind kind, struct slice bytes)
{
    struct sim *s = from->sim;
    struct link *l = link_of(from, to);
    struct packet *p = mem_alloc(sizeof(*p));
    bool slow = !s->calm && sim_chance(s, s->loss_percent);
    uint64_t due_ns = sim_within(s, !slow ? MS : sim_chance(s, 90) ? 50 * MS : 4000 * MS);
    if (kind == PACKET_STREAM)
        due_ns = l->last_due_ns = max_u64(l->last_due_ns, due_ns);
    *p = (struct packet){{.fire = on_arrival}, {0}, from, to, kind, l->stream};
    buf_append_slice(&p->bytes, bytes);
    list_add_tail(&s->packets, &p->link);
    timer_start(&s->timers, &p->timer, due_ns);
}

static void post_unreliably(struct host *h, uint64_t id, enum packet_kind kind, struct slice bytes,
                            bool may_duplicate)
{
    struct sim *s = h->sim;
    struct host *to = &s->hosts[id - 1];
    unsigned percent = s->calm ? 0 : s->loss_percent;
    if (id > s->host_n || sim_disk_dead(h->disk) || is_cut(h, to) || sim_chance(s, percent))
        return;
    post(h, to, kind, bytes);
    if (may_duplicate && sim_chance(s, percent))
        post(h, to, kind, bytes);
}

void net_send_raft(void *host, const struct raftpb_message *m)
{
    struct host *h = host;
    AUTO(buf_fini) struct buf bytes = {0};
    const char *wrong = sim_etcd_check_message(h->wal, m);
    if (wrong)
        host_fail(h, "sends a message of type %u that %s", m->type, wrong);
    raftpb_message_encode(m, &bytes);
    post_unreliably(h, m->to, PACKET_RAFT, buf_slice(&bytes), m->type != RAFTPB_PROP);
}

void net_send_takeover(void *host, uint64_t to, struct slice message)
{
    struct host *h = host;
    if (h->program != RUNS_ETCD)
        post_unreliably(h, to, PACKET_TAKEOVER, message, true);
}

void net_probe(void *host, const struct pb_member *to)
{
    struct host *h = host;
    h->to[to->id - 1].probe_ns = sim_within(h->sim, 5 * MS);
}

void net_send_streams(struct host *h)
{
    AUTO(buf_fini) struct buf bytes = {0};
    EACH_HOST (o, h->sim) {
        while (link_of(h, o)->streams) {
            buf_clear(&bytes);
            member_emit(h->node.member, o->id, &bytes, 4096);
            if (bytes.n == 0)
                break;
            post(h, o, PACKET_STREAM, buf_slice(&bytes));
        }
    }
}

/* ---- Connections ---- */

static void close_stream(struct host *from, const struct host *to)
{
    struct link *l = link_of(from, to);
    if (l->streams && from->up) {
        host_wake(from);
        member_connected(from->node.member, to->id, false);
    }
    l->streams = false;
    l->stream++;
    l->last_due_ns = 0;
    frames_fini(&l->frames);
}

/* In etcd's protocol, the peers notice later, or never if the same program returns quickly. */
void net_disconnect(struct host *h)
{
    EACH_HOST (o, h->sim) {
        close_stream(h, o);
        close_stream(o, h);
        link_of(h, o)->reported = SWITCH_UNREACHABLE;
        link_of(h, o)->probe_ns = 0;
    }
}

static enum switch_program program_seen(struct host *from, struct host *to)
{
    if (!to->up || is_cut(from, to) || host_uses_libraft(from) || host_uses_libraft(to))
        return SWITCH_UNREACHABLE;
    /* etcd neither waits for another member's campaign nor hands its leadership over. */
    return to->program == RUNS_ETCD && from->program != RUNS_ETCD ? SWITCH_ETCD : SWITCH_MOAT;
}

static void introduce(const struct host *h, struct host *to)
{
    struct member_support support = member_support(h->node.member, h->id);
    support.protocol = MEMBER_PROTOCOL_LINEAGE;
    member_set_support(to->node.member, h->id, support);
}

static void end_probe(struct host *from, struct host *to)
{
    struct link *l = link_of(from, to);
    if (l->probe_ns == 0 || l->probe_ns > from->sim->now_ns || !from->engine || !host_wake(from))
        return;
    l->probe_ns = 0;
    enum switch_probe result = SWITCH_PROBE_ANSWERED;
    if (!to->up || is_cut(from, to) || host_uses_libraft(to))
        result = SWITCH_PROBE_FAILED;
    else if (l->only_http) /* any result but an answer */
        result = (enum switch_probe)rng_below(&from->sim->rng, SWITCH_PROBE_ANSWERED);
    switch_probed(from->engine, to->id, result, "");
}

static void update_link(struct host *from, struct host *to)
{
    struct link *l = link_of(from, to);
    enum switch_program seen = program_seen(from, to);
    if (seen != l->reported && from->engine && host_wake(from)) {
        l->reported = seen;
        switch_connected(from->engine, to->id, seen);
    }
    end_probe(from, to);
    if (!to->up || is_cut(from, to)) {
        close_stream(from, to);
    } else if (member_has_left(to->node.member, from->id)) {
        host_leave(from);
    } else if (!l->streams && host_uses_libraft(from) && host_uses_libraft(to) && host_wake(from) &&
               host_wake(to)) {
        l->streams = true;
        introduce(from, to);
        introduce(to, from);
        member_connected(from->node.member, to->id, true);
        member_accepted(to->node.member, from->id);
    }
}

void net_on_connect(struct timer *t)
{
    struct sim *s = CONTAINER_OF(t, struct sim, connect);
    timer_start(&s->timers, t, sim_within(s, 40 * MS));
    EACH_HOST (from, s)
        EACH_HOST (to, s)
            if (from != to && from->up && sim_chance(s, 70))
                update_link(from, to);
}
