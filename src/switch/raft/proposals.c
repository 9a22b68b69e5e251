/* proposals - holds each proposal until it can be appended or sent to a leader.
 *
 * A proposal leaves the queue when it is appended or sent, so it enters a log at most once. */
#include "switch/raft/inner.h"

#include "core/base/mem.h"

#include <stdlib.h>

#define HOLD_ELECTIONS 5u /* long enough for an election, and shorter than a request's timeout */

struct held {
    struct list link;
    uint64_t until;
    struct raftpb_entry entry;
    uint8_t data[];
};

static bool is_appending(const struct interim *r)
{
    return r->role == LEADER && !r->stopped && !r->leading.transferee && !r->end_index;
}

static bool has_room(const struct interim *r)
{
    return is_appending(r) && etcd_wal_pending_bytes(r->wal) < INTERIM_UNSYNCED_BYTES_MAX &&
           etcd_wal_last_index(r->wal) - r->hard.commit < INTERIM_UNCOMMITTED_MAX;
}

static bool is_valid(const struct interim *r, const struct raftpb_entry *e)
{
    if (e->type == RAFTPB_ENTRY_NORMAL)
        return !r->opt.ends_log(e);
    struct raftpb_conf_change change;
    return e->type == RAFTPB_ENTRY_CONF_CHANGE &&
           raftpb_conf_change_decode(e->data, &change) == RC_OK;
}

void interim_propose(struct interim *r, enum raftpb_entry_type type, struct slice data)
{
    if (!is_valid(r, &(struct raftpb_entry){.type = type, .data = data}))
        return;
    if (type == RAFTPB_ENTRY_NORMAL && list_empty(&r->held) && has_room(r)) {
        interim_leader_append(r, type, data);
    } else if (r->held_bytes < INTERIM_HELD_BYTES_MAX) {
        struct held *h = mem_alloc(sizeof(*h) + data.n);
        h->until = r->now + HOLD_ELECTIONS * r->election_ticks;
        h->entry = (struct raftpb_entry){.type = type, .data = {h->data, data.n}};
        if (data.n)
            memcpy(h->data, data.p, data.n);
        list_add_tail(&r->held, &h->link);
        r->held_bytes += sizeof(*h) + data.n;
    }
}

uint64_t interim_append(struct interim *r, struct slice data)
{
    return is_appending(r) ? interim_leader_append(r, RAFTPB_ENTRY_NORMAL, data) : 0;
}

static struct held *held_at(struct list *link)
{
    return CONTAINER_OF(link, struct held, link);
}

static void release(struct interim *r, struct held *h)
{
    list_remove(&h->link);
    r->held_bytes -= sizeof(*h) + h->entry.data.n;
    free(h);
}

void interim_proposals_expire(struct interim *r, uint64_t now)
{
    while (!list_empty(&r->held) && held_at(r->held.next)->until <= now)
        release(r, held_at(r->held.next));
}

static void append_held(struct interim *r)
{
    list_each (link, &r->held) {
        if (!has_room(r))
            return;
        struct held *h = held_at(link);
        /* One change at a time, and none before a former leader's changes are ruled out. */
        bool may_change = r->applied >= max_u64(r->last_change, r->leading.term_start);
        if (h->entry.type == RAFTPB_ENTRY_NORMAL || may_change) {
            interim_leader_append(r, h->entry.type, h->entry.data);
            release(r, h);
        }
    }
}

static void forward_batch(struct interim *r)
{
    struct raftpb_entry entries[BATCH_ENTRIES];
    size_t n = 0;
    size_t bytes = 0;
    list_each (link, &r->held) {
        entries[n] = held_at(link)->entry;
        bytes += entries[n++].data.n;
        if (n == BATCH_ENTRIES || bytes >= BATCH_BYTES)
            break;
    }
    interim_send(r, r->leader,
                 (struct raftpb_message){.type = RAFTPB_PROP, .entries = entries, .entry_n = n});
    for (size_t i = 0; i < n; i++)
        release(r, held_at(r->held.next));
}

void interim_proposals_flush(struct interim *r)
{
    if (r->role == LEADER)
        append_held(r);
    else if (r->leader && r->now - r->election.since < SILENT_TICKS)
        while (!list_empty(&r->held))
            forward_batch(r);
}
