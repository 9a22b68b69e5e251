/* observer - follows an examination of this machine while it runs, for `moat status`. */
#ifndef MOAT_DOCTOR_MACHINE_OBSERVER_H
#define MOAT_DOCTOR_MACHINE_OBSERVER_H

#include "doctor/machine/machine.h"

/* The texts are not escaped, and are valid only during the call. */
struct machine_observer {
    void *arg;
    /* The next step may block. `what` is a phrase such as "the tunnel". */
    void (*begins)(void *arg, const char *what);
    /* There is a "Hub", "Tunnel" or "Proxy". `known` is false if its health is unknown. */
    void (*found)(void *arg, const char *kind, const char *description, bool known);
};

/* Like machine_examine. observer may be NULL. */
void machine_observe(const struct machine_options *opt, const struct machine_observer *observer,
                     struct machine *out, struct rule_report *report);

#endif
