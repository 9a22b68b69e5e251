/* refound - gives the CA of a lost cluster to the cluster that is restored from its backup. */
#ifndef MOAT_SETUP_AUTHORITY_REFOUND_H
#define MOAT_SETUP_AUTHORITY_REFOUND_H

#include "setup/authority/ca_remains.h"

struct refound {
    const char *dir; /* the CA directory; it may hold an older or newer copy */
    const char *passphrase;
    const struct recovery_key *key;
    struct err no_key;       /* set if `key` is empty */
    struct ca_remains from;  /* the backup */
    bool is_snapshot;        /* not a continuous backup */
    bool unpacks;            /* the sealed copy is to be unpacked in dir */
    bool over_ssh;           /* the lost cluster had an active SSH route */
    const char *clock_doubt; /* as from ca_remains_doubt_clock */
};

/* Like trust_check_key, for r->key. */
MUST_USE enum rc refound_check_key(const struct refound *r, const struct trust_bundle *b,
                                   struct err *err);

/* Set r->unpacks. Fails if r->dir does not belong to the backup or to the key. */
MUST_USE enum rc refound_choose(struct refound *r, struct err *err);
/* Check that the CA in dir is usable, and that its cluster has no leader. Sets r->from.cluster,
 * r->over_ssh and r->clock_doubt. */
MUST_USE enum rc refound_check(struct refound *r, const char *dir, struct arena *arena,
                               struct err *err);

/* Bring r->dir up to date, claim the CA, revoke all members, and record the new first member. An
 * interrupted call can be repeated. */
MUST_USE enum rc refound_take_over(const struct refound *r, const char *name,
                                   const char *client_url, struct err *err);

#endif
