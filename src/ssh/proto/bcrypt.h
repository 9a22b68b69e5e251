/* bcrypt - OpenBSD's bcrypt_pbkdf(3), which OpenSSH uses to derive a key from a passphrase. */
#ifndef MOAT_SSH_PROTO_BCRYPT_H
#define MOAT_SSH_PROTO_BCRYPT_H

#include "core/base/slice.h"

/* Derive n bytes of key into `out`. `rounds` must be at least 1. Each round takes a few
 * milliseconds per 32 bytes of output. */
void ssh_bcrypt_pbkdf(struct slice passphrase, struct slice salt, uint32_t rounds, uint8_t *out,
                      size_t n);

#endif
