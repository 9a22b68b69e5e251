/* password - bcrypt password hashes in etcd's format: "$2a$10$" followed by 53 characters.
 *
 * Hashing is deliberately slow (50 ms or more), so call these functions in a worker, never on the
 * event loop. The hashes are compatible with etcd's. One difference: a password that contains a
 * zero byte is rejected and never matches, because crypt(3) takes C strings. Sources: crypt(5),
 * golang.org/x/crypto/bcrypt. */
#ifndef MOAT_DB_AUTHZ_PASSWORD_H
#define MOAT_DB_AUTHZ_PASSWORD_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

#define PASSWORD_BYTES_MAX 72 /* bcrypt ignores any further bytes */
#define PASSWORD_SALT_LEN  16
#define PASSWORD_HASH_LEN  60
#define PASSWORD_COST_MIN  4
#define PASSWORD_COST_MAX  31

/* Hash a password. The caller provides random bytes as the salt. Returns RC_LIMIT if the password
 * is longer than PASSWORD_BYTES_MAX, and RC_INVALID if it contains a zero byte. */
MUST_USE enum rc password_hash(struct slice password, unsigned cost,
                               const uint8_t salt[PASSWORD_SALT_LEN],
                               char out[PASSWORD_HASH_LEN + 1]);

/* Return true if the password matches the hash. Bytes beyond PASSWORD_BYTES_MAX are ignored, as in
 * etcd. A hash that is not in bcrypt format never matches. */
bool password_matches(struct slice password, struct slice hash);

#endif
