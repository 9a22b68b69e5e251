/* signer - the process that alone has the host's private keys.
 *
 * It reads them, gives up its privileges and all but a few system calls, and then signs two things:
 * the hash of an exchange, and the proof that the host has a key. Whoever takes over the hub can
 * have these signed while it runs, but gets no key, and no signature that logs in or certifies. */
#ifndef MOAT_SSH_PRIVSEP_SIGNER_H
#define MOAT_SSH_PRIVSEP_SIGNER_H

#include "ssh/privsep/call.h"
#include "ssh/privsep/privileges.h"

#define SIGNER_KEYS_MAX 32u /* keys and certificates together */

struct io_loop;
struct signer;

struct signer_options {
    const char *const *keys; /* HostKey; none: those of sshd's own that exist */
    size_t key_count;
    const char *const *certificates; /* HostCertificate */
    size_t certificate_count;
    const struct privileges *as;
};

/* Fork it, before there is a loop, and wait until it has read the keys. A file that will not do is
 * passed over, with lines appended to `warnings` in sshd's words. RC_NOT_FOUND: no key is left. */
MUST_USE enum rc signer_open(const struct signer_options *opt, struct buf *warnings,
                             struct signer **out, struct err *err);
/* From now on it can be called. lost: the process has ended, and the hub must. */
void signer_attach(struct signer *s, struct io_loop *loop, void (*lost)(void *arg), void *arg);
void signer_close(struct signer *s); /* before the loop is freed; open calls get no answer */

/* As ssh_server_ops.key: first the plain keys, then the certificates. */
struct slice signer_key(const struct signer *s, size_t number);

typedef void signer_done(void *arg, struct slice signature); /* empty: it refuses */
/* As ssh_server_ops.sign. */
struct monitor_call *signer_sign(struct signer *s, size_t number, const char *algorithm,
                                 struct slice hash, signer_done *done, void *arg);
/* The whole answer to hostkeys-prove-00@openssh.com (OpenSSH's PROTOCOL 2.5), whose data are
 * `blobs`. algorithm: that of the session's exchange, which RSA keys follow if it is RSA's. */
struct monitor_call *signer_prove(struct signer *s, struct slice session_id, const char *algorithm,
                                  struct slice blobs, signer_done *done, void *arg);

#endif
