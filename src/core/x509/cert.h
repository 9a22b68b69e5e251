/* cert - certificates (RFC 5280), made of and read into templates.
 *
 * The digest of a signature goes by the strength of the key that signs: SHA-256 up to SHA-512. */
#ifndef MOAT_CORE_X509_CERT_H
#define MOAT_CORE_X509_CERT_H

#include "core/x509/key.h"
#include "core/x509/serial.h"
#include "core/x509/template.h"

struct pki_cert;

/* Who signs. Without a certificate, it is the new one's own key: self-signed. */
struct pki_issuer {
    const struct pki_cert *cert;
    const struct pki_key *key;
};

/* Sign a certificate for the public half of a key. RC_INVALID: err says what in the template cannot
 * be encoded, or why the issuer cannot sign. */
MUST_USE enum rc pki_cert_issue(const struct pki_template *t, const struct pki_key *key,
                                const struct pki_issuer *issuer, struct pki_cert **out,
                                struct err *err);

/* The same at less cost, for a certificate that is only handed on: append it as PEM. */
MUST_USE enum rc pki_cert_issue_pem(const struct pki_template *t, const struct pki_key *key,
                                    const struct pki_issuer *issuer, struct pki_serial *serial,
                                    struct buf *out, struct err *err);

/* Sign a certificate again, for another life: subject, names and all extensions stay as they are,
 * byte for byte, so that what it has signed still leads to it. The key may be another. */
MUST_USE enum rc pki_cert_renew(const struct pki_cert *old, const struct pki_life *life,
                                const struct pki_key *key, const struct pki_issuer *issuer,
                                struct pki_cert **out, struct err *err);

void pki_cert_free(struct pki_cert *cert); /* NULL is fine */

/* The first one in a PEM text. RC_NOT_FOUND: there is none. */
MUST_USE enum rc pki_cert_read(struct slice pem, struct pki_cert **out, struct err *err);
void pki_cert_write(const struct pki_cert *cert, struct buf *out); /* appends PEM */

/* What it says. out is to be {0}. RC_MALFORMED: a name has a zero in it, or an extension is
 * damaged; out is {0} then. */
MUST_USE enum rc pki_cert_template(const struct pki_cert *cert, struct pki_template *out,
                                   struct err *err);
void pki_cert_issuer(const struct pki_cert *cert, struct pki_list *out); /* enum pki_attribute */
const char *pki_cert_algorithm(const struct pki_cert *cert); /* "ecdsa-with-SHA256"; static */
int64_t pki_cert_not_after_s(const struct pki_cert *cert);   /* its last second, since 1970 */
struct slice pki_cert_serial(const struct pki_cert *cert);
struct slice pki_cert_key_id(const struct pki_cert *cert, bool issuer); /* empty: not said */
bool pki_cert_matches_key(const struct pki_cert *cert, const struct pki_key *key);

/* The key that it is for: the public half alone. The caller's to free; NULL: it cannot be read. */
struct pki_key *pki_cert_key(const struct pki_cert *cert);

#endif
