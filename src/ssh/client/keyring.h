/* keyring - loads the user's keys from files and from the agent, and chooses which to offer to a
 * host.
 *
 * One keyring serves all hosts and logins of a process. It caches decrypted keys, so the user
 * enters each passphrase only once. The files and the agent are read again for each login, so a
 * renewed certificate is picked up. Calls block while they wait for the user or the agent. */
#ifndef MOAT_SSH_CLIENT_KEYRING_H
#define MOAT_SSH_CLIENT_KEYRING_H

#include "core/base/buf.h"
#include "core/base/err.h"

struct keyring;
struct keyring_offer; /* the keys to offer to the server in one login */
struct ssh_binding;
struct ssh_denial;
struct sshconf_host;

struct keyring *keyring_new(void);
/* Free every keyring_offer of the keyring before this call. */
void keyring_free(struct keyring *k);

struct keyring_options {
    const struct sshconf_host *host; /* must outlive the offer */
    /* Receives a line for the user. If `show` is false, print it only with -v. May be NULL. */
    void (*notice)(void *arg, const char *line, bool show);
    void *arg;
    /* identifies the host to ssh-agent; used only during keyring_offer_new; NULL without a
     * session */
    const struct ssh_binding *binding;
};

struct keyring_offer *keyring_offer_new(struct keyring *k, const struct keyring_options *opt);
void keyring_offer_free(struct keyring_offer *o);

/* Implementations of the `key` and `sign` callbacks of ssh/proto/client.h. If the key at index 0 is
 * empty, the user has no usable key. */
struct slice keyring_offer_key(struct keyring_offer *o, size_t number);
bool keyring_offer_sign(struct keyring_offer *o, size_t number, const char *algorithm,
                        struct slice data, struct buf *out);

/* Ask for the passphrase of the first key now, if the key needs one and the agent does not hold it.
 */
void keyring_offer_unlock_first(struct keyring_offer *o);

/* Append the explanation that follows "Permission denied", without a final newline: which keys were
 * offered, which were unusable and why, and what to do. If no key was usable, the text starts with
 * "no auth options available". `denial` is NULL if no server was contacted. too_many means that the
 * server disconnected because of MaxAuthTries. */
void keyring_offer_explain(const struct keyring_offer *o, const struct ssh_denial *denial,
                           bool too_many, struct buf *out);

#endif
