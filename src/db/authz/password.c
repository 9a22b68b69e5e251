#include "db/authz/password.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"

#include <crypt.h>
#include <stdlib.h>

/* The prefix that we pass to crypt. "$2b$" is the same algorithm as Go's "$2a$". crypt's own "$2a$"
 * deliberately changes the hashes of some passwords, to protect against a bug of another
 * implementation. */
#define SETTING_PREFIX "$2b$"
#define MINOR_AT       2 /* index of the letter in which "$2a$" and "$2b$" differ */

/* Call crypt_r with a NUL-terminated copy of the password. out is unchanged on failure. */
static bool crypt_into(struct slice password, const char *setting, char out[PASSWORD_HASH_LEN + 1])
{
    struct crypt_data *data = mem_zalloc(sizeof(*data));
    char text[PASSWORD_BYTES_MAX + 1] = {0};
    if (password.n > 0)
        memcpy(text, password.p, password.n);
    const char *hash = crypt_r(text, setting, data);
    bool ok = hash && hash[0] == '$' && strlen(hash) == PASSWORD_HASH_LEN;
    if (ok)
        memcpy(out, hash, PASSWORD_HASH_LEN + 1);
    secret_wipe(text, sizeof(text));
    secret_wipe(data, sizeof(*data));
    free(data);
    return ok;
}

enum rc password_hash(struct slice password, unsigned cost, const uint8_t salt[PASSWORD_SALT_LEN],
                      char out[PASSWORD_HASH_LEN + 1])
{
    char setting[CRYPT_GENSALT_OUTPUT_SIZE];
    char hash[PASSWORD_HASH_LEN + 1];
    must(cost >= PASSWORD_COST_MIN && cost <= PASSWORD_COST_MAX);
    if (password.n > PASSWORD_BYTES_MAX)
        return RC_LIMIT;
    if (slice_has_byte(password, '\0'))
        return RC_INVALID;
    const char *made = crypt_gensalt_rn(SETTING_PREFIX, cost, (const char *)salt, PASSWORD_SALT_LEN,
                                        setting, sizeof(setting));
    /* These calls fail if libcrypt does not support bcrypt. */
    if (!made || !crypt_into(password, setting, hash))
        return RC_UNSUPPORTED;
    hash[MINOR_AT] = 'a';
    memcpy(out, hash, sizeof(hash));
    return RC_OK;
}

bool password_matches(struct slice password, struct slice hash)
{
    char setting[PASSWORD_HASH_LEN + 1];
    char found[PASSWORD_HASH_LEN + 1];
    if (hash.n != PASSWORD_HASH_LEN || !slice_has_prefix(hash, SLICE_LIT("$2")) ||
        slice_has_byte(hash, '\0'))
        return false;
    struct slice seen = {password.p,
                         password.n < PASSWORD_BYTES_MAX ? password.n : PASSWORD_BYTES_MAX};
    if (slice_has_byte(seen, '\0'))
        return false;
    memcpy(setting, hash.p, PASSWORD_HASH_LEN);
    setting[PASSWORD_HASH_LEN] = '\0';
    setting[MINOR_AT] = 'b';
    if (!crypt_into(seen, setting, found))
        return false;
    found[MINOR_AT] = (char)hash.p[MINOR_AT];
    return secret_eq(slice_str(found), hash);
}
