/* authority - a CA directory (pki/ca/ca.h) that belongs to a cluster.
 *
 * Such a directory also has the file `cluster`, which says where the cluster is, and the directory
 * `invitations` (docs/internals/formats/invitations.md). If root calls a function of this folder on
 * a directory of another account, the function accesses the directory as that account. */
#ifndef MOAT_SETUP_AUTHORITY_AUTHORITY_H
#define MOAT_SETUP_AUTHORITY_AUTHORITY_H

#include "pki/ca/ca.h"
#include "pki/trust/recovery_key.h"
#include "setup/mailbox/message.h"

/* The user as which the attendant connects. It has the role root. */
#define AUTHORITY_USER MACHINE_ATTENDANT
/* A member that joins gets a user with the role root, named as the member plus this suffix. */
#define AUTHORITY_ADMIN_SUFFIX MACHINE_ADMIN_SUFFIX

struct authority_options {
    /* The CA directory. To give it to another account, create it empty with that owner first. */
    const char *dir;
    const char *passphrase; /* encrypts the CA's keys; NULL for none */
    /* The first member, as in struct newcomer_request. */
    const char *name;
    const char *peer_url;
    const char *client_url;
    const char *ssh_host;
    const struct pki_key *issuer_key;
    const struct pki_key *client_key; /* the key of the user root */
    bool
        restored_cluster; /* the directory is an earlier cluster's (setup/authority/restore_ca.h) */
    struct texts names;   /* that all members share (setup/authority/issuers.h) */
    const struct recovery_key *recovery; /* signs the first trust bundle; NULL for none */
};

struct authority_first { /* {0} is empty */
    char cluster[TOKEN_CLUSTER_LEN + 1];
    /* The files of the first member and of the user root. The member and cluster IDs are 0. */
    struct message_answer answer;
    struct arena arena;
};

/* Create the CA directory, and issue the certificates of the first member, of the user root and of
 * the attendant. If it is repeated with the same keys, also after an interruption, it returns the
 * same result. Returns RC_EXISTS if the directory belongs to a cluster whose first member has
 * another key, and RC_PERMISSION if the passphrase is missing or wrong. Call authority_first_fini
 * afterwards, even on failure. */
MUST_USE enum rc authority_create(const struct authority_options *opt, struct authority_first *out,
                                  struct err *err);
void authority_first_fini(struct authority_first *first);

/* Return the directory that `moat init` created for this account, or NULL. The caller frees it. */
char *authority_find(void);
/* Return whether dir is the CA directory of a cluster. */
bool authority_exists(const char *dir);
bool authority_is_of(const char *dir, const char *cluster); /* of the cluster with this identity */
/* Return whether this account's client directory has a newer trust bundle than dir has. */
bool authority_is_superseded(const char *dir);
/* Return whether the cluster's members are reached through their own SSH servers. */
bool authority_has_route(const char *dir);
/* Like authority_exists, but err says why the directory cannot be used. */
MUST_USE enum rc authority_check(const char *dir, struct err *err);
/* Check that the keys of the CA in dir can be read. Returns RC_PERMISSION if the passphrase is
 * missing or wrong, and RC_OK if dir holds no CA that can be opened. */
MUST_USE enum rc authority_try_keys(const char *dir, const char *passphrase, struct err *err);
/* Return whether the keys in the CA directory are encrypted with a passphrase. */
bool authority_needs_passphrase(const char *dir);

/* Return RC_INVALID unless a new member, or a new user, can have this name. */
MUST_USE enum rc authority_check_name(enum token_kind kind, const char *name, struct err *err);

#endif
