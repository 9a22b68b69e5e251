/* ssh - certificates for OpenSSH, by two more CAs of the directory: one for hosts, and one for
 * users, so that no host can log in. They stand in the same record; their files:
 *
 *     ssh/known_hosts    for clients: whom to trust for a host
 *     ssh/user_ca.pub    for sshd (TrustedUserCAKeys): whom to trust for a user
 *     ssh/revoked_keys   for both (RevokedKeys, RevokedHostKeys)
 *
 * For a directory that is open for writing. ca_update_files comes last. */
#ifndef MOAT_PKI_CA_SSH_H
#define MOAT_PKI_CA_SSH_H

#include "pki/ca/ca.h"

/* Make the CAs; *made is false where they are there already. passphrase seals their keys, if it
 * seals the other CAs'; these are unlocked. */
MUST_USE enum rc ca_ssh_create(struct ca_dir *a, const char *passphrase, bool *made,
                               struct err *err);

struct ssh_request {
    enum ssh_cert_kind kind;
    const char *name; /* whose key it is; sshd writes it to its log */
    const char *path; /* of the file with the public key, for err … */
    struct slice key; /* … and what is in it */
    char *const *principals;
    size_t principal_count; /* hosts, or accounts that this user may log in to */
    int64_t life_s;
    const char *command;       /* all that may be run; NULL: anything */
    char *const *sources;      /* addresses and networks from where alone it is good */
    size_t source_count;       /* 0: it is good everywhere */
    const char *const *permit; /* a user's extensions, in order; NULL at the end */
    const char *passphrase;    /* of the CA's key */
};

/* Issue a certificate, which issued_find(&a->ssh, name) has then. RC_EXISTS: the name is a host's,
 * or a user's; RC_PERMISSION: the key takes a passphrase, or another one. */
MUST_USE enum rc ca_ssh_issue(struct ca_dir *a, const struct ssh_request *r, struct err *err);

/* Revoke all that a name has had, and that is still good. It takes no key. */
MUST_USE enum rc ca_ssh_revoke(struct ca_dir *a, const char *name, size_t *count, struct err *err);

/* The files above, and what is to be in them. */
struct ssh_file {
    const char *path;
    void (*write)(const struct ca_dir *a, struct buf *out); /* appends */
};
#define SSH_FILES 3
extern const struct ssh_file ssh_files[SSH_FILES];

/* Read a certificate of the record. RC_CORRUPT: it is not what its line says, or not the CA's. blob
 * holds it, and is the caller's to free in any case. */
MUST_USE enum rc ca_ssh_read(const struct ca_dir *a, const struct issued *i, struct buf *blob,
                             struct ssh_cert *out, struct err *err);

#endif
