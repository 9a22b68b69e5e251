/* keys - what the CA's record says about each key of an enrolled client or a member's issuer. */
#ifndef MOAT_PKI_CA_KEYS_H
#define MOAT_PKI_CA_KEYS_H

#include "core/base/map.h"
#include "core/crypto/key_serial.h"
#include "core/x509/key.h"
#include "pki/ca/event.h"

#define CA_KEY_HASH_LEN      ((size_t)2 * KEY_SERIAL_HASH_BYTES)
#define MACHINE_ATTENDANT    "moat-ca"
#define MACHINE_ADMIN_SUFFIX "-admin"

struct ca_dir;
struct issued;

struct ca_key { /* valid until ca_close */
    struct map_node node;
    char hash[CA_KEY_HASH_LEN + 1]; /* in lower-case hexadecimal */
    struct event note;              /* the newest line about its machine, or {0} */
    const char *name;               /* of its newest certificate; NULL if it has none */
    const char *ca;
    bool is_issuer;
    size_t first;  /* the issued.order of its first certificate */
    size_t newest; /* the issued.order of its newest certificate */
    size_t end;    /* the next issued.order when the newest was revoked, or else SIZE_MAX */
    bool revoked;  /* permanently; a member's join that is undone revokes only certificates */
    bool listed;   /* the revocation lists have the key itself */
};

void ca_key_hash(const struct pki_key *key, char out[CA_KEY_HASH_LEN + 1]);
/* These return NULL if the record does not mention the key. */
struct ca_key *ca_key_find(const struct ca_dir *a, const char *hash);
const struct ca_key *ca_key_of(const struct ca_dir *a, const struct pki_key *key);

/* Return whether the key, which may be NULL, has a newest certificate that is not revoked. */
bool ca_key_is_in_use(const struct ca_key *k);
/* Return whether the key, which may be NULL, was adopted under a CA that no longer signs. A thief
 * of that CA may have enrolled it, so it is renewed only after an operator has confirmed it. */
bool ca_key_is_unconfirmed(const struct ca_dir *a, const struct ca_key *k);

/* Return whether the entry stands for a revoked key, not for a certificate. */
bool ca_key_is_entry(const struct issued *i);

/* Record the fields of `note` from `key` on. */
MUST_USE enum rc ca_key_note(struct ca_dir *a, struct event note, struct err *err);
/* For ca.c: apply a line that is a note (i is NULL), or that has issued or revoked i. */
void ca_key_apply(struct ca_dir *a, const struct event *e, struct issued *i);

#endif
