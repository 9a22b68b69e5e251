/* Opens, runs and closes one member, with the calls that src/server/run/switching.c makes. */
#include "core/base/must.h"
#include "db/member/delegate.h"
#include "db/member/repair.h"
#include "db/mvcc/map_storage.h"
#include "db/state/meta.h"
#include "sim/switch/sim.h"

#include <stdio.h>

#define LOCK_FILE     "/locked"
#define SEGMENT_BYTES (16u << 10)

/* ---- Files ---- */

/* Count a disk operation that has no file here. Returns false if the power has failed. */
static bool count_operation(const struct host *h)
{
    return disk_sync_dir(sim_disk_env(h->disk), ".", NULL) == RC_OK;
}

static const struct host *owner_of(const struct storage *storage)
{
    return (const void *)((const char *)storage->ops - offsetof(struct host, storage_ops));
}

static enum rc commit(struct storage *storage, const struct storage_op *ops, size_t n)
{
    const struct host *h = owner_of(storage);
    return count_operation(h) ? h->sim->imported->ops->commit(storage, ops, n) : RC_IO;
}

static enum rc sync_storage(struct storage *storage)
{
    const struct host *h = owner_of(storage);
    return count_operation(h) ? h->sim->imported->ops->sync(storage) : RC_IO;
}

void host_replace_database(struct host *h, struct storage *source, const struct storage_op *row)
{
    bit_flip_undo(&h->flip, h->storage);
    struct storage *copy = map_storage_copy(source);
    storage_close(h->storage);
    h->storage = copy;
    h->missing = false;
    must(storage_commit(h->storage, row, row != NULL) == RC_OK);
    must(storage_sync(h->storage) == RC_OK);
    storage_refresh(h->storage);
    h->storage_ops = *h->storage->ops;
    h->storage_ops.commit = commit;
    h->storage_ops.sync = sync_storage;
    h->storage->ops = &h->storage_ops;
}

void host_import(struct host *h)
{
    const uint64_t revision = 9;
    const struct storage_op difference = {TABLE_META, STORAGE_PUT, SLICE_LIT(META_AUTH_REVISION),
                                          slice_of(&revision, sizeof(revision))};
    host_replace_database(h, h->sim->imported, h->differs ? &difference : NULL);
}

static enum rc open_lock(struct host *h, unsigned flags, struct err *err)
{
    struct file *f = NULL;
    enum rc rc = disk_open(sim_disk_env(h->disk), LOCK_FILE, flags, &f, err);
    file_close(f);
    if (rc == RC_OK)
        rc = disk_sync_dir(sim_disk_env(h->disk), "/", err);
    h->locked |= rc == RC_OK;
    return rc;
}

static enum rc lock_out(void *arg, struct err *err)
{
    struct host *h = arg;
    check_lock_out(h);
    if (!h->sim->calm && sim_chance(h->sim, 10))
        return err_set(err, RC_IO, "cannot rename the database");
    host_say(h, "locks etcd out");
    operator_note_step(h->sim);
    return open_lock(h, DISK_CREATE, err);
}

static void note_etcd_segment(void *path, const char *name)
{
    if (slice_has_suffix(slice_str(name), SLICE_LIT(".wal")))
        snprintf(path, DISK_NAME_MAX, SIM_ETCD_WAL "/%s", name);
}

/* A start completes an interrupted clean-up. */
static enum rc clean_up(struct host *h, struct err *err)
{
    struct disk *disk = sim_disk_env(h->disk);
    enum rc rc = RC_OK;
    while (rc == RC_OK) {
        char path[DISK_NAME_MAX] = "";
        rc = disk_list(disk, SIM_ETCD_WAL, note_etcd_segment, path, err);
        if (!*path)
            break;
        rc = disk_unlink(disk, path, err);
    }
    return rc;
}

static void note_segment(void *found, const char *name)
{
    *(bool *)found |= slice_has_suffix(slice_str(name), SLICE_LIT(".seg"));
}

bool host_has_wal(const struct host *h)
{
    bool found = false;
    return disk_list(sim_disk_env(h->disk), "/wal", note_segment, &found, NULL) == RC_OK && found;
}

bool host_has_taken_over(const struct host *h)
{
    struct env env = {.disk = sim_disk_env(h->disk)};
    return wal_has_advanced(&env, "/wal");
}

static void free_engine(struct host *h)
{
    switch_free(h->engine);
    etcd_wal_close(h->wal);
    h->engine = NULL;
    h->wal = NULL;
}

enum rc host_end_switch(struct host *h, struct err *err)
{
    host_say(h, "cleans up");
    free_engine(h);
    h->finished = count_operation(h);
    return clean_up(h, err);
}

/* ---- Opening and closing ---- */

static void on_output(void *arg, uint64_t to)
{
    (void)to;
    host_wake(arg);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct host *h = arg;
    (void)index;
    h->snapshot_source = &h->sim->hosts[leader - 1];
    if (h->sim->out->crashes == 0 && h->sim->opt.voters != 0)
        host_fail(h, "needs a snapshot after a takeover without faults");
}

struct host *host_add(struct sim *s, enum program program)
{
    struct host *h = &s->hosts[s->host_n++];
    *h = (struct host){.sim = s, .id = s->host_n, .program = program};
    snprintf(h->url, sizeof(h->url), "http://m%zu:2380", s->host_n % 10);
    h->links = (struct node_links){
        .id = h->id, .address = h->url, .arg = h, .wake = on_output, .on_snapshot = on_snapshot};
    h->observer = (struct member_observer){.applied = check_applied, .answers = true};
    h->disk = sim_disk_new(&s->rng);
    h->due_ns = sim_within(s, 100 * MS);
    sim_etcd_create_wal(h->disk, (struct etcd_wal_owner){NODE_CLUSTER, h->id});
    return h;
}

enum rc host_open(struct host *h, struct err *err)
{
    bool repairs = h->process.state == LIFE_REPAIRING;
    if (repairs) {
        h->placeholder = map_storage_new();
    } else if (h->missing) { /* the server creates an empty database */
        struct storage *empty = map_storage_new();
        host_replace_database(h, empty, NULL);
        storage_close(empty);
    }
    struct node_place place = {.disk = h->disk,
                               .storage = repairs ? h->placeholder : h->storage,
                               .repairs = repairs,
                               .scrubs = h->sim->opt.voters == 0,
                               .now_ns = h->sim->now_ns,
                               .seed = rng_u64(&h->sim->rng),
                               .usual_limits = h->sim->opt.seed % 2,
                               .long_log = h->sim->opt.seed % 8 != 0,
                               .observer = &h->observer,
                               .links = &h->links,
                               .name = "member",
                               .client_url = h->url};
    node_init(&h->node, &place);
    h->up = true;
    h->schedule = (struct schedule){.steady = h->sim->opt.voters != 0};
    h->blocks &= h->differs || h->program != RUNS_MOAT;
    if (h->process.state != LIFE_SWITCHING)
        return clean_up(h, err) == RC_OK ? node_open(&h->node, &place, err) : RC_IO;
    enum rc rc = etcd_wal_open(&h->node.env, SIM_ETCD_WAL, &h->wal, err);
    if (rc != RC_OK)
        return rc;
    h->engine = switch_new(&(struct switch_options){.env = &h->node.env,
                                                    .wal = h->wal,
                                                    .segment_bytes = SEGMENT_BYTES,
                                                    .holds = h->program != RUNS_MOAT,
                                                    .locked = h->locked,
                                                    .arg = h,
                                                    .send = net_send_raft,
                                                    .send_takeover = net_send_takeover,
                                                    .probe = net_probe,
                                                    .lock_out = lock_out});
    place.delegate = switch_delegate(h->engine);
    rc = node_open(&h->node, &place, err);
    if (rc == RC_OK)
        rc = switch_start(h->engine, h->node.member, err);
    h->suspended = host_is_suspended(h);
    return rc;
}

void host_close(struct host *h, bool power_loss)
{
    struct sim *s = h->sim;
    bool was_up = h->up;
    h->up = false;
    h->snapshot_source = NULL;
    sim_disk_die_at(h->disk, 0);
    net_disconnect(h);
    free_engine(h);
    if (was_up)
        node_crash(&h->node);
    storage_close(h->placeholder);
    h->placeholder = NULL;
    if (power_loss)
        sim_disk_crash(h->disk, &s->rng);
    else
        sim_disk_restart(h->disk);
    map_storage_power_loss(h->storage, power_loss && sim_chance(s, 70));
    (void)open_lock(h, DISK_READ, NULL); /* an interrupted lock-out may have succeeded */
    h->paused_until_ns = h->hung_until_ns = h->transfer_until_ns = 0;
    h->due_ns = sim_within(s, MS);
}

/* ---- Running ---- */

static bool has_failed(const struct host *h)
{
    return h->node.stopped || sim_disk_dead(h->disk);
}

bool host_wake(struct host *h)
{
    if (!h->up)
        return false;
    h->due_ns = min_u64(h->due_ns, sim_within(h->sim, MS / 5));
    return h->paused_until_ns <= h->sim->now_ns && !has_failed(h);
}

bool host_wake_serving(struct host *h)
{
    return host_wake(h) && !h->missing && !member_damage(h->node.member);
}

unsigned host_turn(struct host *h)
{
    if (has_failed(h))
        return LIFE_FAILED;
    timers_run(&h->node.timers, h->sim->now_ns);
    if (h->engine)
        switch_turn(h->engine);
    if (!h->node.stopped && node_turn(&h->node))
        host_wake(h);
    if (has_failed(h))
        return LIFE_FAILED;
    if (h->process.state == LIFE_REPAIRING)
        return damage_continue_repair(h);
    unsigned events = h->node.left ? LIFE_REMOVED : 0;
    if (member_damage(h->node.member))
        events |= LIFE_DAMAGED;
    if (host_is_suspended(h) && !h->suspended)
        events |= LIFE_REOPEN;
    if (h->engine && switch_phase(h->engine) == SWITCH_FINISHED)
        events |= LIFE_SWITCHED;
    h->suspended = host_is_suspended(h);
    return events;
}

bool host_uses_libraft(const struct host *h)
{
    return h->up && !member_delegate(h->node.member);
}

bool host_is_suspended(const struct host *h)
{
    return h->engine && *switch_delegate(h->engine)->suspension;
}
