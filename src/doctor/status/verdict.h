/* verdict - the sentence at the top of the status page.
 *
 * The verdict says whether the cluster serves requests, and how many members it can lose. Problems
 * of configuration are findings, and do not change the verdict. */
#ifndef MOAT_DOCTOR_STATUS_VERDICT_H
#define MOAT_DOCTOR_STATUS_VERDICT_H

#include "doctor/status/view.h"

enum verdict_level { VERDICT_UNKNOWN, VERDICT_GOOD, VERDICT_WARNING, VERDICT_BAD };

/* The texts contain only the program's own words and numbers, so they need no escaping. */
struct verdict {
    enum verdict_level level;
    const char *state;    /* "Healthy" */
    char consequence[80]; /* "Can lose 1 member." */
    char detail[200];     /* "All 3 voting members answer." */
};

struct verdict verdict_of(const struct view *v);

#endif
