/* sim - simulates servers with --members-file: the real reconciler manages the members of the
 * cluster simulation (sim/lib/cluster.h), with its faults, clients and invariants. In addition,
 * files change, reports go astray, and volumes are damaged, lost or replaced. These invariants must
 * hold:
 *
 * - A cluster is created only with permission, and only if no listed server has data.
 * - A volume of another cluster neither serves nor grows while a listed server has the right data.
 * - No member ID is used twice. Members begin as learners, and change one at a time.
 * - A quorum has the leader's list, and no change leaves the cluster without a quorum's data.
 * - A listed voter is removed only if it has lost its data.
 * - Data is set aside only after its member's removal is committed.
 * - A waiting server has a reason.
 *
 * When the faults stop, the members must become those of the list, and all must serve clients. If
 * no quorum has kept its data, the servers must wait instead. There is one exception: if a listed
 * server has missed its removal and knows no current member, the operator must list one. */
#ifndef MOAT_SIM_RECONCILE_SIM_H
#define MOAT_SIM_RECONCILE_SIM_H

#include "server/reconcile/reconciler.h"
#include "sim/lib/cluster_inner.h"

#define PODS    CLUSTER_MEMBERS_MAX
#define LISTS   5u /* few, so that the file often returns to an earlier list */
#define ACTIONS (RECONCILE_RETIRE + 1)

enum event {
    EVENT_WRITE,
    EVENT_CRASH,
    EVENT_PARTITION,
    EVENT_SNAPSHOT,
    EVENT_NEW_LIST,
    EVENT_OUTDATED_FILE,
    EVENT_INVALID_FILE,
    EVENT_ABSENT_SERVER,
    EVENT_LATE_REPORT,
    EVENT_LOST_REPORT,
    EVENT_MISDIRECTED_REPORT,
    EVENT_ONE_DISK,
    EVENT_MOST_DISKS,
    EVENT_ALL_DISKS,
    EVENT_OLDER_COPY,
    EVENT_FOREIGN_DISK,
    EVENT_REPAIR,
    EVENT_REBUILD,
    EVENT_LEFT_IN_REPAIR,
    EVENT_SILENT_LEARNER,
    EVENT_PERMISSION,
    EVENT_DEADLINE,
    EVENT_DISJOINT_LIST,
    /* How a run ends. */
    EVENT_CONVERGED,
    EVENT_NO_QUORUM,
    EVENT_UNDECIDABLE,
    EVENTS
};

struct sim_result {
    struct err failure;
    uint64_t trace;
    uint64_t events[EVENTS];
    uint64_t actions[ACTIONS];
    uint64_t crashes_after[ACTIONS];
};

/* A server. Its volume and its member are a site of the cluster simulation. */
struct pod {
    struct sim *sim;
    size_t at;
    char name[8];
    char url[32];
    struct site *site;          /* NULL if the volume is empty */
    uint64_t volume_ns;         /* when the pod got that site */
    bool stopped;               /* by the operator */
    struct sim_process process; /* `reconciler` is initialized while it runs */
    struct reconciler reconciler;
    struct env env;
    struct clock clock;
    uint64_t skipped_ns; /* how far the reconciler's clock is ahead */
    struct log log;
    enum reconcile_action action; /* what the current step has logged */
    uint64_t target;
    struct timer step;
    struct timer delivery;   /* of the operator's current list */
    size_t mounted;          /* the list in the pod's file; LISTS and above are invalid files */
    size_t loaded;           /* the last valid list of the process, or LISTS */
    bool told_of_loss[PODS]; /* that pod knew of its loss when it last answered this one */
    uint64_t held_ns[LISTS]; /* when the process last reported each list */
};

struct sim {
    struct sim_result *out;
    bool verbose;
    struct rng rng;
    struct timers timers;
    struct cluster_manager manager;
    struct cluster *cluster;
    struct cluster *former; /* an earlier installation, whose volumes were kept; may be NULL */
    uint64_t cluster_id;    /* 0 until the cluster is created */
    size_t voters;          /* after the last change of the member list */
    uint64_t used_ids[ROSTER_MAX];
    size_t used_n;
    struct pod pods[PODS];
    unsigned lists[LISTS]; /* bit sets of pods */
    size_t list;           /* the operator's current one */
    bool state_new;        /* --initial-cluster-state=new instead of `moat bootstrap` */
    bool has_seed;
    uint64_t deadline_ns;  /* bootstrap-until */
    uint64_t permitted_ns; /* the end of the last permission by `moat bootstrap` */
    struct timer bootstrap;
    struct timer fault;
    bool calm;
};

#define EACH_POD(p, sim)   for (struct pod * (p) = (sim)->pods; (p) < (sim)->pods + PODS; (p)++)
#define SIM_FAIL(sim, ...) (void)err_set(&(sim)->out->failure, RC_INVALID, __VA_ARGS__)

static inline uint64_t sim_now(const struct sim *sim)
{
    return sim->cluster->now_ns;
}

static inline void sim_after(struct sim *sim, struct timer *t, uint64_t ms)
{
    timer_start(&sim->timers, t, sim_now(sim) + ms * NS_PER_MS);
}

/* Decide whether a fault with this probability occurs. */
static inline bool sim_faults(struct sim *sim, unsigned percent)
{
    return !sim->calm && rng_below(&sim->rng, 100) < percent;
}

static inline bool pod_is_in(const struct pod *p, size_t list)
{
    return list < LISTS && (p->sim->lists[list] >> p->at & 1);
}

static inline bool pod_is_foreign(const struct pod *p)
{
    return p->site && p->site->c != p->sim->cluster;
}

/* Defined in run.c. */
void sim_run(uint64_t seed, bool verbose, struct sim_result *out);
void sim_replace_cluster(struct sim *sim); /* after all its volumes were lost */

/* Defined in pod.c. */
extern const char *const action_names[ACTIONS];
extern const struct cluster_manager pod_manager;
void pod_init(struct pod *p, struct sim *sim, size_t at);
void pod_start(struct pod *p); /* soon; does nothing unless the pod is stopped */
void pod_stop(struct pod *p);
void pod_restart(struct pod *p);
void pod_wipe(struct pod *p); /* stops the pod, and gives it an empty volume */
void pod_mount(struct pod *p, size_t list);
bool pod_responds(const struct pod *p);
bool pod_serves(const struct pod *p);

/* Defined in reports.c. */
void *reports_ask(struct server_contact *c);
void reports_release(void *request);

/* Defined in operator.c. */
void operator_install(struct sim *sim);
void operator_publish(struct sim *sim, size_t list);
void operator_begin_faults(struct sim *sim);

/* Defined in checks.c. */
/* Check p->action before it is carried out. Returns false if the run is over. */
bool check_step(struct pod *p);
void check_change(struct cluster *c, uint32_t field, const struct pb_member *m);
void check_waiting(struct sim *sim);     /* for a cluster without a quorum */
void check_foreign(const struct pod *p); /* while the cluster serves */
bool sim_is_over(const struct sim *sim);
bool pod_is_voter(const struct pod *p); /* and has that voter's data */
bool sim_has_quorum(struct sim *sim);   /* among the pods that are not stopped */
bool sim_has_converged(struct sim *sim);

#endif
