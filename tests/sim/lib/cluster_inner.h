/* cluster_inner - what the files of a simulated cluster share; not for others.
 *
 * cluster_run.c has the phases of a run, cluster.c the passing of time, cluster_site.c a member's
 * life and what it says, cluster_net.c the connections, cluster_clients.c what is asked,
 * cluster_admin.c who comes and goes, cluster_trouble.c what goes wrong, cluster_restore.c a new
 * beginning from a backup. */
#ifndef MOAT_SIM_LIB_CLUSTER_INNER_H
#define MOAT_SIM_LIB_CLUSTER_INNER_H

#include "core/base/frames.h"
#include "sim/lib/checker.h"
#include "sim/lib/cluster.h"
#include "sim/lib/node.h"
#include "sim/lib/promises.h"
#include "sim/lib/schedule.h"
#include "sim/lib/watchers.h"

#define CLUSTER_FLIGHTS 48u /* writes in flight at once */

struct cluster;

/* One direction between two members. */
struct pipe {
    bool up;
    bool cut;
    bool woken;      /* there is something to send */
    uint64_t due_ns; /* when it connects, or is given up after a cut */
    struct frames in;
    struct chunk {
        uint64_t due_ns;
        struct buf bytes;
    } * chunks;
    size_t chunk_n;
    size_t chunk_cap;
};

/* A machine with at most one member. */
struct site {
    struct cluster *c;
    size_t at; /* among the sites */
    bool up;
    bool busy;            /* something has happened to it in this turn */
    bool lost;            /* the disk is gone for good */
    bool fails;           /* one of the next writes to it will */
    bool alone;           /* the next start is with --force-new-cluster */
    bool installs;        /* the next start is the first on the leader's snapshot */
    bool stranded;        /* it stays down while the others are healed */
    bool holds_level;     /* it is old, and no raise can be under way (cluster_level.c) */
    bool foreign;         /* its log does not begin as the cluster's does */
    bool was_among_three; /* its stored configuration has at least three voters */
    struct site_copy {
        struct sim_disk *disk; /* NULL: there is no copy */
        struct storage *storage;
    } copy;
    struct checkpoint {
        uint64_t index;
        uint64_t hash; /* of the state */
    } checkpoints[64]; /* by index, while the model does not apply */
    uint64_t kept_key; /* that it had before it installed a snapshot; 0: none */
    struct admission {
        bool has_started;
        bool counted;          /* in local_servers, since its latest start */
        uint64_t first_start;  /* the last entry that any member had applied by then */
        uint64_t latest_start; /* likewise */
    } admission;
    char address[32];
    struct node_links links; /* .id: the member's */
    struct node node;
    struct rng disk_rng;
    struct sim_disk *disk;
    struct storage *storage;
    struct schedule schedule;
    struct member_observer observer;
    unsigned known;          /* sites with which it wants to be connected, as bits */
    unsigned guests;         /* those that have connected */
    uint64_t known_seen;     /* member_peers_version */
    uint64_t still_until_ns; /* the process stands still */
    uint64_t hung_until_ns;  /* its disk does */
    uint64_t full_until_ns;  /* 0: there is room */
    unsigned stalls; /* so often its leader's messages wait until it has given that leader up, … */
    uint64_t stall_ns; /* … next from this time on */
    uint64_t start_ns; /* if it is down */
    uint64_t fetch_ns; /* when the leader's snapshot is here; 0: none is fetched */
    struct site *fetch_from;
    uint64_t fetch_index;
    struct reading {
        struct member_read read;
        bool waiting;
        int64_t acknowledged; /* the greatest revision acknowledged before it began */
        uint64_t answered;
    } reading;
    struct keeping { /* a lease is renewed: member_read, then leader_rpc */
        struct member_read read;
        struct leader_rpc ask;
        bool waiting;
        int64_t id;
        uint64_t granted;
        uint64_t begun_ns;
    } keeping;
    uint64_t term;         /* as last seen */
    uint64_t configured;   /* the index of its configuration, as last seen */
    uint64_t settled;      /* a committed configuration that another has followed in its log */
    uint64_t applied_term; /* the greatest of any entry that it has applied */
    uint64_t said;         /* the term in which it has last said something */
    struct consensus_view {
        uint64_t configured; /* the last change of the configuration in its log */
        uint64_t committed;
        size_t voters;
    } before;         /* when something was last committed, or it did not lead */
    uint64_t written; /* acknowledged writes */
    struct watchers watchers;
};

/* A client's write. */
struct flight {
    struct member_proposal proposal;
    struct site *site;
    bool busy;
    int64_t lease; /* that it grants; 0: none */
    uint64_t begun_ns;
    uint64_t after; /* the last acknowledged entry when it began */
    uint64_t entry; /* 0: not applied yet */
    int64_t revision;
};

/* What the administrator wants: repeated until an entry has settled it. */
struct errand {
    struct member_proposal proposal;
    uint32_t field; /* 0: nothing */
    uint64_t id;
    bool learner;
    struct site *via; /* the member that is asked; NULL: any */
    bool busy;
};

struct cluster {
    struct cluster_options opt;
    struct cluster_result *out;
    struct rng rng;
    struct checker checker;
    struct promises promises;
    struct site sites[CLUSTER_MEMBERS_MAX];
    unsigned existing; /* sites that have a member, as bits */
    struct pipe pipes[CLUSTER_MEMBERS_MAX][CLUSTER_MEMBERS_MAX]; /* [from][to] */
    struct consensus_server servers[CLUSTER_MEMBERS_MAX];
    struct consensus_bootstrap beginning;
    struct buf command;
    uint64_t now_ns;
    uint64_t client_ns;
    uint64_t trouble_ns;
    uint64_t admin_ns;
    uint64_t next_id;     /* of requests */
    uint64_t next_member; /* ID */
    bool changes;         /* members come and go */
    bool healing;
    uint64_t healed_ns;
    uint64_t calm_delay_ns; /* of every message, where nothing goes wrong (calm.h); else 0 */
    uint64_t configured;    /* the last configuration that was applied anywhere, … */
    uint64_t voters[CLUSTER_MEMBERS_MAX]; /* … and who votes by it */
    size_t voter_n;
    struct errand errand;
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
        bool unjudged;  /* the model does not apply any more (cluster_mistakes.c) */
        uint64_t writes;
        struct consensus_server servers[CLUSTER_MEMBERS_MAX];
        struct consensus_bootstrap beginning; /* of a joiner that takes itself for a founder */
    } losses;
    struct flight flights[CLUSTER_FLIGHTS];
    struct {
        uint64_t term;
        uint64_t leader; /* member */
    } led[64];           /* the last terms, by term */
    struct arena arena;
    struct buf scratch;
};

/* cluster.c */
struct cluster *cluster_new(const struct cluster_options *opt, struct cluster_result *out);
void cluster_bootstrap(struct cluster *c, size_t n); /* of so many members */
/* Go to the next thing that happens, and let it happen; or to until_ns, if that comes first. */
void cluster_step(struct cluster *c, uint64_t until_ns);
void cluster_end_turns(struct cluster *c); /* of the members that are busy */
void cluster_free(struct cluster *c);

/* cluster_log.c */
void cluster_fail(struct cluster *c, const char *fmt, ...) PRINTF(2, 3);
void cluster_trace(struct cluster *c, uint64_t what, uint64_t value);
void cluster_say(const struct cluster *c, const char *fmt, ...) PRINTF(2, 3);
struct site *cluster_pick(struct cluster *c, bool up); /* NULL: there is none */

/* cluster_site.c */
void site_make(struct site *s, uint64_t id, const struct consensus_bootstrap *beginning,
               bool joins);
void site_start(struct site *s);
void site_stop(struct site *s, bool power_loss);
void site_free(struct site *s);           /* the member is gone, with its disk */
void site_leave(struct site *s);          /* it has learned that it was removed */
void site_endanger_start(struct site *s); /* it may lose power during the next one */
void site_install(struct site *s);
struct site *site_of(struct cluster *c, uint64_t member); /* NULL: it is gone */
bool site_is_still(const struct site *s);

/* The next one that has a member; after NULL, the first. Each step asks dozens of times. */
static inline struct site *site_after(struct cluster *c, const struct site *s)
{
    unsigned rest = s ? c->existing & (~1u << s->at) : c->existing;
    return rest ? &c->sites[__builtin_ctz(rest)] : NULL;
}

/* cluster_net.c */
void net_wake(void *arg, uint64_t to);
void net_pump(struct site *s);                            /* send what waits */
uint64_t net_due(struct cluster *c, struct pipe **which); /* when the next thing happens */
void net_step(struct cluster *c, const struct pipe *p);   /* and lets it happen */
void net_down(struct site *s);                            /* it has lost all its connections */
void net_lose(struct site *from, const struct site *to);  /* or one */
void net_storm(struct cluster *c);                        /* many others are lost */
void net_free(struct cluster *c);

/* cluster_clients.c */
void clients_step(struct cluster *c);
void clients_meanwhile(struct site *s); /* it stood still: requests are read before any timer */
void clients_applied(struct site *s, struct member_proposal *p, const struct wal_entry *e);
void clients_gone(struct site *s); /* it is down */

/* cluster_admin.c */
void admin_step(struct cluster *c);
/* An entry was applied for the first time. */
void admin_applied(struct cluster *c, struct slice body, const struct state_reply *reply);
void admin_configured(struct cluster *c, const struct wal_entry *e); /* the same */
bool admin_can_lose(struct site *s); /* would the others be a quorum, and can they remove it? */
void admin_remove(struct cluster *c, uint64_t id);
/* Is no change of the voters under way? */
bool admin_is_done(struct cluster *c);
/* What members say of each other is not what is true; NULL: it is. */
const char *admin_disagreement(struct cluster *c);

/* cluster_admission.c */
void admission_started(struct site *s, uint64_t applied_before);
void admission_check(struct site *s);             /* after each turn */
bool admission_is_complete(const struct site *s); /* it serves all requests, and is published */

/* cluster_trouble.c */
void trouble_step(struct cluster *c);
void trouble_pass(struct site *s);        /* time passes: perhaps its disk has room again */
void trouble_change(struct site *leader); /* it has a new configuration, not yet sent or written */
void trouble_end(struct cluster *c);
void trouble_strand_minority(struct cluster *c); /* until trouble_end */

/* cluster_level.c */
void levels_begin(struct cluster *c);
void levels_choose(struct site *s); /* the release of a new member */
void levels_step(struct cluster *c);
/* Exchange the levels of a hello. False: one member is too old, and has been stopped. */
bool levels_greet(struct site *from, struct site *to);
/* Is this failure that of an old member which missed a raise? Then it is stopped and upgraded. */
bool levels_excuse(struct site *s, enum rc rc);
void levels_applied(struct site *s, const struct state *state, struct slice body, bool first);

/* cluster_operator.c */
void operator_err(struct site *s); /* if the rules of cluster.h can hold, it loses its data */
/* Stop the member and replace its data. backup may be NULL. */
void operator_replace(struct site *s, enum loss_kind kind, struct storage *backup);
/* A restored store for a cluster of these sites, as bits. May be NULL. */
struct storage *operator_back_up(struct site *from, uint64_t members);
void operator_watch(struct site *s); /* after each turn */

/* cluster_copy.c */
void operator_copy(struct site *s);
void operator_drop_copy(struct site *s);
void operator_note_stop(struct site *s);
/* Is this the refused start of a member that has lost data? Then it stays down. */
bool operator_excuse(struct site *s, enum rc rc);

/* cluster_mistakes.c */
void mistakes_run(struct cluster *c);

/* cluster_checkpoint.c */
void mistakes_fail(struct cluster *c, const char *what, const struct site *a, const struct site *b);
struct checkpoint *checkpoint_of(struct site *s, uint64_t index);
void mistakes_applied(struct site *s, struct state *state, uint64_t index);
void mistakes_before_install(struct site *s);
void mistakes_started(struct site *s);

/* cluster_restore.c */
struct storage *restore_back_up(struct storage *from); /* without members */
void restore_note_member(struct storage *backup, const struct site *s);
/* All members are gone, and others begin with this one's data; nothing happens if it is behind. */
void cluster_restore(struct site *from);

#endif
