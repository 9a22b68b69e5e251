/* cluster_inner - private declarations shared by the files of the cluster simulation.
 *
 * cluster_run.c       the phases of a run
 * cluster.c           advances simulated time
 * cluster_life.c      executes the server's lifecycle
 * cluster_site.c      opens, closes and observes a member
 * cluster_net.c       connections between members
 * cluster_layout.c    outbound members, and the links that exist
 * cluster_clones.c    starts copies of outbound members
 * cluster_clients.c   client requests
 * cluster_renewals.c  renews leases, and checks the renewals
 * cluster_deadlines.c checks the leader's deadlines of leases
 * cluster_admin.c     membership changes
 * cluster_trouble.c   fault injection
 * cluster_degrade.c   bad links and slow disks
 * cluster_durable.c   checks what depends on a sync
 * cluster_restore.c   restores the cluster from a backup */
#ifndef MOAT_SIM_LIB_CLUSTER_INNER_H
#define MOAT_SIM_LIB_CLUSTER_INNER_H

#include "core/base/frames.h"
#include "sim/lib/bit_flip.h"
#include "sim/lib/checker.h"
#include "sim/lib/cluster.h"
#include "sim/lib/node.h"
#include "sim/lib/process.h"
#include "sim/lib/promises.h"
#include "sim/lib/schedule.h"
#include "sim/lib/tcp.h"
#include "sim/lib/watchers.h"

#define CLUSTER_FLIGHTS        48u /* maximum number of writes in flight */
#define CLUSTER_FOUNDING_INDEX 2u  /* every founder writes the entries up to here by itself */

/* The queues that a disk fault affects. With --wal-dir, the WAL has a disk of its own. */
#define SITE_WAL      (1u << QUEUE_WAL)
#define SITE_DATABASE (1u << QUEUE_STORE)
#define SITE_DISK     (SITE_WAL | SITE_DATABASE)

/* The first bytes of peer messages (docs/internals/formats/peer.md). */
enum peer_kind {
    PEER_ASK = 66,
    PEER_ANSWER = 67,
    PEER_CONDITION = 71,
    PEER_RENEW = 72, /* the first kind of peer protocol 4 */
    PEER_ASK_LEASE_TIMES = 73,
    PEER_LEASE_TIMES = 74
};

struct cluster;

/* A connection from one member to another. Only member_options.send_back uses its reverse. */
struct pipe {
    bool up;
    bool cut;
    bool woken;   /* the sender has data to send */
    bool refused; /* the next connection attempt is refused, and the sender learns that */
    /* time of the next connection attempt, or when a partition breaks the connection */
    uint64_t due_ns;
    uint64_t writable_ns; /* when the sender may write again; 0 if it does not wait */
    uint64_t bytes;       /* total that was sent */
    struct frames out;    /* splits what is sent, for durable_sent */
    struct frames in;
    struct tcp tcp;
    struct tcp back; /* on the link of the opposite pipe, but not behind that pipe's bytes */
    struct frames back_in;
    uint64_t fault_ns; /* when the connection was last lost, or its link was changed */
    bool silent;       /* nothing arrives any more, and the sender notices that at due_ns */
    /* If the sender is outbound: */
    uint64_t hello_ns; /* when the postponed hello arrived, or 0 */
    bool held;         /* the receiver has not noticed an end of the last connection */
    bool replaced;     /* the receiver has closed it in favor of another one */
    uint64_t instance; /* of that connection */
    uint64_t heard_ns;
};

/* A simulated machine, which runs at most one member. */
struct site {
    struct cluster *c;
    size_t at;                   /* index in cluster.sites */
    struct sim_process *process; /* own_process, unless a cluster_manager has its own */
    struct sim_process own_process;
    uint64_t transfer_until_ns; /* 0 unless a step waits for a transfer of the leadership */
    bool up;                    /* the member is open */
    bool busy;                  /* the member had an event in this turn of the event loop */
    bool lost;                  /* the member's data is permanently lost */
    bool fails;                 /* one of the next disk writes will fail */
    bool alone;                 /* the next start uses --force-new-cluster */
    bool installs; /* the next start is the first after installing the leader's snapshot */
    bool stranded; /* the member is kept down while the others recover */
    /* the member runs an old release and so prevents a level raise (cluster_level.c) */
    bool holds_level;
    bool lacks_reports;   /* the member's release has peer protocol 2 at most */
    bool lacks_handover;  /* the member's release has peer protocol 3 at most */
    bool expires_leases;  /* as last observed */
    bool foreign;         /* the member's first log entries differ from the cluster's */
    bool was_among_three; /* the member's stored configuration has at least three voting members */
    struct site_copy {
        struct sim_disk *disk; /* NULL if there is no copy */
        struct storage *storage;
    } copy;
    struct site_damage {
        struct bit_flip row;
        bool missing;     /* the member has no database */
        char segment[40]; /* the WAL segment that was damaged last, or "" */
        uint64_t offset;
        uint8_t original;
        uint64_t until_ns; /* when the segment is restored; 0 if it is not damaged */
    } damage;
    struct site_durable { /* as last observed; it stays while the member is down */
        uint64_t index;   /* the last synced entry */
        uint64_t index_term;
        uint64_t term;          /* the synced hard state's term */
        uint64_t promised_term; /* the highest term of a vote or acknowledgement that was sent */
    } durable;
    struct checkpoint {
        uint64_t index;
        uint64_t hash; /* hash of the state */
    } checkpoints[64]; /* recent states by entry index, for cluster_mistakes.c */
    /* number of the newest key that the member had before it installed a snapshot; 0 if none */
    uint64_t kept_key;
    struct admission {
        bool has_started;
        bool counted; /* already counted in local_servers since the latest start */
        uint64_t
            first_start; /* last entry applied by any member before this member's first start */
        uint64_t
            latest_start; /* last entry applied by any member before this member's latest start */
    } admission;
    unsigned lan;     /* of an outbound member; 0 for a reachable one */
    bool is_copy;     /* another site has the same member ID; a copy also counts as `lost` */
    bool has_started; /* this process has finished its start (clone.h) before it reopened */
    uint64_t opened_ns;
    uint64_t observed_ns; /* the last call of deadlines_observe */
    uint64_t verdict_ns;  /* the first answer to a hello since then, or 0 */
    uint64_t told_ns;     /* when it was last told that it is a copy */
    struct site *told_by;
    const char *name;
    char address[32];
    struct node_links links; /* links.id is the member's ID */
    struct node node;
    struct rng disk_rng;
    struct sim_disk *disk;
    struct storage *storage;
    struct schedule schedule;
    struct member_observer observer;
    struct changes_observer *audit; /* for the next start; may be NULL */
    unsigned known;                 /* bit set of the sites that this member wants to connect to */
    unsigned guests;                /* bit set of the sites that have connected to this member */
    uint64_t known_seen;            /* member_peers_version when `known` was computed */
    uint64_t still_until_ns;        /* the process is paused until this time */
    uint64_t full_until_ns;         /* the disk is full until this time; 0 if it is not full */
    /* how many more times the leader's messages are held back until this member times out */
    unsigned stalls;
    uint64_t stall_ns; /* when the leader's messages are next held back */
    uint64_t start_ns; /* when the member is opened again, if it is down */
    uint64_t fetch_ns; /* when the leader's snapshot arrives; 0 if none is being fetched */
    struct site *fetch_from;
    uint64_t fetch_index;
    struct reading {
        struct member_read read;
        bool waiting;
        int64_t acknowledged; /* the greatest revision acknowledged before it began */
        uint64_t answered;
    } reading;
    struct keeping { /* a lease renewal in progress */
        struct leader_rpc ask;
        struct auth_caller caller;
        struct member_read read; /* only if the leader runs an earlier release */
        void (*done)(void *arg, enum rc rc);
        void *arg;
        uint64_t reached;     /* the member at which it has last arrived */
        uint64_t timely_term; /* that member's term, if it was the leader and in time; or 0 */
        uint64_t expired_by;  /* the entry with which that leader has expired the lease, or 0 */
        bool waiting;
        int64_t id;
        uint64_t granted;
        uint64_t begun_ns;
    } keeping;
    uint64_t term;       /* the member's term, as last observed */
    uint64_t configured; /* index of the member's configuration, as last observed */
    /* index of a committed configuration that a newer one follows in the member's log */
    uint64_t settled;
    uint64_t applied_term; /* highest term of any synced entry that the member has applied */
    uint64_t said;         /* term in which the member last sent a message */
    struct consensus_view {
        uint64_t configured; /* index of the last configuration change in the member's log */
        uint64_t committed;
        size_t voters;
    } before;         /* as of the member's last commit, or the last time it was not the leader */
    uint64_t written; /* acknowledged writes */
    struct watchers watchers;
};

/* A client's write in flight. */
struct flight {
    struct member_proposal proposal;
    struct site *site;
    bool busy;
    int64_t lease; /* ID of the lease that this write grants; 0 if none */
    uint64_t begun_ns;
    uint64_t after; /* last acknowledged entry when the write began */
    uint64_t entry; /* index of the write's entry; 0 until it is applied */
    int64_t revision;
};

/* A membership change that the administrator retries until it has been applied. */
struct errand {
    struct member_proposal proposal;
    uint32_t field; /* enum raft_request_field; 0 if no change is pending */
    uint64_t id;
    bool learner;
    struct site *via; /* the member to send the request to; NULL means any */
    bool busy;
};

/* What cluster_deadlines.c knows. Members are given by their IDs. */
struct deadlines {
    uint64_t term; /* of the newest leader that expires leases */
    uint64_t leader;
    uint64_t led_ns;     /* since when it does so */
    uint64_t transferee; /* as last observed */
    struct planned_transfer {
        uint64_t from;
        uint64_t to;
        uint64_t begun_ns;
        uint64_t asked_ns; /* when `from` was first asked for the remaining times */
        bool awaited;      /* the full TTLs are still allowed */
    } handover, next;      /* the transfers to and from that leader */
    struct deadline {
        int64_t id;
        uint64_t granted;
        uint64_t latest_ns;  /* 0 until a leader has had the lease */
        uint64_t begun_term; /* of the leader that has set it without a handover */
        bool had_grace;
        unsigned rounds; /* begun since the deadline */
        /* The round ends after round_ns, when an entry after round_index is applied. */
        uint64_t round_index;
        uint64_t round_ns;
    } v[CLIENT_LEASES]; /* in the order of promises.v */
};

/* Replaces the administrator and the operator, if the servers manage the membership themselves
 * (tests/sim/reconcile). */
struct cluster_manager {
    void (*started)(struct site *s); /* a new process */
    void (*opened)(struct site *s);  /* only if life_step.reconciles is set */
    void (*closed)(struct site *s);
    void (*left)(struct site *s, enum server_state waits_as); /* executes LIFE_LEAVE */
    void (*ended)(struct site *s);                            /* the process */
    void (*unrepairable)(struct site *s);                     /* must stop the member */
    /* Called when a successful membership change is applied for the first time. */
    void (*changed)(struct cluster *c, uint32_t field, const struct pb_member *m);
    uint64_t client_pause_ns; /* added between two client requests */
};

struct cluster {
    struct cluster_manager *manager; /* may be NULL */
    struct cluster_options opt;
    struct odds odds;
    struct cluster_result *out;
    struct rng rng;
    struct rng damage_rng;
    struct checker checker;
    struct promises promises;
    struct deadlines deadlines;
    struct site sites[CLUSTER_MEMBERS_MAX];
    unsigned existing; /* bit set of the sites that have a member */
    struct pipe pipes[CLUSTER_MEMBERS_MAX][CLUSTER_MEMBERS_MAX]; /* [from][to] */
    struct consensus_server servers[CLUSTER_MEMBERS_MAX];
    struct consensus_bootstrap beginning;
    struct buf command;
    uint64_t now_ns;
    uint64_t client_ns;
    uint64_t trouble_ns;
    uint64_t admin_ns;
    uint64_t next_id;     /* counter for request IDs */
    uint64_t next_member; /* ID for the next new member */
    bool changes;         /* this run adds and removes members */
    bool limited;         /* clients have users, limits and tenants (sim/lib/limits_model.h) */
    bool prioritized;     /* members have random leader priorities */
    bool usual_leases;    /* see node_place */
    bool healing;
    uint64_t healed_ns;
    /* fixed delay of every message in a run without faults (calm.h); otherwise 0 */
    uint64_t calm_delay_ns;
    uint64_t configured; /* index of the last configuration applied by any member */
    /* IDs of the voting members in the last applied configuration */
    uint64_t voters[CLUSTER_MEMBERS_MAX];
    size_t voter_n;
    struct errand errand;
    struct layout {
        struct rng rng;
        bool has_outbound;
        uint64_t hub; /* a member ID, or 0 */
    } layout;
    struct levels {
        struct rng rng;
        bool mixed; /* members run different releases */
        bool raised;
        uint64_t due_ns;
        struct member_proposal proposal;
        bool busy;
    } levels;
    struct {
        bool has_erred; /* some member has lost its data */
        bool
            unjudged; /* the reference model is no longer valid for this run (cluster_mistakes.c) */
        uint64_t writes;
        struct consensus_server servers[CLUSTER_MEMBERS_MAX];
        /* initial cluster of a joining member that was wrongly started as a founding member */
        struct consensus_bootstrap beginning;
    } losses;
    struct flight flights[CLUSTER_FLIGHTS];
    struct {
        uint64_t term;
        uint64_t leader; /* the leader's member ID */
    } led[64];           /* the leaders of recent terms, indexed by term */
    struct arena arena;
    struct buf scratch;
    struct buf emitted; /* for net_pump */
    struct buf arrived; /* for net_step */
};

/* Defined in cluster.c. */
struct cluster *cluster_new(const struct cluster_options *opt, struct cluster_result *out);
void cluster_bootstrap(struct cluster *c, size_t n); /* creates n founding members */
/* Advance simulated time to the next event and run it, or advance only to until_ns if that is
 * earlier. */
void cluster_step(struct cluster *c, uint64_t until_ns);
/* Finish the event loop turn of every busy member. */
void cluster_end_turns(struct cluster *c);
void cluster_free(struct cluster *c);

/* Defined in cluster_log.c. */
void cluster_fail(struct cluster *c, const char *fmt, ...) PRINTF(2, 3);
void cluster_trace(struct cluster *c, uint64_t what, uint64_t value);
void cluster_say(const struct cluster *c, const char *fmt, ...) PRINTF(2, 3);
/* Return a random site, which must be running with a usable database if `up` is set. Returns NULL
 * if there is none. */
struct site *cluster_pick(struct cluster *c, bool up);

/* Defined in cluster_site.c. */
void site_make(struct site *s, uint64_t id, const struct consensus_bootstrap *beginning,
               bool joins);
/* Open the member as the process's state requires. Returns the event of a failure, or 0. */
unsigned site_open(struct site *s);
void site_close(struct site *s, bool power_loss);
void site_free(struct site *s); /* destroys the member and its disk */
/* Randomly schedule a power loss during the member's next start. */
void site_endanger_start(struct site *s);
struct site *site_of(struct cluster *c, uint64_t member); /* never a copy; may be NULL */

static inline bool site_is_still(const struct site *s)
{
    return s->still_until_ns > s->c->now_ns;
}

/* Defined in cluster_life.c. */
void site_start(struct site *s); /* call at s->start_ns */
/* Record lifecycle events, and execute the steps that follow. This may close or free the site. */
void site_notify(struct site *s, unsigned events);
void site_receive_snapshot(struct site *s);      /* call at s->fetch_ns */
void site_leave(struct site *s);                 /* call when the member learns of its removal */
void site_stop(struct site *s, bool power_loss); /* kills the process of an open member */
void site_end_process(struct site *s);           /* kills the process of a closed member */

/* Return the first site after s that has a member, or the first of all if s is NULL. This is inline
 * because every step calls it dozens of times. */
static inline struct site *site_after(struct cluster *c, const struct site *s)
{
    unsigned rest = s ? c->existing & (~1u << s->at) : c->existing;
    return rest ? &c->sites[__builtin_ctz(rest)] : NULL;
}

/* Defined in cluster_net.c. */
void net_wake(void *arg, uint64_t to);
bool net_send_back(void *arg, uint64_t to, struct slice message);
void net_reconnect(void *arg, uint64_t to);
void net_pump(struct site *s); /* sends the member's pending messages */
/* Return the time of the next network event, and its connection in *which. */
uint64_t net_due(struct cluster *c, struct pipe **which);
void net_step(struct cluster *c, const struct pipe *p);  /* runs the event that net_due found */
void net_down(struct site *s);                           /* drops all connections of a member */
void net_lose(struct site *from, const struct site *to); /* drops one connection */
void net_storm(struct cluster *c);                       /* drops many random connections */
/* Drop both connections between two members, and refuse the next attempt of `from` to connect. */
void net_refuse(struct site *from, struct site *to);
/* Cut or restore one direction of a link. The connection breaks only after a while. */
void net_cut(struct cluster *c, size_t from, size_t to, bool cut);
void net_set_link(struct site *from, const struct site *to, struct tcp_link link);
/* Return true if the connection has been up since since_ns, on a link without faults. */
bool net_is_perfect(const struct site *from, const struct site *to, uint64_t since_ns);
/* The NAT of an outbound member changes its address: connections that leave its LAN go silent. */
void net_change_address(struct site *s);
void net_silence(struct site *s); /* call before net_down if the other members notice nothing */
void net_free(struct cluster *c);

/* Defined in cluster_layout.c. */
void layout_begin(struct cluster *c); /* decides whether the run has outbound members */
void layout_found(struct cluster *c); /* places the founding members */
void layout_place(struct site *s);    /* places a member that joins */
bool layout_has_link(const struct site *a, const struct site *b);
/* Return true if a voter has links to all other members, without the sites in the bit set `down`
 * and the link between a and b, which may be NULL. */
bool layout_can_serve(struct cluster *c, unsigned down, const struct site *a, const struct site *b);

/* Defined in cluster_clones.c. */
void clones_run(struct cluster *c);

/* Defined in cluster_clients.c. */
void clients_step(struct cluster *c);
/* Send a read, a renewal and a write now, for example to a member whose pause ends, so that it
 * reads them before any timer fires. */
void clients_meanwhile(struct site *s);
void clients_applied(struct site *s, struct member_proposal *p, const struct wal_entry *e);
void clients_gone(struct site *s); /* call when the member goes down */

/* Defined in cluster_renewals.c. */
/* Renew a lease at a member whose last renewal has ended. done may be NULL. */
void renewals_begin(struct site *s, int64_t id, struct auth_who who,
                    void (*done)(void *arg, enum rc rc), void *arg);
void renewals_received(struct site *s, struct site *from, struct slice message); /* before s */
/* Call when a command is first applied, between checker_entry and promises_judge. */
void renewals_applied(struct cluster *c, const struct wal_entry *e);

/* Defined in cluster_deadlines.c. */
void deadlines_received(struct site *s, const struct site *from, struct slice message);
void deadlines_step(struct cluster *c); /* call after each event, before the turns */
void deadlines_observe(struct site *s); /* call after each event loop turn */

/* Defined in cluster_admin.c. */
void admin_step(struct cluster *c);
/* Call when an entry is applied for the first time by any member. */
void admin_applied(struct cluster *c, struct slice body, const struct state_reply *reply);
/* Call when a configuration entry is applied for the first time by any member. */
void admin_configured(struct cluster *c, const struct wal_entry *e);
/* Return whether the other members would still be a quorum and could remove this member. */
bool admin_can_lose(struct site *s);
void admin_remove(struct cluster *c, uint64_t id);
/* Return true if no change of the voting members is in progress. */
bool admin_is_done(struct cluster *c);
/* Compare each member's view of the membership with the model. Returns NULL, or a description of
 * the difference. */
const char *admin_disagreement(struct cluster *c);

/* Defined in cluster_admission.c. */
void admission_started(struct site *s, uint64_t applied_before);
void admission_check(struct site *s); /* call after each event loop turn */
/* Return whether the member serves all requests and has published its name and client URLs. */
bool admission_is_complete(const struct site *s);

/* Defined in cluster_trouble.c. */
void trouble_step(struct cluster *c);
struct site *trouble_pick(struct cluster *c); /* returns a victim, which is often the leader */
void trouble_hang(struct site *s, unsigned queues, uint64_t ns);
void trouble_pass(struct site *s); /* End the member's full-disk fault if its time is over. */
/* Possibly inject a fault when the leader has a new configuration that it has not yet sent or
 * written. */
void trouble_change(struct site *leader);
void trouble_end(struct cluster *c);
/* Keep a minority of the voting members down until trouble_end. */
void trouble_strand_minority(struct cluster *c);

/* Defined in cluster_degrade.c. */
void degrade_links(struct site *s); /* makes one or all of its links slow, distant or lossy */
void degrade_cut_link(struct site *s);
unsigned degrade_pick_queues(struct cluster *c); /* returns SITE_WAL, SITE_DATABASE or both */
void degrade_disk(struct site *s);
/* Inject one fault, until trouble_end, with which every member must still serve. */
void degrade_one(struct site *s);

/* Defined in cluster_durable.c. */
uint64_t durable_index(const struct site *s); /* of an open member */
void durable_note(struct site *s);            /* checks commits and trims, and updates s->durable */
void durable_applied(struct site *s, const struct wal_entry *e, bool first);
void durable_sent(struct site *s, struct slice message);

/* Defined in cluster_damage.c. */
bool damage_inject(struct site *s); /* returns false if it has done nothing */
bool site_is_damaged(const struct site *s);
size_t damage_count(struct cluster *c); /* of the damaged members */
/* Call these after each event loop turn of a member that has found damage, or has no database. */
void damage_found(struct site *s);
void damage_continue_repair(struct site *s);
void damage_set_aside(struct site *s);
void damage_rebuilt(struct site *s);
/* Return whether damage explains a failed start. If the WAL is damaged, restore it. */
bool damage_excuse(struct site *s, enum rc rc);
void damage_installed(struct site *s);
/* These two inject damage even if that leaves no intact copy. */
bool damage_flip_row(struct site *s);      /* returns false if it has done nothing */
void damage_lose_database(struct site *s); /* of an open member */

/* Return true if the running member must not get requests, because it is being repaired. */
static inline bool site_needs_repair(const struct site *s)
{
    return s->damage.missing || storage_damage(s->storage);
}

/* Defined in cluster_level.c. */
void levels_begin(struct cluster *c);
void levels_choose(struct site *s);             /* chooses the release that a new member runs */
unsigned levels_protocol(const struct site *s); /* the newest peer protocol of its release */
void levels_step(struct cluster *c);
/* Exchange supported feature levels, as two members do when they connect. Returns false if one
 * member is too old; that member has then been stopped. */
bool levels_greet(struct site *from, struct site *to);
/* Return whether rc is the expected failure of an old member that missed a level raise. If so, stop
 * and upgrade the member. */
bool levels_excuse(struct site *s, enum rc rc);
void levels_sent(const struct site *from, const struct site *to, struct slice message);
void levels_applied(struct site *s, const struct state *state, struct slice body, bool first);

/* Defined in cluster_operator.c. */
/* Return whether the others would detect and survive the loss of this member's data. */
bool operator_may_err(struct site *s);
void operator_err(struct site *s); /* Make the member lose its data, provided that the invariants of
                                      cluster.h can still hold. */
/* Stop the member and replace its data. backup may be NULL. */
void operator_replace(struct site *s, enum loss_kind kind, struct storage *backup);
/* Return the storage that restoring a backup of `from` would produce, for a cluster of the sites in
 * the bit set `members`. Returns NULL if no backup can be taken now. */
struct storage *operator_back_up(struct site *from, uint64_t members);
void operator_watch(struct site *s); /* call after each event loop turn */

/* Defined in cluster_copy.c. */
void operator_copy(struct site *s);
void operator_drop_copy(struct site *s);
void operator_note_stop(struct site *s);
/* Return whether rc is the expected refusal to start of a member that has lost data. */
bool operator_excuse(struct site *s, enum rc rc);

/* Defined in cluster_mistakes.c. */
void mistakes_run(struct cluster *c);

/* Defined in cluster_checkpoint.c. */
void mistakes_fail(struct cluster *c, const char *what, const struct site *a, const struct site *b);
struct checkpoint *checkpoint_of(struct site *s, uint64_t index);
void mistakes_applied(struct site *s, struct state *state, uint64_t index);
void mistakes_before_install(struct site *s);
void mistakes_started(struct site *s);

/* Defined in cluster_restore.c. */
struct storage *restore_back_up(struct storage *from); /* returns a copy without the member list */
void restore_note_member(struct storage *backup, const struct site *s);
/* Destroy all members and start a new cluster from this member's data. Does nothing unless this
 * member has applied every entry. */
void cluster_restore(struct site *from);

#endif
