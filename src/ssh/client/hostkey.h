/* hostkey - verifies the server's host key for one session.
 *
 * A revoked key is always rejected. Otherwise, if a key is pinned, only that key is accepted.
 * Without a pin, known_hosts and DNSSEC-validated SSHFP records are consulted. For an unknown host,
 * StrictHostKeyChecking decides; it may prompt the user, which blocks. */
#ifndef MOAT_SSH_CLIENT_HOSTKEY_H
#define MOAT_SSH_CLIENT_HOSTKEY_H

#include "core/base/buf.h"
#include "net/io/loop.h"
#include "ssh/proto/session.h"

/* if a server announces more host keys than this, none is added to known_hosts */
#define HOSTKEY_ANNOUNCED_MAX 32u
#define HOSTKEY_COMMAND_S     30u /* timeout for each run of KnownHostsCommand */

struct sshconf_host;
struct hostkey_verifier;

struct hostkey_options {
    struct io_loop *loop;
    const struct sshconf_host *host; /* must outlive the verifier */
    /* the server's ADDRESS:PORT, or NULL behind a proxy; must outlive the verifier */
    const char *peer;
    /* Receives the list for ssh_offer.host_keys: the algorithms that HostKeyAlgorithms allows, with
     * those of known keys first. */
    void (*ordered)(void *arg, const char *algorithms);
    /* Receives the result. `refusal` is NULL if the key is trusted. Otherwise it has several lines
     * without a final newline: OpenSSH's message, then the cause and the fix. Do not call
     * hostkey_free from this callback. */
    void (*verdict)(void *arg, const char *refusal);
    /* Receives a line for the user. If `show` is false, print it only with -v. May be NULL. */
    void (*notice)(void *arg, const char *line, bool show);
    void *arg;
};

/* Check the syntax of a pinned host key (ssh/client/pin.h). */
MUST_USE enum rc hostkey_pin_check(const char *pin, struct err *err);

/* Create a verifier. This reads the known_hosts files. */
struct hostkey_verifier *hostkey_new(const struct hostkey_options *opt);
/* Free the verifier; the `verdict` callback is not called afterwards. If hostkey_update was called,
 * first wait for that session's `closed` callback. */
void hostkey_free(struct hostkey_verifier *t);

/* Compute the order of host key algorithms. Call this once, before hostkey_check. The `ordered`
 * callback runs within the call, or after KnownHostsCommand has finished. */
void hostkey_order(struct hostkey_verifier *t);

/* Verify the key that the session's `host_key` callback (ssh/proto/client.h) received. Call this
 * once. The `verdict` callback runs within the call or later. is_hub affects only advice. */
void hostkey_check(struct hostkey_verifier *t, struct slice blob, bool is_hub);

/* Implement UpdateHostKeys for the `keys` of an SSH_REQUEST_HOST_KEYS request. New keys are added
 * to known_hosts once the server has proved that it holds them, and keys that it does not list are
 * removed. The caller replies to the request. */
void hostkey_update(struct hostkey_verifier *t, struct ssh_session *s, struct slice keys);

#endif
