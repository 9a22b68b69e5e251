/* ssh - issues OpenSSH certificates. Hosts and users have separate CAs, so that a host certificate
 * cannot be used to log in. Both CAs share the record with the X.509 CAs. Their files are:
 *
 * ssh/known_hosts    the host CA, for clients
 * ssh/user_ca.pub    the user CA, for sshd (TrustedUserCAKeys)
 * ssh/revoked_keys   the revocation list, for both (RevokedKeys, RevokedHostKeys)
 *
 * The directory must be open for writing. Call ca_update_files afterwards. */
#ifndef MOAT_PKI_CA_SSH_H
#define MOAT_PKI_CA_SSH_H

#include "pki/ca/ca.h"

/* Create both SSH CAs, or set *made to false if they exist. If the keys of the X.509 CAs are
 * encrypted, the new keys are encrypted with passphrase too. Call ca_unlock first. */
MUST_USE enum rc ca_ssh_create(struct ca_dir *a, const char *passphrase, bool *made,
                               struct err *err);

struct ssh_request {
    enum ssh_cert_kind kind;
    const char *name; /* the key's owner; becomes the key ID, which sshd logs */
    const char *path; /* path of the public key file, for error messages */
    struct slice key; /* contents of the public key file */
    char *const *principals;
    /* Number of principals, which are host names or the accounts that the user may log in to. */
    size_t principal_count;
    int64_t life_s;
    const char *command; /* the only command allowed (force-command); NULL allows any */
    /* addresses and networks from which the certificate may be used (source-address) */
    char *const *sources;
    size_t source_count;       /* 0 allows any source address */
    const char *const *permit; /* extensions of a user certificate, sorted and NULL-terminated */
    const char *passphrase;    /* passphrase of the CA's key */
};

/* Issue an SSH certificate; get it afterwards with issued_find(&a->ssh, name). Returns RC_EXISTS if
 * the name already has a certificate of the other kind (host or user), and RC_PERMISSION if the
 * passphrase is missing or wrong. */
MUST_USE enum rc ca_ssh_issue(struct ca_dir *a, const struct ssh_request *r, struct err *err);

/* Revoke all valid SSH certificates of a name. The CA's private key is not needed. */
MUST_USE enum rc ca_ssh_revoke(struct ca_dir *a, const char *name, size_t *count, struct err *err);

/* A file under ssh/, with the function that generates its contents. */
struct ssh_file {
    const char *path;
    void (*write)(const struct ca_dir *a, struct buf *out); /* appends the contents to out */
};
#define SSH_FILES 3
extern const struct ssh_file ssh_files[SSH_FILES];

/* Parse an SSH certificate from the CA's record file. Returns RC_CORRUPT if the certificate does
 * not match its entry in that file or was not signed by the CA. out points into blob, which the
 * caller frees, even on failure. */
MUST_USE enum rc ca_ssh_read(const struct ca_dir *a, const struct issued *i, struct buf *blob,
                             struct ssh_cert *out, struct err *err);

#endif
