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

#define TRUST_HOST_KEYS_MAX 32u /* that a server may announce; with more, none is learned */
#define TRUST_COMMAND_S     30u /* for each run of KnownHostsCommand */

struct sshconf_host;
struct trust;

struct trust_options {
    struct io_loop *loop;
    const struct sshconf_host *host; /* outlives it */
    const char *peer; /* the server's ADDRESS:PORT; outlives it; NULL: behind a proxy */
    /* For ssh_offer.host_keys: what HostKeyAlgorithms leaves, those of known keys first. */
    void (*ordered)(void *arg, const char *algorithms);
    /* refusal NULL: it is trusted. Else lines, the last without its end: OpenSSH's words, then the
     * cause and what to do. trust_free may not be called from within. */
    void (*verdict)(void *arg, const char *refusal);
    /* A line for the user; show false: only for -v. May be NULL. */
    void (*said)(void *arg, const char *line, bool show);
    void *arg;
};

/* Can this be a pinned key (ssh/client/pin.h)? */
MUST_USE enum rc trust_pin_check(const char *pin, struct err *err);

struct trust *trust_new(const struct trust_options *opt); /* reads files */
/* No verdict follows. Once trust_update was called, not before that session's `closed`. */
void trust_free(struct trust *t);

/* Once, before trust_check. `ordered` comes within the call, or after KnownHostsCommand has run. */
void trust_order(struct trust *t);

/* For `host_key` of ssh/proto/client.h, once. The verdict comes within the call, or later. */
void trust_check(struct trust *t, struct slice blob);

/* UpdateHostKeys: for the `keys` of an SSH_REQUEST_HOST_KEYS, which the caller answers. New keys
 * are proved and then written down, and those that the host has no more are removed. */
void trust_update(struct trust *t, struct ssh_session *s, struct slice keys);

#endif
