/* bundle - the trust bundle: the signed list of the CAs that a cluster trusts
 * (docs/internals/formats/authority.md).
 *
 * The trust key (pki/trust/recovery_key.h) signs each bundle. A member, a client and the CA
 * directory store the newest bundle that they have accepted, and that file is their pin: the next
 * bundle needs the same key. A CA also signs each bundle, but that signature counts only on a
 * machine without a pin. Otherwise a thief of the CA's key could undo a rotation. No check depends
 * on the clock. */
#ifndef MOAT_PKI_TRUST_BUNDLE_H
#define MOAT_PKI_TRUST_BUNDLE_H

#include "core/base/arena.h"
#include "core/x509/key.h"
#include "pki/trust/recovery_key.h"

#define TRUST_FILE        "trust.pem"
#define TRUST_WORD_PREFIX "moattrust1."
#define TRUST_BYTES_MAX   (256u << 10)

struct trust_bundle {    /* no string of a parsed bundle is NULL */
    const char *cluster; /* as in a token */
    int64_t number;      /* from 1; raised whenever the CAs or the trust key change */
    int64_t generation;  /* from 1; raised whenever another directory takes over the CA */
    const char *holder;  /* a random ID that distinguishes two claims of one generation */
    const char *ca;      /* the contents of ca.pem */
    const char *members; /* of members.pem */
    const char *servers; /* of servers.pem */
    /* trust_sign and trust_parse set the following fields. */
    struct age_recipient recipient;
    struct verify_key key;
    const char *pem;          /* the whole bundle as one PEM block; NULL if there is no bundle */
    struct slice endorsement; /* the part that the CA has signed */
};

/* Sign b. ca_key belongs to a CA that the machines without a pin trust. */
void trust_sign(struct trust_bundle *b, const struct recovery_key *key,
                const struct pki_key *ca_key, struct arena *arena);

/* Parse the first bundle in an untrusted PEM text, and verify it with the key that it names.
 * Anybody can create such a bundle, so call trust_check_next or trust_check_key afterwards. Returns
 * RC_NOT_FOUND if the text has no bundle. err gives only the reason. */
MUST_USE enum rc trust_parse(struct slice text, struct arena *arena, struct trust_bundle *out,
                             struct err *err);

/* Read dir/TRUST_FILE. If the file does not exist, out->pem is NULL. A damaged file is an error,
 * and must not be treated as a missing pin. */
MUST_USE enum rc trust_read(const char *dir, struct arena *arena, struct trust_bundle *out,
                            struct err *err);

/* Decide whether `next` replaces the pin. If pin->pem is NULL, one of the CAs in the PEM text
 * `trusted` must have signed `next`. err gives only the reason. Returns:
 *
 * RC_END         the pin has the same number, generation and holder; err is not set
 * RC_EXISTS      `next` is authentic, but outdated or a rival claim
 * RC_PERMISSION  `next` is forged, or belongs to another cluster or recovery key */
MUST_USE enum rc trust_check_next(const struct trust_bundle *pin, struct slice trusted,
                                  const struct trust_bundle *next, struct err *err);

/* Return RC_PERMISSION, with a complete message, unless this recovery key has signed b. */
MUST_USE enum rc trust_check_key(const struct trust_bundle *b, const struct recovery_key *key,
                                 struct err *err);

/* Return the bundle as one word for a command line. */
const char *trust_word(const struct trust_bundle *b, struct arena *arena);
/* Like trust_parse, but also find that word, even if it was wrapped into several lines. */
MUST_USE enum rc trust_parse_pasted(struct slice text, struct arena *arena,
                                    struct trust_bundle *out, struct err *err);

#endif
