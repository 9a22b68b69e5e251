#include "backup/seal/keys.h"

#include "core/age/primitives.h"
#include "core/base/secret.h"

/* These labels are part of the stored format. */
#define WRITER_LABEL "moat backup 1 writer"
#define DRILL_LABEL  "moat backup 1 drill"
#define DIGEST_LABEL "moat backup 1 digest"

static void derive(const struct age_identity *id, const char *label, struct sign_key *out)
{
    uint8_t seed[SIGN_KEY_LEN];
    seal_hkdf(slice_of(id->secret, sizeof(id->secret)), (struct slice){0}, label, seed);
    sign_key_init(out, seed);
    secret_wipe(seed, sizeof(seed));
}

void backup_keys_derive(struct backup_keys *k, const struct age_identity *id)
{
    struct sign_key writer;
    derive(id, WRITER_LABEL, &writer);
    backup_keys_set_writer(k, &writer);
    secret_wipe(&writer, sizeof(writer));
    derive(id, DRILL_LABEL, &k->drill_sign);
    k->drill_verify = k->drill_sign.verify;
    k->can_sign_drill = k->can_verify = true;
}

void backup_keys_set_writer(struct backup_keys *k, const struct sign_key *key)
{
    k->writer_sign = *key;
    k->writer_verify = key->verify;
    seal_hkdf(slice_of(key->seed, sizeof(key->seed)), (struct slice){0}, DIGEST_LABEL,
              k->digest_key);
    k->can_sign = true;
}

void backup_keys_generate(struct backup_keys *k)
{
    *k = (struct backup_keys){.identities_n = 1, .recipients_n = 1};
    age_identity_generate(&k->identities[0]);
    k->recipients[0] = k->identities[0].recipient;
    backup_keys_derive(k, &k->identities[0]);
}

bool backup_keys_select(struct backup_keys *k, const struct verify_key *writer)
{
    for (size_t i = 0; i < k->identities_n; i++) {
        struct sign_key key;
        derive(&k->identities[i], WRITER_LABEL, &key);
        bool fits = verify_key_eq(&key.verify, writer);
        secret_wipe(&key, sizeof(key));
        if (fits) {
            backup_keys_derive(k, &k->identities[i]);
            return true;
        }
    }
    return false;
}

bool backup_keys_has_recipient(const struct backup_keys *k, const struct age_recipient *r)
{
    for (size_t i = 0; i < k->recipients_n; i++)
        if (memcmp(k->recipients[i].key, r->key, AGE_KEY_LEN) == 0)
            return true;
    return false;
}

bool backup_keys_add_recipient(struct backup_keys *k, const struct age_recipient *r)
{
    if (backup_keys_has_recipient(k, r))
        return true;
    if (k->recipients_n == AGE_RECIPIENTS_MAX)
        return false;
    k->recipients[k->recipients_n++] = *r;
    return true;
}

void backup_keys_fini(struct backup_keys *k)
{
    secret_wipe(k, sizeof(*k));
}
