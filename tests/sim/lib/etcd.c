#include "sim/lib/etcd.h"

#include "core/base/must.h"
#include "sim/lib/etcd_wal.h"
#include "sim/lib/workers.h"

static uint64_t no_time(struct clock *c)
{
    (void)c;
    return 0;
}

void sim_etcd_create_wal(struct sim_disk *d, struct etcd_wal_owner owner)
{
    AUTO(timers_fini) struct timers timers = {0};
    struct clock clock = {no_time, no_time};
    struct sim_workers workers;
    struct env env = {
        .clock = &clock, .timers = &timers, .disk = sim_disk_env(d), .workers = &workers.workers};
    struct etcd_wal *w = NULL;
    struct err err = {0};
    sim_workers_init(&workers);
    sim_etcd_wal_create(&env, SIM_ETCD_WAL, owner);
    must(etcd_wal_open(&env, SIM_ETCD_WAL, &w, &err) == RC_OK);
    must(etcd_wal_begin_writing(w, &(struct etcd_wal_writer){.segment_bytes = 4096}, &err) ==
         RC_OK);
    etcd_wal_append(w, &(struct raftpb_entry){.term = 1, .index = 1});
    etcd_wal_set_hard_state(w, (struct raftpb_hard_state){.term = 1, .commit = 1});
    must(etcd_wal_sync(w) == RC_OK);
    etcd_wal_close(w);
}

/* The first three mistakes make etcd panic. */
const char *sim_etcd_check_message(const struct etcd_wal *w, const struct raftpb_message *m)
{
    bool forwardable = m->type == RAFTPB_PROP || m->type == RAFTPB_READ_INDEX;
    bool votes = m->type == RAFTPB_VOTE || (m->type == RAFTPB_VOTE_RESP && !m->reject);
    bool acknowledges = m->type == RAFTPB_APP_RESP && !m->reject;
    if (forwardable != (m->term == 0))
        return "has a term that does not fit its type";
    if (forwardable && m->entry_n == 0)
        return "has no entry";
    if (m->type == RAFTPB_APP && m->index != 0 && m->log_term == 0)
        return "lacks the term of the preceding entry";
    if (m->from != etcd_wal_owner(w).member || m->to == m->from || m->to == 0)
        return "has a wrong sender or receiver";
    if ((votes || acknowledges) && !etcd_wal_vote_is_durable(w))
        return "depends on a term or vote that is not durable";
    if (acknowledges && m->index > etcd_wal_durable_index(w))
        return "acknowledges an entry that is not durable";
    return NULL;
}
