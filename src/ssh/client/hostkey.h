/* hostkey - is the key that a server shows that of the host that was meant? For one session.
 *
 * A revoked key never is. Else a pinned key decides alone; else known_hosts, and SSHFP records
 * that DNSSEC vouches for; and for an unknown host StrictHostKeyChecking, which may ask the user,
 * and blocks meanwhile. */
#ifndef MOAT_SSH_CLIENT_HOSTKEY_H
#define MOAT_SSH_CLIENT_HOSTKEY_H

#include "core/base/buf.h"
#include "net/io/loop.h"
#include "ssh/proto/session.h"

#define HOSTKEY_ANNOUNCED_MAX 32u /* that a server may announce; with more, none is learned */
#define HOSTKEY_COMMAND_S     30u /* for each run of KnownHostsCommand */

struct sshconf_host;
struct hostkey_verifier;

struct hostkey_options {
    struct io_loop *loop;
    const struct sshconf_host *host; /* outlives it */
    const char *peer; /* the server's ADDRESS:PORT; outlives it; NULL: behind a proxy */
    /* For ssh_offer.host_keys: what HostKeyAlgorithms leaves, those of known keys first. */
    void (*ordered)(void *arg, const char *algorithms);
    /* refusal NULL: it is trusted. Else lines, the last without its end: OpenSSH's words, then the
     * cause and what to do. trust_free may not be called from within. */
    void (*verdict)(void *arg, const char *refusal);
    /* A line for the user; show false: only for -v. May be NULL. */
    void (*notice)(void *arg, const char *line, bool show);
    void *arg;
};

/* Can this be a pinned key (ssh/client/pin.h)? */
MUST_USE enum rc hostkey_pin_check(const char *pin, struct err *err);

struct hostkey_verifier *hostkey_new(const struct hostkey_options *opt); /* reads files */
/* No verdict follows. Once hostkey_update was called, not before that session's `closed`. */
void hostkey_free(struct hostkey_verifier *t);

/* Once, before trust_check. `ordered` comes within the call, or after KnownHostsCommand has run. */
void hostkey_order(struct hostkey_verifier *t);

/* For `host_key` of ssh/proto/client.h, once. The verdict comes within the call, or later. */
void hostkey_check(struct hostkey_verifier *t, struct slice blob);

/* UpdateHostKeys: for the `keys` of an SSH_REQUEST_HOST_KEYS, which the caller answers. New keys
 * are proved and then written down, and those that the host has no more are removed. */
void hostkey_update(struct hostkey_verifier *t, struct ssh_session *s, struct slice keys);

#endif
