/* cert - issues, parses and checks OpenSSH certificates (OpenSSH's PROTOCOL.certkeys).
 *
 * Lists stay in wire format: principals are consecutive SSH strings, and options are pairs of
 * strings. */
#ifndef MOAT_SSH_PROTO_CERT_H
#define MOAT_SSH_PROTO_CERT_H

#include "ssh/proto/key.h"

#define SSH_CERT_FOREVER UINT64_MAX

enum ssh_cert_kind { SSH_CERT_USER = 1, SSH_CERT_HOST, SSH_CERT_KINDS };

struct ssh_cert { /* Unset fields are zero. All slices are borrowed. */
    enum ssh_cert_kind kind;
    struct ssh_key key;      /* the certified public key */
    uint64_t serial;         /* 0 means a random serial number when issuing */
    struct slice id;         /* the key ID, which sshd logs */
    struct slice principals; /* the account or host names for which it is valid */
    uint64_t from_s;         /* start of validity, in Unix seconds */
    uint64_t until_s;        /* expiry time: the first second that is not valid */
    struct slice critical;   /* options that a verifier must understand */
    struct slice extensions; /* options that a verifier may ignore */
    struct slice signer;     /* the CA's public key blob; set only by parsing */
    struct slice nonce;      /* used only for issuing; if empty, a random nonce is used */
};

/* Append a certificate option to `list`. Call this in order of option name. `value` is NULL for an
 * option without a value. */
void ssh_option_write(struct buf *list, const char *name, const char *value);

/* Sign a certificate with the CA's key, and append the certificate's blob to `out`. */
void ssh_cert_issue(const struct ssh_cert *cert, const struct pki_key *ca, struct buf *out);

/* Parse a certificate and verify its signature. Returns RC_MALFORMED if the blob is not a
 * certificate, and RC_INVALID if the CA that it names did not sign it. The caller must check that
 * this CA is trusted. */
MUST_USE enum rc ssh_cert_read(struct slice blob, struct ssh_cert *out, struct err *err);

/* Parse a certificate without verifying its signature, which is the expensive part. Do not trust
 * the result until ssh_cert_read has accepted the blob. */
MUST_USE enum rc ssh_cert_parse(struct slice blob, struct ssh_cert *out, struct err *err);

bool ssh_is_cert(struct slice blob); /* Checks only the key type name in the blob. */
/* Extract the public key from a blob that is either a plain key or a certificate. A certificate's
 * signature is verified with ssh_cert_read. */
MUST_USE enum rc ssh_key_within(struct slice blob, struct ssh_key *out, struct err *err);

/* Like ssh_key_within, but does not verify a certificate's signature. */
MUST_USE enum rc ssh_key_claimed(struct slice blob, struct ssh_key *out, struct err *err);

/* Return RC_MALFORMED if OpenSSH would reject the certificate's format: a NUL byte in a name, too
 * many principals, or a user option that is repeated or has unexpected data. */
MUST_USE enum rc ssh_cert_check_form(const struct ssh_cert *cert, struct err *err);

/* Check that the certificate is valid for this account or host at time now_s. As in OpenSSH 10.3, a
 * certificate without principals matches nobody, only host principals may contain * and ?, and a
 * host certificate may have no critical options. The caller must enforce the critical options of a
 * user certificate. */
MUST_USE enum rc ssh_cert_check(const struct ssh_cert *cert, enum ssh_cert_kind kind,
                                const char *principal, uint64_t now_s, struct err *err);

#endif
