/* lab - plays the voters 2 and 3 and the learner 4 against member 1. */
#ifndef MOAT_TESTS_UNIT_SWITCH_RAFT_LAB_H
#define MOAT_TESTS_UNIT_SWITCH_RAFT_LAB_H

#include "sim/lib/etcd_peer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ELECTION    ETCD_PEER_ELECTION_TICKS
#define LAB_TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

/* The arguments are the type, the sender, the term, and other fields. OFFER does not run the disk.
 */
#define OFFER(p, type, ...) offer(p, &(struct raftpb_message){RAFTPB_##type, 1, __VA_ARGS__})
#define GIVE(p, type, ...)  (OFFER(p, type, __VA_ARGS__), etcd_peer_settle(p))
#define ENTRIES(...)                                                                               \
    .entries = (struct raftpb_entry[]){__VA_ARGS__},                                               \
    .entry_n = ARRAY_LEN(((struct raftpb_entry[]){__VA_ARGS__}))

static inline int set_up(void **state)
{
    *state = test_malloc(sizeof(struct etcd_peer));
    etcd_peer_init(*state, &(struct raftpb_conf_state){{1, 2, 3}, 3, {4}, 1});
    return 0;
}

static inline int tear_down(void **state)
{
    etcd_peer_fini(*state);
    test_free(*state);
    return 0;
}

static inline void offer(struct etcd_peer *p, const struct raftpb_message *m)
{
    p->sent_n = 0;
    interim_receive(p->raft, m);
    interim_flush(p->raft);
}

static inline void pass(struct etcd_peer *p, unsigned ticks)
{
    while (ticks-- > 0)
        etcd_peer_tick(p);
}

/* Count the messages that were sent since the last one was received. */
static inline size_t count(const struct etcd_peer *p, uint32_t type, uint64_t to)
{
    size_t n = 0;
    for (size_t i = 0; i < p->sent_n; i++)
        n += p->sent[i].type == type && p->sent[i].to == to;
    return n;
}

/* Return the last such message, which must exist. */
static inline struct raftpb_message sent(const struct etcd_peer *p, uint32_t type, uint64_t to)
{
    for (size_t i = p->sent_n; i-- > 0;)
        if (p->sent[i].type == type && p->sent[i].to == to)
            return p->sent[i];
    fail_msg("no message of type %u was sent", type);
    return (struct raftpb_message){0};
}

static inline struct slice first_data(struct raftpb_message m)
{
    return m.entry_n > 0 ? m.entries[0].data : (struct slice){0};
}

static inline struct interim_status status(const struct etcd_peer *p)
{
    return interim_status(p->raft);
}

#endif
