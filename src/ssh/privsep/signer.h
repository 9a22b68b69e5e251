/* signer - the only process that holds the private host keys.
 *
 * The signer reads the keys, drops its privileges and nearly all system calls, and then signs only
 * key exchange hashes and host key proofs. An attacker who takes over the hub can obtain such
 * signatures while the hub runs, but cannot obtain a key, or a signature that is valid for a login
 * or a certificate. */
#ifndef MOAT_SSH_PRIVSEP_SIGNER_H
#define MOAT_SSH_PRIVSEP_SIGNER_H

#include "ssh/privsep/call.h"
#include "ssh/privsep/privileges.h"

#define SIGNER_KEYS_MAX 32u /* limit on host keys and certificates together */

struct io_loop;
struct signer;

struct signer_options {
    /* HostKey files; if there are none, those of sshd's default files that exist */
    const char *const *keys;
    size_t key_count;
    const char *const *certificates; /* HostCertificate */
    size_t certificate_count;
    const struct privileges *as;
};

/* Fork the signer and wait until it has read the keys. Call this before creating a loop. An
 * unusable file is skipped, and sshd's message for it is appended to `warnings`. Returns
 * RC_NOT_FOUND if no key is usable. */
MUST_USE enum rc signer_open(const struct signer_options *opt, struct buf *warnings,
                             struct signer **out, struct err *err);
/* Attach the signer to the loop, after which it accepts calls. `lost` is called if the signer
 * process exits; the hub must then exit too. */
void signer_attach(struct signer *s, struct io_loop *loop, void (*lost)(void *arg), void *arg);
/* Stop the signer. Call this before freeing the loop; pending calls get no reply. */
void signer_close(struct signer *s);

/* Return the host key blob at this index, for ssh_server_ops.key. The plain keys come first, then
 * the certificates. */
struct slice signer_key(const struct signer *s, size_t number);

/* Receives the signer process's reply. `signature` is empty if the signer refused. */
typedef void signer_done(void *arg, struct slice signature);
/* Ask the signer to sign a key exchange hash, for ssh_server_ops.sign. */
struct monitor_call *signer_sign(struct signer *s, size_t number, const char *algorithm,
                                 struct slice hash, signer_done *done, void *arg);
/* Ask the signer for the complete reply to hostkeys-prove-00@openssh.com (OpenSSH's PROTOCOL 2.5),
 * whose request data is `blobs`. `algorithm` is the session's host key algorithm; if it is an RSA
 * algorithm, RSA keys sign with it. */
struct monitor_call *signer_prove(struct signer *s, struct slice session_id, const char *algorithm,
                                  struct slice blobs, signer_done *done, void *arg);

#endif
