/* refound - gives the CA of a lost cluster to the cluster that is restored from its backup. */
#ifndef MOAT_SETUP_INVITE_REFOUND_H
#define MOAT_SETUP_INVITE_REFOUND_H

#include "core/text/fields.h"
#include "pki/ca/ca.h"
#include "pki/trust/sealed.h"
#include "setup/invite/identity.h"

struct refound {
    const char *dir; /* the CA directory; it may hold an older or newer copy */
    const char *passphrase;
    const struct recovery_key *key;
    struct err no_key;       /* set if `key` is empty */
    struct sealed_copy copy; /* the backup's newest one, or {0} */
    /* Untrusted: every value that the backup has for the keys of certificates and of CRLs. */
    struct buf certs; /* for each value: the name, NUL, the PEM text, NUL */
    struct texts crls[CA_ROLE_COUNT];
    struct {
        const char *cluster;
        struct texts endpoints;
        struct identity identity;
    } former;
};

/* Like trust_check_key, for r->key. */
MUST_USE enum rc refound_check_key(const struct refound *r, const struct trust_bundle *b,
                                   struct err *err);

/* Without changing r->dir, find out whether the sealed copy is to be unpacked there. Fails if the
 * directory does not belong to the backup or to the key. */
MUST_USE enum rc refound_choose(const struct refound *r, bool *unpacks, struct err *err);

/* Check that the CA in dir is usable, and fill r->former. Close its identity afterwards. */
MUST_USE enum rc refound_check(struct refound *r, const char *dir, struct arena *arena,
                               struct err *err);
/* After refound_check: fail if the former cluster has a leader. */
MUST_USE enum rc refound_probe(const struct refound *r, struct err *err);

/* Bring r->dir up to date, claim the CA, revoke all members, and record the new first member. An
 * interrupted call can be repeated. */
MUST_USE enum rc refound_take_over(const struct refound *r, const char *name,
                                   const char *client_url, struct err *err);

#endif
