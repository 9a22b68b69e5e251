/* recovery_input - what a member or a backup still has of a lost CA. Whoever has the lost directory
 * may have signed any of it, except the trust bundle. */
#ifndef MOAT_SETUP_AUTHORITY_RECOVERY_INPUT_H
#define MOAT_SETUP_AUTHORITY_RECOVERY_INPUT_H

#include "core/text/fields.h"
#include "pki/trust/route.h"
#include "setup/authority/trust_update.h"

struct recovery_input { /* {0} is empty */
    const char *cluster;
    struct texts endpoints;
    struct sealed_copy copy; /* the newest verified one, or {0} */
    /* Published values, which are not verified. Each part ends with a NUL byte. */
    struct buf certs;               /* a name and its PEM text, in turn */
    struct buf crls[CA_ROLE_COUNT]; /* one list for each part */
    struct buf routes;
    /* Only a member has the following files. */
    struct trust_bundle pin;
    struct slice cas[CA_ROLE_COUNT]; /* ca.pem and members.pem */
    struct slice issuer;             /* cert.pem, which has the cluster's shared names */
};

/* Keep the value if the key is one of certificates, of revocation lists or of the route. */
void recovery_input_add(struct recovery_input *r, struct slice key, struct slice value);
void recovery_input_add_crls(struct recovery_input *r, enum ca_role role, struct slice pem);
void recovery_input_fini(struct recovery_input *r);

/* Fail unless the record has usable CAs, which the bundle or the member's files list. */
MUST_USE enum rc recovery_input_check(const struct recovery_input *r, const struct ca_dir *ca,
                                      struct err *err);
/* Return why the record suggests that this machine's clock is wrong, or NULL. */
const char *recovery_input_doubt_clock(const struct ca_dir *ca);
/* Return the newest route that a CA of the directory has signed, or {0}. */
struct route recovery_input_find_route(const struct recovery_input *r, struct ca_dir *ca);
/* Record the route, revocations and certificates that a directory, which is open for writing,
 * lacks. */
MUST_USE enum rc recovery_input_merge(const struct recovery_input *r, struct ca_dir *ca,
                                      struct err *err);

#endif
