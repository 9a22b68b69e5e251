/* fuzz: sim_etcd */
/* Any sequence of messages, calls, ticks and power failures for the interim Raft member. It must
 * not crash, send a forbidden message, replace a committed entry, or leave an unreadable WAL.
 * Numbers are mostly near the member's own, so that messages pass the first checks. */
#include "core/base/must.h"
#include "core/base/rd.h"
#include "sim/lib/etcd_peer.h"

#define STEPS_MAX 200

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t near(struct rd *in, uint64_t base)
{
    uint8_t choice = rd_u8(in);
    return choice == 255 ? rd_u64(in) : choice < 128 ? base + choice % 3 : base - choice % 4;
}

static struct slice some_data(struct rd *in)
{
    uint8_t choice = rd_u8(in) % 10;
    return choice == 9 ? SLICE_LIT("end") : rd_bytes(in, choice);
}

static void receive(struct etcd_peer *p, struct rd *in, uint32_t type)
{
    struct raftpb_entry entries[3];
    struct raftpb_message m = {.type = type, .to = 1, .entries = entries};
    uint8_t bits = rd_u8(in);
    m.from = bits & 7;
    m.reject = bits & 8;
    m.entry_n = bits >> 6;
    m.term = near(in, interim_status(p->raft).term);
    m.index = near(in, etcd_wal_last_index(p->wal));
    m.log_term = near(in, etcd_wal_term(p->wal, m.index));
    m.commit = m.reject_hint = near(in, m.index);
    m.context = some_data(in);
    for (size_t i = 0; i < m.entry_n; i++) {
        entries[i].term = near(in, m.term);
        entries[i].index = near(in, m.index + 1 + i);
        entries[i].type = rd_u8(in) % 3;
        entries[i].data = some_data(in);
    }
    const struct raftpb_snapshot snapshot = {m.index, m.log_term, p->conf};
    m.snapshot = type == RAFTPB_SNAP ? &snapshot : NULL;
    interim_receive(p->raft, &m);
}

static void apply(struct etcd_peer *p, uint8_t roles)
{
    struct raftpb_conf_state conf = {0};
    for (uint64_t id = 1; id <= 4; id++, roles >>= 2)
        if (roles % 4 < 2)
            conf.voters[conf.voter_n++] = id;
        else if (roles % 4 == 2)
            conf.learners[conf.learner_n++] = id;
    interim_applied(p->raft, interim_status(p->raft).commit, &conf);
}

static void act(struct etcd_peer *p, struct rd *in, uint8_t action)
{
    if (action < 20)
        receive(p, in, action);
    else if (action == 20)
        for (int ticks = rd_u8(in) % 32; ticks > 0; ticks--)
            etcd_peer_tick(p);
    else if (action == 21)
        apply(p, rd_u8(in));
    else if (action == 22)
        interim_append(p->raft, some_data(in));
    else if (action == 23)
        interim_read(p->raft, p->read_number + 1);
    else if (action == 24)
        interim_connected(p->raft, rd_u8(in) % 6);
    else if (action == 25)
        p->peers_run_moat = !p->peers_run_moat;
    else if (action == 26)
        interim_flush(p->raft);
    else
        etcd_peer_settle(p);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct etcd_peer p;
    struct rd in = {.in = {data, size}};
    etcd_peer_init(&p, &(struct raftpb_conf_state){{1, 2, 3}, 3, {4}, 1});
    for (int i = 0; i < STEPS_MAX && in.in.n > 0 && !in.failed; i++) {
        uint8_t action = rd_u8(&in);
        if (action == 254)
            etcd_peer_restart(&p);
        struct interim_status before = interim_status(p.raft);
        uint64_t committed_term = etcd_wal_term(p.wal, before.commit);
        act(&p, &in, action % 32);
        struct interim_status after = interim_status(p.raft);
        must(after.term >= before.term && after.commit >= before.commit);
        must(etcd_wal_term(p.wal, before.commit) == committed_term);
        p.sent_n = 0;
    }
    etcd_peer_fini(&p);
    return 0;
}
