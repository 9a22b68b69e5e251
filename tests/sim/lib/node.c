#include "sim/lib/node.h"

#include "db/member/repair.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/rebuild.h"

#include <stdio.h>

#define NODE_SEGMENT    (32u << 10) /* bytes: small, so that segments are changed all the time */
#define NODE_ENTRY      (16u << 10)
#define NODE_TRAILING   10u /* entries kept behind what storage holds */
#define NODE_TRIM_STEP  40u
#define NODE_TOKEN_NS   (3 * (uint64_t)NS_PER_S)    /* that a login lasts */
#define NODE_CHECKPOINT (900 * (uint64_t)NS_PER_MS) /* leases live a few seconds here */
#define NODE_SCRUB_NS   (2 * (uint64_t)NS_PER_S)
#define USUAL_TRAILING  5000u
#define USUAL_ENTRY     (1536u << 10)

/* Small limits, so that some writes have to wait although there are few. */
static const struct waiting_limits waiting = {.bytes_max = 4000,
                                              .small = 80,
                                              .log_large = 600,
                                              .log_small = 1200,
                                              .store_large = 10000,
                                              .store_small = 20000,
                                              .withheld = 9000};

static uint64_t sim_now(struct clock *c)
{
    return CONTAINER_OF(c, struct node, clock)->now_ns;
}

static uint64_t sim_wall(struct clock *c)
{
    const struct node *n = CONTAINER_OF(c, struct node, clock);
    return n->now_ns + n->wall_ns;
}

static enum rc open_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    const struct node *n = arg;
    (void)err;
    *id = (struct member_identity){.cluster = NODE_CLUSTER,
                                   .member = n->links ? n->links->id : NODE_ID};
    if (n->links && n->links->cluster != 0)
        id->cluster = n->links->cluster;
    *out = n->storage;
    return RC_OK;
}

static void on_wake(void *arg, uint64_t to)
{
    const struct node *n = arg;
    if (n->links)
        n->links->wake(n->links->arg, to);
}

static bool send_back(void *arg, uint64_t to, struct slice message)
{
    const struct node *n = arg;
    return n->links && n->links->send_back && n->links->send_back(n->links->arg, to, message);
}

static void reconnect(void *arg, uint64_t to)
{
    const struct node *n = arg;
    n->links->reconnect(n->links->arg, to);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    const struct node *n = arg;
    if (n->links)
        n->links->on_snapshot(n->links->arg, leader, index);
}

static void on_stop(void *arg, enum rc rc, const char *sentence)
{
    struct node *n = arg;
    (void)rc;
    n->stopped = true;
    snprintf(n->why, sizeof(n->why), "%s", sentence);
}

static void on_damage(void *arg, bool midway)
{
    struct node *n = arg;
    (void)midway;
    n->damaged = true;
    snprintf(n->why, sizeof(n->why), "%s", member_damage(n->member));
}

static void on_removed(void *arg)
{
    struct node *n = arg;
    n->left = true;
}

static enum rc loaded(void *arg, enum rc rc, uint64_t index, struct err *err)
{
    struct node *n = arg;
    struct state *s = member_state(n->member);
    (void)index;
    if (rc != RC_OK || !checkpointer_was_used(state_checkpointer(s)) ||
        rebuild_matches(s, &n->env, n->storage))
        return rc;
    return err_set(err, RC_CORRUPT, "the index from the checkpoint differs from a rebuilt one");
}

static struct checkpointer_options checkpoints(const struct node_place *place)
{
    return (struct checkpointer_options){.path = place->checkpoints ? "/index" : NULL,
                                         .bytes = 500,
                                         .block_bytes = 100 + place->seed % 2000,
                                         .step = 1 + place->seed % 23};
}

void node_init(struct node *n, const struct node_place *place)
{
    *n = (struct node){.now_ns = place->now_ns,
                       .storage = place->storage,
                       .links = place->links,
                       .client_url = place->client_url};
    n->clock = (struct clock){.mono_ns = sim_now, .wall_ns = sim_wall};
    n->log.level = LOG_FATAL;
    sim_workers_init(&n->workers);
    rng_seed(&n->rng, place->seed);
    n->env = (struct env){.clock = &n->clock,
                          .timers = &n->timers,
                          .rng = &n->rng,
                          .disk = sim_disk_env(place->disk),
                          .workers = &n->workers.workers,
                          .log = &n->log};
}

enum rc node_open(struct node *n, const struct node_place *place, struct err *err)
{
    const struct node_links *links = place->links;
    bool long_log = place->usual_limits || place->long_log || place->byte_limit;
    enum rc rc = member_open(
        &(struct member_options){.env = &n->env,
                                 .address = links ? links->address : NODE_URL,
                                 .beginning = links ? links->beginning : NULL,
                                 .joins = links && links->joins,
                                 .level_max = links ? links->level_max : 0,
                                 .raises_new_cluster = links && links->raises_new_cluster,
                                 .leader_priority = links ? links->leader_priority : 0,
                                 .wake = on_wake,
                                 .send_back = send_back,
                                 .reconnect = reconnect,
                                 .on_snapshot = on_snapshot,
                                 .on_removed = on_removed,
                                 .log_dir = "/wal",
                                 .segment_bytes = place->usual_segments ? 0 : NODE_SEGMENT,
                                 .trim_step = NODE_TRIM_STEP,
                                 .trailing = long_log ? USUAL_TRAILING : NODE_TRAILING,
                                 .log_bytes = place->byte_limit ? NODE_SEGMENT : 0,
                                 .entry_bytes_max =
                                     place->usual_segments ? USUAL_ENTRY : NODE_ENTRY,
                                 .waiting = place->usual_limits ? NULL : &waiting,
                                 .token_ttl_ns = NODE_TOKEN_NS,
                                 .keys_at_once = 1 + rng_below(&n->rng, 4),
                                 .alone = place->alone,
                                 .repairs = place->repairs,
                                 .scrub_ns = place->scrubs ? NODE_SCRUB_NS : 0,
                                 .on_damage = on_damage,
                                 .lease_checkpoint_ns = place->usual_leases ? 0 : NODE_CHECKPOINT,
                                 .observer = place->observer,
                                 .changes = place->changes,
                                 .delegate = place->delegate,
                                 .name = place->name,
                                 .client_urls = &n->client_url,
                                 .client_url_count = place->name ? 1 : 0,
                                 .storage_name = "storage",
                                 .arg = n,
                                 .checkpoints = checkpoints(place),
                                 .open_storage = open_storage,
                                 .loaded = loaded,
                                 .on_stop = on_stop},
        &n->member, err);
    n->state = member_state(n->member);
    n->consensus = member_consensus(n->member);
    if (member_damage(n->member))
        on_damage(n, false);
    return rc;
}

enum rc node_start(struct node *n, const struct node_place *place, struct err *err)
{
    node_init(n, place);
    enum rc rc = node_open(n, place, err);
    if (rc != RC_OK)
        node_crash(n);
    return rc;
}

bool node_turn(struct node *n)
{
    return member_turn(n->member) || consensus_is_applying(n->consensus);
}

static void end(struct node *n)
{
    member_free(n->member);
    n->member = NULL;
    n->state = NULL;
    n->consensus = NULL;
    timers_fini(&n->timers);
}

void node_stop(struct node *n)
{
    member_stop(n->member);
    end(n);
}

void node_crash(struct node *n)
{
    n->stopped = true;
    /* Drop all jobs without an effect. The disk is dead already; storage must fail its commit,
     * too. */
    if (n->workers.queues[QUEUE_STORE].first)
        map_storage_fail_commit(n->storage, RC_IO);
    worker_drain(n->env.workers, QUEUE_STORE);
    end(n);
}
