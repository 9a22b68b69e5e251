/* custody - what the recovery key does to a cluster's CA directory. These functions do not need the
 * cluster: the attendant publishes their results. */
#ifndef MOAT_SETUP_AUTHORITY_CUSTODY_H
#define MOAT_SETUP_AUTHORITY_CUSTODY_H

#include "pki/ca/ca.h"
#include "pki/trust/sealed.h"

/* During a rotation: the signed bundle without the old CAs, which the attendant publishes last. */
#define CUSTODY_FINAL_FILE "trust-final.pem"

#define CUSTODY_RECORD_LOST                                                                        \
    "the cluster had lost the CA's record" /* a cause for foreign_note_doubt */

enum custody_flags {
    CUSTODY_CLAIM = 1,   /* raise the generation, which stops the attendants of all other copies */
    CUSTODY_NEW_KEY = 2, /* accept a recovery key that has not signed the present bundle */
    /* With CUSTODY_CLAIM: clients may have pinned generations that a backup lacks, so raise the
     * generation at least to the time in seconds. */
    CUSTODY_LEAP = 4,
    CUSTODY_SNAPSHOT = 8 /* for custody_take_over: the record may lack later certificates */
};

/* Make the directory's TRUST_FILE list the CAs that are not retired, unless it already does. If a
 * role has several such CAs, first sign CUSTODY_FINAL_FILE with the next number and only the newest
 * ones. The directory must be open for writing and unlocked. */
MUST_USE enum rc custody_sign(struct ca_dir *ca, const struct recovery_key *key, unsigned flags,
                              struct err *err);

/* Give the attendant of an unlocked directory a new key, revoke its former keys and all tokens,
 * call custody_sign with CUSTODY_CLAIM and the flags, and call ca_finish. */
MUST_USE enum rc custody_take_over(struct ca_dir *ca, const struct recovery_key *key,
                                   unsigned flags, struct err *err);

#endif
