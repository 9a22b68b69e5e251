/* change_names - adds and removes the names that all members share (setup/authority/issuers.h). */
#ifndef MOAT_SETUP_ATTENDANT_CHANGE_NAMES_H
#define MOAT_SETUP_ATTENDANT_CHANGE_NAMES_H

#include "setup/attendant/attendant.h"

struct names_change {
    struct texts add;
    struct texts remove;
    struct texts names; /* the result, valid until the attendant is freed */
    bool changed;
};

/* Change the shared names, reissue the issuers that have other names, and publish them. An
 * interrupted call can be repeated. An empty change only reads the names. */
MUST_USE enum rc attendant_change_names(struct attendant *a, struct names_change *c,
                                        struct err *err);

#endif
