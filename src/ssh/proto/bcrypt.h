/* bcrypt - OpenBSD's bcrypt_pbkdf(3), by which OpenSSH makes a key of a passphrase. */
#ifndef MOAT_SSH_PROTO_BCRYPT_H
#define MOAT_SSH_PROTO_BCRYPT_H

#include "core/base/slice.h"

/* Fill out. A round takes some milliseconds for each 32 bytes; there is at least one. */
void ssh_bcrypt_pbkdf(struct slice passphrase, struct slice salt, uint32_t rounds, uint8_t *out,
                      size_t n);

#endif
