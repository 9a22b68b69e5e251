/* private - files of private keys: OpenSSH's own format (its PROTOCOL.key), PEM and PKCS#8.
 *
 * They are taken as people save them: with a byte-order mark, Windows' line ends, indented, without
 * an end to the last line. err has the reason alone; the caller names the file. */
#ifndef MOAT_SSH_PROTO_PRIVATE_H
#define MOAT_SSH_PROTO_PRIVATE_H

#include "ssh/proto/key.h"

#define SSH_PRIVATE_ROUNDS_MAX 4096u /* of bcrypt-pbkdf; ssh-keygen takes 16 or 24 */

/* The key is one that ssh_sign can use. passphrase: NULL for none; nobody is asked.
 * RC_PERMISSION: another passphrase is needed. RC_UNSUPPORTED: it is PuTTY's, on a token, DSA …
 * RC_MALFORMED: it is no private key, or damaged. */
MUST_USE enum rc ssh_private_read(struct slice text, const char *passphrase, struct pki_key **out,
                                  struct err *err);

/* Append the blob of its public half, which needs no passphrase in OpenSSH's format. Failures as
 * above. */
MUST_USE enum rc ssh_private_public(struct slice text, struct buf *blob, struct err *err);

/* Append a file in OpenSSH's format, not encrypted. out is to be wiped (secret_buf_fini). */
void ssh_private_write(const struct pki_key *key, const char *comment, struct buf *out);

#endif
