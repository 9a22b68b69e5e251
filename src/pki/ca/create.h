/* create - creates a CA directory, with either a new CA or an existing CA that is imported. */
#ifndef MOAT_PKI_CA_CREATE_H
#define MOAT_PKI_CA_CREATE_H

#include "pki/ca/ca.h"

struct create_options {
    /* The CA's common name. NULL selects the default name, and accepts an existing CA of any
     * name. */
    const char *name;
    /* The CA's key type. NULL selects the default type, and accepts an existing CA with any key
     * type. */
    const struct rules_key *key;
    int64_t life_s;
    /* Name constraints: the CA may sign only for these hosts (enum pki_name). Empty means all
     * hosts. */
    const struct pki_list *permitted;
    /* PEM file of an existing CA to import, whose key is in cert_key; NULL creates a new CA */
    const char *cert;
    const char *cert_key;
    /* Whether ca.pem also contains the issuers of an imported CA. NULL means no for a new
     * directory, and leaves an existing directory unchanged. */
    const bool *trust_issuers;
    /* The passphrase that decrypts the imported key and encrypts the stored keys; NULL means no
     * encryption. */
    const char *passphrase;
};

/* Accept a directory that is missing, is empty or is already a CA directory. Returns RC_EXISTS if
 * it contains unrelated files. ca_create includes this check. */
MUST_USE enum rc ca_check_directory(const char *dir, struct err *err);

/* Create the directory with two CAs: the one that opt describes, and one for members. If the
 * directory already has the requested CA, open it and set *made to false. Call ca_close afterwards,
 * even on failure.
 *
 * Returns RC_EXISTS if the directory contains a different CA or unrelated files, and RC_PERMISSION
 * if the passphrase of an existing key is missing or wrong. */
MUST_USE enum rc ca_create(struct ca_dir *a, const char *dir, int64_t now_s,
                           const struct create_options *opt, bool *made, struct err *err);

/* A CA to add to an existing directory. The new CA copies its name constraints, lifetime and key
 * type from the CA that it will replace. If there is no such CA, it copies them from the CA for
 * clients and servers. */
struct new_ca {
    const char *id;
    const char *name; /* common name */
    enum ca_role role;
    /* EVENT_CA to start signing at once; EVENT_TRUST to be trusted but not sign yet */
    enum event_kind event;
    /* passphrase of the existing CA's key; if that key is encrypted, so is the new one */
    const char *passphrase;
};
MUST_USE enum rc ca_add(struct ca_dir *a, const struct new_ca *new, struct err *err);

/* Add an SSH CA (pki/ca/ssh.h) to the directory. It is an Ed25519 key without a certificate. */
MUST_USE enum rc ca_add_ssh(struct ca_dir *a, const char *id, const char *passphrase,
                            struct err *err);

#endif
