/* rights - the SSH rights of an access file, and the server files that grant them.
 *
 * This module has no access rules of its own. It generates authorized_keys, sshd_config and the
 * hub's policy in memory, and asks the hub's decision code (ssh/policy) about these texts. For
 * sshd, that code runs in its --strict-openssh mode. */
#ifndef MOAT_ACCESS_SSH_RIGHTS_H
#define MOAT_ACCESS_SSH_RIGHTS_H

#include "access/file/file.h"
#include "access/ssh/address.h"
#include "ssh/proto/key.h"

/* Addresses in the `reach` or `listen` list of one key. A loopback address needs three entries in
 * authorized_keys, and sshd accepts 4,096. */
#define ACCESS_SSH_ADDRESSES_MAX 1000

enum access_ssh_server { ACCESS_SSH_HUB, ACCESS_SSH_SSHD };

struct access_addresses {
    struct access_address *v; /* in the order of the file, without duplicates */
    size_t n;
};

/* One key in one account. A user's entries with the same key and account are merged. */
struct access_ssh_key {
    const struct access_user *user;
    const char *account;
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct slice blob;
    unsigned line;
    /* What the file lists. The server may allow less or more; access_ssh_decide has the answer. */
    struct access_addresses listed[ACCESS_FORWARD_COUNT];
};

struct access_ssh_decision {
    bool allowed;
    unsigned line;    /* if allowed, the line of the access file that allows it */
    const char *rule; /* if allowed, that rule, such as "reach: localhost:2379"; safe to print */
    /* The key reaches the address only as the owner of the tunnel endpoint. The hub always allows
     * that. */
    bool as_owner;
    bool dials; /* the key may connect to a real service, not only to a tunnel endpoint */
};

struct access_ssh_rights;

/* Check the `ssh:` entries and the `hub:` section, and read the key files. The result borrows the
 * file. Error messages start with PATH:LINE. */
MUST_USE enum rc access_ssh_load(const struct access_file *file, enum access_ssh_server server,
                                 struct access_ssh_rights **out, struct err *err);
void access_ssh_free(struct access_ssh_rights *r);

/* Return all keys, in the order of the model's users. */
const struct access_ssh_key *access_ssh_keys(const struct access_ssh_rights *r, size_t *n);
/* Return the keys of one user of the file. */
const struct access_ssh_key *access_ssh_keys_of(const struct access_ssh_rights *r,
                                                const struct access_user *u, size_t *n);
/* Return NULL if the file does not let this key log in to this account. */
const struct access_ssh_key *access_ssh_find(const struct access_ssh_rights *r, const char *account,
                                             const char *fingerprint);
/* Return the lines of the file that have no effect on this server, or that the server cannot
 * enforce. Each text is "PATH:LINE: warning: ...". */
const char *const *access_ssh_warnings(const struct access_ssh_rights *r, size_t *n);

/* Decide whether the key may ever connect to, or listen on, one address as a client would request
 * it. Strings in the result are valid until access_ssh_free. */
struct access_ssh_decision access_ssh_decide(struct access_ssh_rights *r,
                                             const struct access_ssh_key *key,
                                             enum access_forward forward,
                                             const struct address *asked);
/* Like access_ssh_decide, for ACCESS_REACH and the tunnel endpoint of one account. */
struct access_ssh_decision access_ssh_decide_endpoint(struct access_ssh_rights *r,
                                                      const struct access_ssh_key *key,
                                                      const char *account,
                                                      const struct address *asked);

/* Return false for a listed address that is reserved, or that the server cannot enforce. */
bool access_ssh_has_effect(const struct access_ssh_rights *r, const struct access_ssh_key *key,
                           enum access_forward forward, const struct access_address *p);
/* Call `visit` for each `grants` or `owners` rule in the `hub:` section that applies to the key.
 * `target` is the rule's address, with the account if the rule has one. */
void access_ssh_visit_grants(const struct access_ssh_rights *r, const struct access_ssh_key *key,
                             void (*visit)(void *arg, const struct access_address *target),
                             void *arg);

/* Return the object that answers the file's `reach` and `listen` tests. It borrows r. */
struct access_ssh_decider access_ssh_decider(struct access_ssh_rights *r);

#endif
