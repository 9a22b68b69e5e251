/* create - a new directory for a CA: one of its own making, or one that others have made. */
#ifndef MOAT_PKI_CA_CREATE_H
#define MOAT_PKI_CA_CREATE_H

#include "pki/ca/ca.h"

struct create_options {
    const char *name;            /* the CA's common name; NULL: any will do */
    const struct rules_key *key; /* what its key is to be; NULL: any will do */
    int64_t life_s;
    const struct pki_list *permitted; /* enum pki_name: it is trusted for these hosts alone; empty:
                                         for all */
    const char *cert;                 /* PEM files of a CA that is there already; NULL: make one */
    const char *cert_key;
    const char *passphrase; /* opens the key of that one, and seals ours; NULL: it is not sealed */
};

/* Make the directory with its CAs: this one, and one for members. Where it has them already, *made
 * is false: a is open then, and nothing was changed. RC_EXISTS: it has another CA, or something
 * else. a is to be closed in any case. RC_PERMISSION: a key that is there has a passphrase, and it
 * is another one. */
MUST_USE enum rc ca_create(struct ca_dir *a, const char *dir, int64_t now_s,
                           const struct create_options *opt, bool *made, struct err *err);

/* Another CA beside those that are there, like the one of its role that signs, or else the one for
 * clients and servers: for the same hosts, as long, and with the same kind of key. */
struct new_ca {
    const char *id;
    const char *name; /* its common name */
    enum ca_role role;
    enum event_kind event;  /* EVENT_CA: it signs at once; EVENT_TRUST: not yet */
    const char *passphrase; /* of the other's key, if that has one: seals this, too */
};
MUST_USE enum rc ca_add(struct ca_dir *a, const struct new_ca *new, struct err *err);

/* The same for SSH (pki/ca/ssh.h): an Ed25519 key, and no certificate. */
MUST_USE enum rc ca_add_ssh(struct ca_dir *a, const char *id, const char *passphrase,
                            struct err *err);

#endif
