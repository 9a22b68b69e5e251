#include "sim/lib/etcd_peer.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

#define HEARTBEAT_MS 100u

static uint64_t now(struct clock *c)
{
    return CONTAINER_OF(c, struct etcd_peer, clock)->now_ns;
}

static void on_log(struct log *log, enum log_level level, const char *event,
                   const struct log_pair *pairs)
{
    (void)event;
    (void)pairs;
    CONTAINER_OF(log, struct etcd_peer, log)->warnings += level == LOG_WARN;
}

static void on_send(void *arg, const struct raftpb_message *m)
{
    struct etcd_peer *p = arg;
    AUTO(buf_fini) struct buf bytes = {0};
    must(!sim_etcd_check_message(p->wal, m));
    raftpb_message_encode(m, &bytes);
    if (p->sent_n % 256 == 0)
        p->sent = mem_realloc(p->sent, (p->sent_n + 256) * sizeof(*m));
    struct slice copy = arena_copy(&p->arena, buf_slice(&bytes));
    enum rc rc = raftpb_message_decode(copy, &p->arena, &p->sent[p->sent_n++]);
    must(rc == RC_OK);
}

static bool runs_moat(void *arg, uint64_t id)
{
    (void)id;
    return ((struct etcd_peer *)arg)->peers_run_moat;
}

static bool ends_log(const struct raftpb_entry *e)
{
    return slice_is(e->data, "end");
}

static void on_read(void *arg, uint64_t number, uint64_t index)
{
    struct etcd_peer *p = arg;
    p->read_number = number;
    p->read_index = index;
}

static void on_snapshot(void *arg, const struct raftpb_snapshot *snapshot)
{
    ((struct etcd_peer *)arg)->snapshot_index = snapshot->index;
}

static void on_fatal(void *arg, const char *sentence)
{
    (void)sentence;
    ((struct etcd_peer *)arg)->failed = true;
}

static void on_wal_error(void *arg, enum rc rc, const char *sentence)
{
    (void)rc;
    on_fatal(arg, sentence);
}

static void start(struct etcd_peer *p)
{
    const struct etcd_wal_writer writer = {
        .segment_bytes = 32u << 10, .arg = p, .on_error = on_wal_error};
    struct err err = {0};
    must(etcd_wal_open(&p->env, SIM_ETCD_WAL, &p->wal, &err) == RC_OK);
    must(etcd_wal_begin_writing(p->wal, &writer, &err) == RC_OK);
    p->raft = interim_new(
        &(struct interim_options){.env = &p->env,
                                  .wal = p->wal,
                                  .election_ms = ETCD_PEER_ELECTION_TICKS * HEARTBEAT_MS,
                                  .heartbeat_ms = HEARTBEAT_MS,
                                  .applied = p->applied,
                                  .conf = &p->conf,
                                  .arg = p,
                                  .send = on_send,
                                  .runs_moat = runs_moat,
                                  .ends_log = ends_log,
                                  .on_read = on_read,
                                  .on_snapshot = on_snapshot,
                                  .on_fatal = on_fatal});
}

static void stop(struct etcd_peer *p)
{
    sim_disk_die_at(p->disk, 0);
    interim_free(p->raft);
    etcd_wal_close(p->wal);
}

void etcd_peer_init(struct etcd_peer *p, const struct raftpb_conf_state *conf)
{
    *p = (struct etcd_peer){
        .clock = {now, now}, .log = {LOG_WARN, on_log}, .conf = *conf, .applied = 1};
    rng_seed(&p->rng, 1);
    sim_workers_init(&p->workers);
    p->disk = sim_disk_new(&p->rng);
    p->env = (struct env){.clock = &p->clock,
                          .timers = &p->timers,
                          .rng = &p->rng,
                          .disk = sim_disk_env(p->disk),
                          .workers = &p->workers.workers,
                          .log = &p->log};
    sim_etcd_create_wal(p->disk, (struct etcd_wal_owner){.cluster = 7, .member = 1});
    start(p);
}

void etcd_peer_fini(struct etcd_peer *p)
{
    stop(p);
    sim_disk_free(p->disk);
    timers_fini(&p->timers);
    arena_fini(&p->arena);
    free(p->sent);
}

void etcd_peer_restart(struct etcd_peer *p)
{
    stop(p);
    sim_disk_crash(p->disk, &p->rng);
    start(p);
}

void etcd_peer_settle(struct etcd_peer *p)
{
    do
        interim_flush(p->raft);
    while (sim_workers_run_one(&p->workers, QUEUE_WAL));
}

void etcd_peer_tick(struct etcd_peer *p)
{
    p->now_ns += (uint64_t)HEARTBEAT_MS * NS_PER_MS;
    timers_run(&p->timers, p->now_ns);
    interim_flush(p->raft);
}
