/* keyring - the user's keys, in files and in an agent, and which of them a host is offered.
 *
 * One keyring serves all hosts and logins of a process, and keeps the keys that were unlocked: a
 * passphrase is asked for once. Files and agent are looked at anew for each login, so a renewed
 * certificate is found. Calls block while the user or the agent is asked. */
#ifndef MOAT_SSH_CLIENT_KEYRING_H
#define MOAT_SSH_CLIENT_KEYRING_H

#include "core/base/buf.h"
#include "core/base/err.h"

struct keyring;
struct keyring_offer; /* the keys for one login */
struct ssh_binding;
struct ssh_denial;
struct sshconf_host;

struct keyring *keyring_new(void);
void keyring_free(struct keyring *k); /* after its offers */

struct keyring_options {
    const struct sshconf_host *host; /* outlives the offer */
    /* A line for the user; show false: only for -v. May be NULL. */
    void (*notice)(void *arg, const char *line, bool show);
    void *arg;
    const struct ssh_binding *binding; /* borrowed for the call; NULL: there is no session yet */
};

struct keyring_offer *keyring_offer_new(struct keyring *k, const struct keyring_options *opt);
void keyring_offer_free(struct keyring_offer *o);

/* `key` and `sign` of ssh/proto/client.h. If number 0 is empty, there is no key at all. */
struct slice keyring_offer_key(struct keyring_offer *o, size_t number);
bool keyring_offer_sign(struct keyring_offer *o, size_t number, const char *algorithm,
                        struct slice data, struct buf *out);

/* Append lines for behind "Permission denied", the last without its end: which keys were offered,
 * which could not be used and why, and what to do. If none could be used, they begin with "no auth
 * options available". denial NULL: no server was asked. too_many: it hung up at MaxAuthTries. */
void keyring_offer_explain(const struct keyring_offer *o, const struct ssh_denial *denial,
                           bool too_many, struct buf *out);

#endif
