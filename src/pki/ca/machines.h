/* machines - the machines of a cluster's CA. A machine is an enrolled key, together with its
 * member's issuer if it has one. It keeps its ID when its certificates are renewed. */
#ifndef MOAT_PKI_CA_MACHINES_H
#define MOAT_PKI_CA_MACHINES_H

#include "core/text/fields.h"
#include "pki/ca/ca.h"

#define MACHINE_ID_LEN 8 /* hexadecimal digits of the SHA-256 of the SubjectPublicKeyInfo */

struct machine { /* no string is NULL; what the record does not say is "", 0 or false */
    char id[CA_KEY_HASH_LEN + 1]; /* MACHINE_ID_LEN digits of `key`, or all if ambiguous */
    const char *key;   /* the hash of its client key, or else of its issuer's (pki/ca/keys.h) */
    struct texts keys; /* the hashes of all its keys */
    const char *user;
    const char *member; /* the member's name */
    uint64_t member_id;
    uint64_t cluster_id; /* the cluster in which member_id is valid */
    const char *from;    /* ACCOUNT@HOST */
    const char *inviter; /* a machine's ID; "" for a command on the CA's machine */
    const char *hub_key; /* from `moat invite --ssh`: "INVITATION NAME HUB_DIRECTORY" */
    bool root;           /* a client that was invited with --root; never a member */
    bool adopted;        /* found in the cluster, and not confirmed by an operator */
    bool revoked;        /* all its keys are */
    bool has_issuer;     /* that is not revoked, so the machine can act as the member */
    /* The newest certificates, or NULL. ca_log_event invalidates only these two pointers. */
    const struct issued *client;
    const struct issued *issuer;
};

struct machines {
    struct machine *v;
    size_t n;
};

/* List all machines, including revoked ones, but not the attendant's keys and not tokens. */
struct machines machines_list(const struct ca_dir *a, struct arena *arena);
bool machine_has_id(const struct machine *m, const char *id);
/* Find a machine by the ID that an operator has typed. */
MUST_USE enum rc machines_find(struct machines list, const char *id, const struct machine **out,
                               struct err *err);
/* Return the machine that has this key, or NULL. A short ID can be forged, but this cannot. */
const struct machine *machines_with_key(struct machines list, const struct ca_key *key);

/* For the following functions, the directory must be open for writing and unlocked. Call ca_finish
 * afterwards. */

/* Record the fields of m from `member_id` to `adopted`. Renewals keep them. */
MUST_USE enum rc machine_update(struct ca_dir *a, const struct machine *m, struct err *err);
/* Confirm the adopted machines with these IDs, so that a new CA renews them. */
MUST_USE enum rc machines_keep(struct ca_dir *a, struct texts ids, struct err *err);
/* Revoke every certificate of the machine's keys, and add their number to *count. The CA never
 * signs these keys again. */
MUST_USE enum rc machine_revoke(struct ca_dir *a, const struct machine *m, size_t *count,
                                struct err *err);

#endif
