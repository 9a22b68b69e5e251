/* login_guard - keeps repeated runs of `moat doctor` from getting this machine banned.
 *
 * Doctor connects to each member's sshd at most once in a run. It does not connect at all if that
 * sshd refuses the server on this machine, or has recently refused doctor, and reports that refusal
 * instead. Doctor's own refusals are noted in the client directory, if that is writable. */
#ifndef MOAT_DOCTOR_CLUSTER_LOGIN_GUARD_H
#define MOAT_DOCTOR_CLUSTER_LOGIN_GUARD_H

#include "doctor/cluster/survey.h"
#include "setup/connect/connection.h"

/* How long doctor avoids a host after a refusal: the periods over which `ufw limit` counts
 * connections and fail2ban counts refused logins. */
#define LOGIN_GUARD_CONNECTION_S 30
#define LOGIN_GUARD_LOGIN_S      600

struct login_guard { /* {0} is empty */
    const char *dir; /* the client directory; NULL unless its SSH route is used */
    int64_t now_s;
    struct buf notes;                  /* the lines "TIME HOST ERROR" that still apply */
    struct pb_diagnose_response local; /* from the server on this machine */
    struct slice metrics;              /* of that server */
    struct arena arena;
};
void login_guard_fini(struct login_guard *g);

/* For bastion_options.avoid: return why the host must not be contacted, or NULL. */
const char *login_guard_avoid(void *guard, const char *host);

/* Read the notes, and ask the server on this machine. Call this before the first SSH connection. */
void login_guard_begin(struct login_guard *g, struct connection *c, int64_t now_s);
/* Note the refusals that the survey has met. */
void login_guard_end(struct login_guard *g, const struct survey_result *r);

#endif
