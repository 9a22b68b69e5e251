/* decide - chooses a server's next step towards the membership that --members-file lists.
 *
 * The decision is a pure function of the facts. Facts may be outdated, so every step is safe by
 * itself: membership changes go through Raft, silence never means that a server is empty, and no
 * step deletes data. */
#ifndef MOAT_SERVER_RECONCILE_DECIDE_H
#define MOAT_SERVER_RECONCILE_DECIDE_H

#include "db/member/serving.h"
#include "db/state/members.h"
#include "server/reconcile/report.h"

/* A line of the members file, a member of the cluster, or both if their peer URLs are equal. */
struct reconcile_server {
    const char *name;
    const char *url;
    bool listed;
    uint64_t id; /* 0 if it is not a member */
    bool learner;
    bool connected;                     /* by the peer protocol; true for this member */
    bool lost;                          /* by the peer protocol, it has lost data */
    bool caught_up;                     /* known only to the leader */
    bool silent;                        /* it has not answered for a long time */
    bool awaited;                       /* it has only just been asked for the first time */
    const struct server_report *report; /* NULL if there is no recent one */
    const char *trouble;                /* why there is no report */
};

struct reconcile_facts {
    const char *path;       /* of the members file */
    const char *file_error; /* "" if the file is valid; otherwise the last valid list applies */
    struct server_report own;
    struct reconcile_server servers[2 * MEMBERS_MAX]; /* the listed servers come first */
    size_t n;
    size_t listed_n;
    const struct reconcile_server *line; /* the listed server with this server's name, or NULL */
    const char *fault;                   /* why the server is SERVER_BLOCKED */
    struct server_query notice;          /* a request that has named own.member, or {0} */

    /* For an empty server. */
    bool may_create;        /* by --initial-cluster-state=new or `moat bootstrap` */
    bool expired;           /* the file's bootstrap-until has passed */
    uint64_t known_cluster; /* a cluster that this process has heard of, or 0 */
    const char *seed;       /* a URL of --seeds at which a cluster may be running, or NULL */
    bool listening;         /* a running cluster may not have had time to contact this server */

    /* For a member. */
    size_t voters;
    bool has_leader;
    bool just_started; /* like `listening` */
    bool outgrown; /* it is the only voter, but an unknown member of its cluster has contacted it */
    bool admitted; /* an earlier decision has let this member serve all requests */
    bool may_change; /* it is the leader, and all earlier changes are committed */
};

enum reconcile_action {
    RECONCILE_WAIT,
    /* The leader's actions on the member `id`. */
    RECONCILE_ADD, /* as a learner */
    RECONCILE_PROMOTE,
    RECONCILE_REMOVE,
    RECONCILE_TRANSFER, /* the leadership */
    /* A server's actions on itself. */
    RECONCILE_NEW_ID, /* choose another ID to be added with */
    RECONCILE_CREATE, /* create a cluster of one member */
    RECONCILE_JOIN,   /* join the cluster `id` */
    RECONCILE_LEAVE,  /* close the member, which was removed */
    RECONCILE_RETIRE  /* rename the removed member's data, and become an empty server */
};

struct reconcile_decision {
    enum reconcile_action action;
    uint64_t id;
    const struct reconcile_server *server; /* the target of a leader's action */
    enum member_service service;           /* the most that a member may serve */
    struct err why;                        /* the reason for the action or for waiting, or "" */
};

struct reconcile_decision reconcile_decide(const struct reconcile_facts *f);
/* Return true if the decision needs no reports, because there is nothing to do. */
bool reconcile_is_settled(const struct reconcile_facts *f);

#endif
