/* cert - OpenSSH's certificates (its PROTOCOL.certkeys): a CA says whose key this is.
 *
 * Lists are kept as they are sent: strings one after the other, for options pairs of them. */
#ifndef MOAT_SSH_PROTO_CERT_H
#define MOAT_SSH_PROTO_CERT_H

#include "ssh/proto/key.h"

#define SSH_CERT_FOREVER UINT64_MAX

enum ssh_cert_kind { SSH_CERT_USER = 1, SSH_CERT_HOST, SSH_CERT_KINDS };

struct ssh_cert { /* {0} with some of it filled in; all is borrowed */
    enum ssh_cert_kind kind;
    struct ssh_key key;      /* whose it is */
    uint64_t serial;         /* 0: a random one */
    struct slice id;         /* what sshd writes to its log */
    struct slice principals; /* accounts, or hosts */
    uint64_t from_s;         /* since 1970 */
    uint64_t until_s;        /* not good any more then */
    struct slice critical;   /* options that have to be understood */
    struct slice extensions; /* options that may be passed over */
    struct slice signer;     /* the CA's key, as a blob; set by reading alone */
};

/* Append an option, in the order of their names. value NULL: it has none. */
void ssh_option_write(struct buf *list, const char *name, const char *value);

/* Sign a certificate, and append its blob. */
void ssh_cert_issue(const struct ssh_cert *cert, const struct pki_key *ca, struct buf *out);

/* RC_MALFORMED: it is none. RC_INVALID: its signature is not that of the CA that it names; whether
 * that one is trusted is the caller's to know. */
MUST_USE enum rc ssh_cert_read(struct slice blob, struct ssh_cert *out, struct err *err);

/* The same without verifying the signature, which is the expensive part. The result is only a claim
 * until ssh_cert_read has accepted the blob. */
MUST_USE enum rc ssh_cert_parse(struct slice blob, struct ssh_cert *out, struct err *err);

bool ssh_is_cert(struct slice blob); /* by its name */
/* The key that a blob is, or that it certifies; a certificate is read as above. */
MUST_USE enum rc ssh_key_within(struct slice blob, struct ssh_key *out, struct err *err);

/* As ssh_key_within, but by ssh_cert_parse: a certificate's signature is not verified. */
MUST_USE enum rc ssh_key_claimed(struct slice blob, struct ssh_key *out, struct err *err);

/* RC_MALFORMED: OpenSSH would reject its form: a zero byte in a name, too many principals, or an
 * option for users that is repeated or has data that it must not have. */
MUST_USE enum rc ssh_cert_check_form(const struct ssh_cert *cert, struct err *err);

/* Is it good for this account or host, now? As OpenSSH 10.3 has it, a certificate without
 * principals is for nobody, only those of hosts may have * and ? in them, and there is no critical
 * option for hosts. A user's are the caller's to enforce. */
MUST_USE enum rc ssh_cert_check(const struct ssh_cert *cert, enum ssh_cert_kind kind,
                                const char *principal, uint64_t now_s, struct err *err);

#endif
