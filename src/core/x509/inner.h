/* inner - what the files of src/core/x509 share: OpenSSL's own types, and how ours stand for them.
 */
#ifndef MOAT_CORE_X509_INNER_H
#define MOAT_CORE_X509_INNER_H

#include "core/x509/cert.h"
#include "core/x509/evp.h"

#include <openssl/x509v3.h>

#define CURVE_NAME_MAX 64 /* bytes, with the zero */

/* A certificate is OpenSSL's under a name of ours, as a key is. */
static inline X509 *pki_x509(const struct pki_cert *cert)
{
    union {
        const struct pki_cert *ours;
        X509 *theirs;
    } of = {cert};
    return of.theirs;
}

/* The first reason in OpenSSL's queue, which is empty after; static. */
const char *pki_reason(void);

/* The digest for what a key signs; NULL: it has its own. */
const EVP_MD *pki_digest_for(const struct pki_key *key);

BIO *pki_reader(struct slice pem);

/* Say why what has this label was not read. RC_NOT_FOUND: there is none. */
enum rc pki_unreadable(struct slice pem, const char *label, struct err *err);
/* The same where the block at that line is the cause: RC_MALFORMED. */
enum rc pki_damaged(const char *label, unsigned line, struct err *err);

/* Append what a memory BIO holds, and free it. */
void pki_take_bio(BIO *bio, struct buf *out);

/* extensions.c: a template's subject and extensions in OpenSSL's form, and back. A request has
 * fewer. */
MUST_USE enum rc pki_encode_name(const struct pki_list *subject, X509_NAME *out, struct err *err);
MUST_USE enum rc pki_encode_extensions(const struct pki_template *t, bool request,
                                       STACK_OF(X509_EXTENSION) **out, struct err *err);
MUST_USE enum rc pki_decode_name(const X509_NAME *name, struct pki_list *out, struct err *err);
MUST_USE enum rc pki_decode_extensions(const STACK_OF(X509_EXTENSION) *extensions,
                                       struct pki_template *out, struct err *err);

/* extras.c. pki_item_oid returns NULL for an invalid OID; the caller frees the result. */
ASN1_OBJECT *pki_item_oid(const struct pki_item *item);
void pki_decode_other_attribute(const X509_NAME_ENTRY *entry, struct pki_list *out);
void pki_decode_raw_extensions(const STACK_OF(X509_EXTENSION) *extensions, struct pki_list *out);
MUST_USE enum rc pki_encode_raw_extensions(const struct pki_list *extensions,
                                           STACK_OF(X509_EXTENSION) **all, struct err *err);
MUST_USE enum rc pki_encode_policies(const struct pki_list *policies,
                                     STACK_OF(X509_EXTENSION) **all, struct err *err);

#endif
