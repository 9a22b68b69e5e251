/* restore_ca - gives the CA of a lost cluster to the cluster that is restored from its backup. */
#ifndef MOAT_SETUP_AUTHORITY_RESTORE_CA_H
#define MOAT_SETUP_AUTHORITY_RESTORE_CA_H

#include "setup/authority/recovery_input.h"

struct restore_ca {
    const char *dir; /* the CA directory; it may hold an older or newer copy */
    const char *passphrase;
    const struct recovery_key *key;
    struct err no_key;          /* set if `key` is empty */
    struct recovery_input from; /* the backup */
    bool is_snapshot;           /* not a continuous backup */
    bool unpacks;               /* the sealed copy is to be unpacked in dir */
    bool over_ssh;              /* the lost cluster had an active SSH route */
    bool had_outbound;          /* the lost cluster had an outbound member */
    const char *clock_doubt;    /* as from recovery_input_doubt_clock */
};

/* Like trust_check_key, for r->key. */
MUST_USE enum rc restore_ca_check_key(const struct restore_ca *r, const struct trust_bundle *b,
                                      struct err *err);

/* Set r->unpacks. Fails if r->dir does not belong to the backup or to the key. */
MUST_USE enum rc restore_ca_choose(struct restore_ca *r, struct err *err);
/* Check that the CA in dir is usable, and that its cluster has no leader. Sets r->from.cluster,
 * r->over_ssh, r->had_outbound and r->clock_doubt. */
MUST_USE enum rc restore_ca_check(struct restore_ca *r, const char *dir, struct arena *arena,
                                  struct err *err);

/* Bring r->dir up to date, claim the CA, revoke all members, and record the new first member. An
 * interrupted call can be repeated. */
MUST_USE enum rc restore_ca_take_over(const struct restore_ca *r, const char *name,
                                      const char *client_url, struct err *err);

#endif
