/* inner - private declarations of core/x509: conversions between moat's types and OpenSSL's. */
#ifndef MOAT_CORE_X509_INNER_H
#define MOAT_CORE_X509_INNER_H

#include "core/x509/cert.h"
#include "core/x509/evp.h"

#include <openssl/x509v3.h>

#define CURVE_NAME_MAX 64 /* buffer size for the name of a curve */

/* Cast a struct pki_cert to the OpenSSL X509 that it is. */
static inline X509 *pki_x509(const struct pki_cert *cert)
{
    union {
        const struct pki_cert *ours;
        X509 *theirs;
    } of = {cert};
    return of.theirs;
}

/* Return the first error in OpenSSL's queue as a static string, and clear the queue. */
const char *pki_reason(void);

/* Return the digest to use for signatures with this key, or NULL if the algorithm has a fixed
 * one. */
const EVP_MD *pki_digest_for(const struct pki_key *key);

BIO *pki_reader(struct slice pem);
/* Pass this callback to OpenSSL's PEM readers. With NULL, they ask for a passphrase on the terminal
 * if any block claims to be encrypted. */
int pki_no_passphrase(char *out, int size, int writing, void *arg);

/* Set err to the reason why no PEM block with this label could be read. Returns RC_NOT_FOUND if the
 * text has no such block. */
enum rc pki_unreadable(struct slice pem, const char *label, struct err *err);
/* Set err to say that the PEM block at this line is damaged. Returns RC_MALFORMED. */
enum rc pki_damaged(const char *label, unsigned line, struct err *err);

/* Append the contents of a memory BIO to out, and free the BIO. */
void pki_take_bio(BIO *bio, struct buf *out);

/* extensions.c: convert a template's subject and extensions to and from OpenSSL's types. A
 * certificate request has fewer extensions than a certificate. */
MUST_USE enum rc pki_encode_name(const struct pki_list *subject, X509_NAME *out, struct err *err);
MUST_USE enum rc pki_encode_extensions(const struct pki_template *t, bool request,
                                       STACK_OF(X509_EXTENSION) **out, struct err *err);
MUST_USE enum rc pki_decode_name(const X509_NAME *name, struct pki_list *out, struct err *err);
MUST_USE enum rc pki_decode_extensions(const STACK_OF(X509_EXTENSION) *extensions,
                                       struct pki_template *out, struct err *err);

/* Defined in extras.c. pki_item_oid returns a list item's object identifier (OID), which the caller
 * frees, or NULL if the OID is invalid. */
ASN1_OBJECT *pki_item_oid(const struct pki_item *item);
void pki_decode_other_attribute(const X509_NAME_ENTRY *entry, struct pki_list *out);
void pki_decode_raw_extensions(const STACK_OF(X509_EXTENSION) *extensions, struct pki_list *out);
MUST_USE enum rc pki_encode_raw_extensions(const struct pki_list *extensions,
                                           STACK_OF(X509_EXTENSION) **all, struct err *err);
MUST_USE enum rc pki_encode_policies(const struct pki_list *policies,
                                     STACK_OF(X509_EXTENSION) **all, struct err *err);

#endif
