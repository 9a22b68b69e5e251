/* sim - simulates the switch from etcd, from a mixed cluster until libraft runs everywhere.
 *
 * Each host runs the real lifecycle, member, engine and both WALs. A host that "runs etcd" has the
 * same code, but its peers see it as etcd, and it exchanges no takeover messages. Locking etcd out
 * is modeled by a file. checks.c and clients.c have the invariants. */
#ifndef MOAT_SIM_SWITCH_SIM_H
#define MOAT_SIM_SWITCH_SIM_H

#include "core/base/compare.h"
#include "core/base/frames.h"
#include "sim/lib/bit_flip.h"
#include "sim/lib/checker.h"
#include "sim/lib/etcd.h"
#include "sim/lib/node.h"
#include "sim/lib/process.h"
#include "sim/lib/schedule.h"
#include "switch/engine/engine.h"

#define HOSTS_MAX   7u
#define TERMS_MAX   1024u
#define HOST_WRITES 24u
#define HOST_READS  4u
#define MS          ((uint64_t)NS_PER_MS)

#define EACH_HOST(h, s) for (struct host *h = (s)->hosts; h < (s)->hosts + (s)->host_n; h++)

enum victim { VICTIM_LEADER, VICTIM_FOLLOWER, VICTIM_ALL };

struct sim_options {
    uint64_t seed;
    bool verbose;
    /* If `voters` is set, the only fault is one crash. It follows this many disk operations of the
     * victim, counted from the first election. VICTIM_ALL crashes together with the leader. */
    size_t voters;
    enum victim victim;
    uint64_t operations;
    bool power_loss;
};

struct sim_result {
    struct err failure;
    uint64_t trace;
    uint64_t writes, reads, elections, crashes, takeover_crashes, changes, supplied;
    uint64_t actions[LIFE_EXIT + 1];
};

enum program { RUNS_ETCD, RUNS_MOAT_HOLDING, RUNS_MOAT };

struct host {
    struct sim *sim;
    uint64_t id;
    char url[32];
    struct sim_disk *disk;
    struct storage *storage;
    struct storage_ops storage_ops; /* makes commits and syncs count as disk operations */
    enum program program;
    bool differs;     /* its data is not the cluster's */
    bool blocks;      /* it has been an obstacle to the takeover ever since the beginning */
    bool locked;      /* durably */
    bool finished;    /* etcd's files are gone */
    bool ended_early; /* for a repair, before all members had taken over */
    bool gone;        /* it was removed, or is lost */
    uint64_t durable_term;
    uint64_t full_until_ns;
    struct bit_flip flip;
    bool missing; /* the database is lost or set aside; `storage` is what the operator can put back
                   */

    struct sim_process process;
    bool rebuilt;               /* this process has discarded a damaged database */
    uint64_t transfer_until_ns; /* 0 unless a step waits for a transfer of the leadership */

    bool up;                     /* the member is open */
    bool suspended;              /* as of the last turn */
    struct storage *placeholder; /* the member's storage during a repair */
    uint64_t due_ns;             /* of the start, or of the next event loop iteration */
    uint64_t paused_until_ns;
    uint64_t hung_until_ns; /* the disk completes no job before this time */
    struct node node;
    struct node_links links;
    struct member_observer observer;
    struct schedule schedule;
    struct etcd_wal *wal;
    struct switch_engine *engine;
    uint64_t term;
    uint64_t checked_index;
    struct host *snapshot_source; /* the member whose snapshot arrives in this turn */

    struct write {
        struct member_proposal proposal;
        struct host *host; /* NULL if unused */
        uint64_t after;    /* the last acknowledged entry when the write began */
        uint64_t entry;
        int64_t revision;
    } writes[HOST_WRITES];
    struct read {
        struct member_read read;
        struct host *host;
        uint64_t after;
    } reads[HOST_READS];
    bool has_written, has_read; /* since the switch has finished */

    struct link {
        uint64_t cut_until_ns;
        bool only_http;    /* since the beginning, only etcd's protocol passes */
        uint64_t probe_ns; /* when the probe that is in progress ends, or 0 */
        enum switch_program reported;
        bool streams; /* moat's protocol is connected */
        uint64_t stream;
        uint64_t last_due_ns;
        struct frames frames;
    } to[HOSTS_MAX];
};

struct sim {
    struct sim_options opt;
    struct sim_result *out;
    struct rng rng;
    uint64_t now_ns;
    struct timers timers;
    struct timer connect, client, trouble, operate, damage;
    struct host *to_damage; /* when the timer `damage` fires; NULL means any host */
    struct host hosts[HOSTS_MAX];
    size_t host_n;
    struct storage *imported; /* the database that every member starts from */
    struct list packets;
    bool calm; /* no further faults */
    unsigned loss_percent;
    unsigned swap_percent;
    struct host *to_remove;
    uint64_t next_value;

    struct checker checker;
    uint64_t applied_term;
    uint64_t leaders[TERMS_MAX];
    uint64_t last_etcd_term, first_moat_term; /* that had a leader */
    uint64_t acknowledged_ns;
};

/* run.c */
void sim_run(const struct sim_options *opt, struct sim_result *out);
void host_fail(const struct host *h, const char *fmt, ...) PRINTF(2, 3);
void host_say(const struct host *h, const char *fmt, ...) PRINTF(2, 3);

static inline bool sim_chance(struct sim *s, unsigned percent)
{
    return rng_below(&s->rng, 100) < percent;
}

/* Return a random time within the next `ns` nanoseconds. */
static inline uint64_t sim_within(struct sim *s, uint64_t ns)
{
    return s->now_ns + 1 + rng_below(&s->rng, ns);
}

static inline struct host *sim_pick(struct sim *s)
{
    return &s->hosts[rng_below(&s->rng, s->host_n)];
}

/* host.c */
struct host *host_add(struct sim *s, enum program program);
/* Replace the database of a stopped host with the initial one. */
void host_import(struct host *h);
/* Replace the database of a stopped host with a copy, with one more row unless `row` is NULL. */
void host_replace_database(struct host *h, struct storage *source, const struct storage_op *row);
bool host_has_wal(const struct host *h); /* moat's */
bool host_has_taken_over(const struct host *h);
enum rc host_end_switch(struct host *h, struct err *err);
enum rc host_open(struct host *h, struct err *err);
void host_close(struct host *h, bool power_loss);
/* Return true if the host can handle an event now, and schedule the end of that iteration. */
bool host_wake(struct host *h);
/* Like host_wake, but also return false while the database is damaged or missing. */
bool host_wake_serving(struct host *h);
/* Run one event loop iteration, and return its lifecycle events. */
unsigned host_turn(struct host *h);
bool host_uses_libraft(const struct host *h);
bool host_is_suspended(const struct host *h);

/* life.c */
void host_step(struct host *h);
void host_stop(struct host *h, bool power_loss); /* kills the process */
void host_leave(struct host *h);

/* damage.c */
void damage_inject(struct host *h);
/* The operator puts an intact copy of the database back, while the host is stopped. */
void damage_undo(struct host *h);
/* Choose the source of a repair, and return the resulting lifecycle event or 0. */
unsigned damage_continue_repair(struct host *h);

/* net.c */
void net_send_raft(void *host, const struct raftpb_message *m);
void net_send_takeover(void *host, uint64_t to, struct slice message);
void net_probe(void *host, const struct pb_member *to);
void net_send_streams(struct host *h);
void net_disconnect(struct host *h);
void net_on_connect(struct timer *t);
void net_drop_all(struct sim *s);

/* clients.c */
void clients_on_timer(struct timer *t);
void clients_propose(struct host *h, uint32_t field, struct slice body);
void clients_note_applied(struct member_proposal *p, uint64_t index);

/* operator.c */
void operator_on_timer(struct timer *t);
void operator_on_trouble(struct timer *t);
void operator_on_damage(struct timer *t);
/* A step of the takeover has happened. Random faults would rarely hit these milliseconds. */
void operator_note_step(struct sim *s);
void operator_note_takeover(struct host *h);
void operator_note_first_leader(struct host *leader);

/* checks.c */
void check_applied(struct member_observer *o, struct state *state, const struct wal_entry *e,
                   struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns);
void check_start(struct host *h);
void check_turn(struct host *h);
void check_lock_out(const struct host *h);

#endif
