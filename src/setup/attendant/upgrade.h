/* upgrade - `moat pki seal`: gives a running cluster a recovery key, and records what releases
 * before 0.4.0 did not: the members' IDs, and which machines are root. */
#ifndef MOAT_SETUP_ATTENDANT_UPGRADE_H
#define MOAT_SETUP_ATTENDANT_UPGRADE_H

#include "pki/ca/machines.h"
#include "pki/trust/bundle.h"
#include "setup/attendant/attendant.h"

struct upgrade { /* the caller frees the arena */
    struct arena arena;
    struct trust_bundle bundle; /* {0} if the CA is not sealed yet */
    /* The cluster supplies these facts, so the operator must confirm them. A machine with neither
     * member_id nor root is a former member. The list is empty once the CA is sealed. */
    struct machines machines;
    bool new_key; /* set by the caller: the key may differ from the bundle's */
    bool changed; /* upgrade_apply has signed a bundle */
};

MUST_USE enum rc upgrade_plan(struct attendant *a, struct upgrade *out, struct err *err);
/* Record the machines, sign a bundle if the CAs have changed, and publish the sealed copy. */
MUST_USE enum rc upgrade_apply(struct attendant *a, struct upgrade *u,
                               const struct recovery_key *key, struct err *err);

#endif
