/* reconciler - gathers the facts for the decision (decide.h), and carries out the leader's actions.
 *
 * It uses only struct env and the member, so the server and the simulator run the same code. The
 * caller supplies the file and the transport, and opens and closes the member. */
#ifndef MOAT_SERVER_RECONCILE_RECONCILER_H
#define MOAT_SERVER_RECONCILE_RECONCILER_H

#include "core/text/fields.h"
#include "server/reconcile/contacts.h"
#include "server/reconcile/decide.h"
#include "server/reconcile/members_file.h"

#define RECONCILER_STEP_MS   50u    /* interval of reconciler_step, unless `settled` is set */
#define RECONCILER_AWAIT_MS  1000u  /* how long a silent server delays a restarted member */
#define RECONCILER_LISTEN_MS 1500u  /* a new server creates no cluster before this time */
#define RECONCILER_PERMIT_MS 5000u  /* how long a request of `moat bootstrap` is valid */
#define RECONCILER_LAG_MS    1000u  /* a learner is promoted when it lags less */
#define RECONCILER_SILENT_MS 60000u /* a learner is removed after this long without an answer */
/* A lone voter serves nothing for this long after a request from an unknown member. */
#define RECONCILER_OUTGROWN_MS 60000u

struct reconciler {
    /* The caller sets these fields, and the callbacks of `contacts`, before reconciler_init. */
    struct env *env;
    const char *name;
    const char *path;
    struct texts seeds;
    bool may_create; /* --initial-cluster-state=new */
    struct contacts contacts;

    /* The caller may read these fields. */
    struct members_file file; /* the last valid one */
    enum server_state state;
    uint64_t cluster_id;
    uint64_t member_id;
    struct server_query query; /* for this server's requests */
    struct err reason;         /* why the server waits, or "" */
    bool settled;

    struct member *member;
    struct err file_error;
    struct err fault;
    bool admitted;
    uint64_t known_cluster;
    struct server_query notice; /* the last request that has named this server's ID */
    uint64_t listening_ns;      /* the start of the server, or the last sign of known_cluster */
    uint64_t permitted_ns;      /* the end of the permission by `moat bootstrap` */
    uint64_t started_ns;
    uint64_t outgrown_ns; /* reconcile_facts.outgrown holds until then */
    uint64_t probe_ns;
    uint64_t probe_index; /* the commit index at probe_ns */
    struct member_proposal proposal;
    bool proposing;
    uint64_t retry_ns; /* the leader does nothing before this time */
};

/* Begin as an empty server without a members file. r must not move afterwards. */
void reconciler_init(struct reconciler *r);
void reconciler_fini(struct reconciler *r); /* after the member is freed */

/* Take ownership of a file that was just read. If error is set, keep the last valid file. */
void reconciler_set_file(struct reconciler *r, struct members_file *file, const struct err *error);
/* Report that the member was opened. Pass NULL while it is closed to be opened again; the server
 * then makes no decisions, and must not answer requests for its report. */
void reconciler_set_member(struct reconciler *r, struct member *m);
/* Report that the server has no member from now on. `fault` explains SERVER_BLOCKED. */
void reconciler_set_state(struct reconciler *r, enum server_state state, const char *fault);
/* Permit the creation of a cluster for RECONCILER_PERMIT_MS. */
void reconciler_permit(struct reconciler *r);

/* Append this server's report for a server that asks with these IDs. */
void reconciler_report(struct reconciler *r, struct server_query q, struct buf *out);

/* Decide and act. Returns RECONCILE_WAIT, or an action that the caller must carry out before the
 * next step: CREATE, JOIN, LEAVE or RETIRE. For JOIN, *cluster is set. */
enum reconcile_action reconciler_step(struct reconciler *r, uint64_t *cluster);

#endif
