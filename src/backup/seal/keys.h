/* keys - the keys of one backup, as far as this process has them.
 *
 * All keys derive from the secret in restore.key, by HKDF-SHA-256 without a salt:
 *
 *     secret --"moat backup 1 writer"--> writer's signing key --"moat backup 1 digest"--> HMAC key
 *            --"moat backup 1 drill"---> signing key for the results of drills
 *
 * The writer has the recipients and its own signing key, and so cannot decrypt or fake a drill.
 * The struct holds no pointers. Several threads may read it at the same time. */
#ifndef MOAT_BACKUP_SEAL_KEYS_H
#define MOAT_BACKUP_SEAL_KEYS_H

#include "core/age/age.h"
#include "core/age/sign.h"

#define BACKUP_IDENTITIES_MAX 16 /* secret keys in one key file */
#define BACKUP_DIGEST_KEY_LEN 32

struct backup_keys { /* {0} has no keys */
    bool plaintext;  /* the backup is compressed and signed, but not encrypted */
    struct age_recipient recipients[AGE_RECIPIENTS_MAX];
    size_t recipients_n;
    struct age_identity identities[BACKUP_IDENTITIES_MAX];
    size_t identities_n;

    bool can_verify; /* the next two fields are set */
    struct verify_key writer_verify;
    struct verify_key drill_verify;

    bool can_sign; /* the next two fields are set */
    struct sign_key writer_sign;
    uint8_t digest_key[BACKUP_DIGEST_KEY_LEN]; /* for HMACs over keys and values */

    bool can_sign_drill; /* the next field is set */
    struct sign_key drill_sign;
};

/* Set all signing and verify keys from the identity in restore.key. */
void backup_keys_derive(struct backup_keys *k, const struct age_identity *id);
/* Set the writer's signing key, its verify key and the digest key. */
void backup_keys_set_writer(struct backup_keys *k, const struct sign_key *key);
/* Make the keys of a new backup: one new identity, its recipient, and all derived keys. */
void backup_keys_generate(struct backup_keys *k);
/* Call backup_keys_derive for the one of k->identities from which `writer` derives. Returns false,
 * and changes nothing, if there is none. */
MUST_USE bool backup_keys_select(struct backup_keys *k, const struct verify_key *writer);
bool backup_keys_has_recipient(const struct backup_keys *k, const struct age_recipient *r);
/* Add a recipient unless it is already there. Returns false if there are too many. */
MUST_USE bool backup_keys_add_recipient(struct backup_keys *k, const struct age_recipient *r);
void backup_keys_fini(struct backup_keys *k); /* wipes k */

#endif
