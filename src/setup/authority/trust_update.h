/* trust_update - signs the trust bundle of a CA directory with the recovery key. These functions do
 * not need the cluster: the attendant publishes their results. */
#ifndef MOAT_SETUP_AUTHORITY_TRUST_UPDATE_H
#define MOAT_SETUP_AUTHORITY_TRUST_UPDATE_H

#include "pki/ca/ca.h"
#include "pki/trust/sealed.h"

/* During a rotation: the signed bundle without the old CAs, which the attendant publishes last. */
#define TRUST_UPDATE_FINAL_FILE "trust-final.pem"

#define TRUST_UPDATE_RECORD_LOST                                                                   \
    "the cluster had lost the CA's record" /* a cause for foreign_note_doubt */

enum trust_update_flags {
    TRUST_UPDATE_CLAIM =
        1, /* raise the generation, which stops the attendants of all other copies */
    TRUST_UPDATE_NEW_KEY = 2, /* accept a recovery key that has not signed the present bundle */
    /* With TRUST_UPDATE_CLAIM: clients may have pinned generations that a backup lacks, so raise
     * the generation at least to the time in seconds. */
    TRUST_UPDATE_LEAP = 4,
    TRUST_UPDATE_SNAPSHOT =
        8 /* for trust_update_take_over: the record may lack later certificates */
};

/* Make the directory's TRUST_FILE list the CAs that are not retired, unless it already does. If a
 * role has several such CAs, first sign TRUST_UPDATE_FINAL_FILE with the next number and only the
 * newest ones. The directory must be open for writing and unlocked. */
MUST_USE enum rc trust_update_sign(struct ca_dir *ca, const struct recovery_key *key,
                                   unsigned flags, struct err *err);

/* Give the attendant of an unlocked directory a new key, revoke its former keys and all tokens,
 * call trust_update_sign with TRUST_UPDATE_CLAIM and the flags, and call ca_finish. */
MUST_USE enum rc trust_update_take_over(struct ca_dir *ca, const struct recovery_key *key,
                                        unsigned flags, struct err *err);

#endif
