/* private - reads private key files in OpenSSH's format (its PROTOCOL.key), PEM and PKCS#8.
 *
 * A byte-order mark, CRLF line endings, indentation and a missing final newline are tolerated.
 * Error messages do not name the file; the caller adds that. */
#ifndef MOAT_SSH_PROTO_PRIVATE_H
#define MOAT_SSH_PROTO_PRIVATE_H

#include "ssh/proto/key.h"

/* limit on bcrypt-pbkdf rounds; ssh-keygen uses 16 or 24 */
#define SSH_PRIVATE_ROUNDS_MAX 4096u

/* Parse a private key for use with ssh_sign. `passphrase` may be NULL; this function never prompts.
 * Returns RC_PERMISSION if the passphrase is missing or wrong, RC_UNSUPPORTED for keys such as
 * PuTTY, FIDO token or DSA keys, and RC_MALFORMED if the text is damaged or not a private key. */
MUST_USE enum rc ssh_private_read(struct slice text, const char *passphrase, struct pki_key **out,
                                  struct err *err);

/* Append the public key blob of a private key file. OpenSSH's format needs no passphrase for this.
 * Returns the same errors as ssh_private_read. */
MUST_USE enum rc ssh_private_public(struct slice text, struct buf *blob, struct err *err);

/* Append an unencrypted private key file in OpenSSH's format. Wipe `out` after use
 * (secret_buf_fini). */
void ssh_private_write(const struct pki_key *key, const char *comment, struct buf *out);

#endif
