/* brief - the text of `moat status`: a summary of a checkup, which may be unfinished.
 *
 * The text has at most ten lines: the verdict, up to BRIEF_ROLES_MAX roles of this machine, the
 * user, the cluster, the worst problem, what is not known, and the next command. */
#ifndef MOAT_DOCTOR_CHECKUP_BRIEF_H
#define MOAT_DOCTOR_CHECKUP_BRIEF_H

#include "doctor/checkup/checkup.h"

#define BRIEF_ROLES_MAX 4u

struct brief {
    const struct checkup *checkup;
    const struct connect_choice *choice; /* the connection settings, as far as they are known */
    const char *pending;                 /* what is still being examined; NULL at the end */
    uint64_t limit_ms;                   /* the time limit, which the text names with `pending` */
    struct buf services;                 /* the lines of brief_add_service */
    bool has_unknown_service;
    bool has_proxy;
};

/* For machine_observer.found. */
void brief_add_service(void *brief, const char *kind, const char *description, bool known);

/* Append the text. Returns true only if everything is known to be all right. */
bool brief_print(const struct brief *b, struct buf *out);

#endif
