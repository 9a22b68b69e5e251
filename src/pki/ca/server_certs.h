/* server_certs - keeps a current server certificate (core/x509/server_cert.h) for each member's
 * issuer. They follow from the issuers, so they have no lines in the CA's record file. */
#ifndef MOAT_PKI_CA_SERVER_CERTS_H
#define MOAT_PKI_CA_SERVER_CERTS_H

#include "core/x509/server_cert.h"
#include "pki/ca/ca.h"

/* A member may still use a replaced issuer, so this many of its newest issuers are covered. */
#define SERVER_CERTS_ISSUERS_MAX 8u

bool server_certs_are_due(const struct ca_dir *a);
/* Issue those that are missing or due. The directory must be open for writing and unlocked. */
MUST_USE enum rc server_certs_renew(const struct ca_dir *a, struct err *err);

/* Append the server certificate that belongs to i, if there is one, as PEM. */
void server_certs_append(const struct ca_dir *a, const struct issued *i, struct buf *out);
/* Return true if a PEM text has all current ones, from whichever copy of the directory. */
bool server_certs_suffice(const struct ca_dir *a, struct slice pem);

/* Append a struct pki_revoked for every server certificate that the revoked i can ever have. */
void server_certs_list_revoked(const struct ca_dir *a, const struct issued *i, struct buf *out);
/* Find the certificate with this hexadecimal serial number, or a server certificate's issuer. */
const struct issued *server_certs_find_owner(const struct ca_dir *a, const char *serial);

#endif
