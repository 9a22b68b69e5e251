/* login_guard - keeps repeated runs of `moat doctor` from getting this machine banned.
 *
 * Doctor connects to each member's sshd at most once in a run. It does not connect at all if that
 * sshd refuses the server on this machine, or has recently refused a command
 * (setup/profile/refusals.h), and reports that refusal instead. */
#ifndef MOAT_DOCTOR_CLUSTER_LOGIN_GUARD_H
#define MOAT_DOCTOR_CLUSTER_LOGIN_GUARD_H

#include "doctor/cluster/survey.h"
#include "setup/connect/connection.h"

struct login_guard {                   /* {0} is empty */
    const char *dir;                   /* the client directory; NULL unless its SSH route is used */
    struct pb_diagnose_response local; /* from the server on this machine */
    struct slice metrics;              /* of that server */
    struct arena arena;
};
void login_guard_fini(struct login_guard *g);

/* For bastion_options.avoid: return why the host must not be contacted, or NULL. */
const char *login_guard_avoid(void *guard, const char *host);

/* Ask the server on this machine. Call this before the first SSH connection. */
void login_guard_begin(struct login_guard *g, struct connection *c);
/* Note the refusals that the survey has met. */
void login_guard_end(struct login_guard *g, const struct survey_result *r);

#endif
