/* execute - sends planned steps to a cluster, and stops at the first failure. */
#ifndef MOAT_ACCESS_CLUSTER_EXECUTE_H
#define MOAT_ACCESS_CLUSTER_EXECUTE_H

#include "access/cluster/read.h"
#include "access/cluster/steps.h"

/* In a plan with more steps, those that change nobody's rights are sent in groups. */
#define ACCESS_SERIAL_STEPS_MAX 200u
/* New users in one group. etcd computes a bcrypt hash for each. */
#define ACCESS_NEW_USERS_MAX  4u
#define ACCESS_PASSWORD_BYTES 32u /* random bytes in a password that nobody is meant to know */

struct access_execution {
    struct calls *calls;
    const struct access_cluster *cluster; /* the state that the steps were planned for */
    struct access_steps steps;
    /* If a step creates this user, it gets this password. Other new users get a random one, because
     * a user that is created without a password can never be given one. */
    struct slice user;
    struct slice password;
    void (*progress)(const struct access_execution *e); /* may be NULL */
    void *arg;                                          /* for `progress` */
    size_t done;                                        /* steps that the server has confirmed */
};

/* Append a random password. The caller wipes the buffer. */
void access_random_password(struct buf *out);

/* Returns RC_LOCKED if another client has changed users, roles or limits. After any other failure,
 * steps beyond e->done may have been executed. */
MUST_USE enum rc access_execute(struct access_execution *e, struct err *err);

#endif
