/* The comparison of a password with a bcrypt hash, for all passwords and hashes. libcrypt is a stub
 * that returns any text. */
#include "lib/buf.h"

#include "db/authz/password.c"

char *crypt_r(const char *password, const char *setting, struct crypt_data *data)
{
    CHECK(is_string(password) && is_string(setting) && can_write(data, sizeof(*data)));
    return any_bool() ? any_string(CRYPT_OUTPUT_SIZE - 1) : NULL;
}

void prove_matches(void)
{
    PLANTED("db/authz/password.c", "text[PASSWORD_BYTES_MAX + 1]", "text[PASSWORD_BYTES_MAX]");
    bool matches = password_matches(any_slice(), any_slice());
    REACH(matches);
}
