#include "core/crypto/key_memory.h"

#include <openssl/crypto.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define CONNECTIONS  50000u /* a server's default limit */
#define X25519_BYTES 32u

/* OpenSSL fails a handshake if the guarded memory is full. */
static void the_guarded_memory_holds_the_keys_of_all_connections(void **state)
{
    static void *pieces[2 * CONNECTIONS];
    (void)state;
    key_memory_guard();
    for (size_t i = 0; i < 2 * CONNECTIONS; i++) {
        pieces[i] = OPENSSL_secure_malloc(X25519_BYTES);
        assert_true(pieces[i] && CRYPTO_secure_allocated(pieces[i]));
    }
    for (size_t i = 0; i < 2 * CONNECTIONS; i++)
        OPENSSL_secure_free(pieces[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_guarded_memory_holds_the_keys_of_all_connections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
