/* The lists of versions and cipher suites in a ClientHello, for all inputs.
 *
 * OpenSSL is assumed to return readable bytes, with any contents and length. */
#include "lib/buf.h"

#define LOOP_read_numbers_1 INDUCTION(i <= HELLO_LISTS, HAVOC(i), __CPROVER_havoc_object(out))
#define LOOP_on_hello_1                                                                            \
    INDUCTION(h->version_n <= HELLO_LISTS, HAVOC(v), HAVOC(h->version_n), HAVOC_ARRAY(h->versions))
#define LOOP_append_numbers_1 INDUCTION(true, HAVOC(i), havoc_buf(out))

#include "net/tls/failure.c"

/* pairs_on_hello only passes the server name to OpenSSL's SHA-256. */
IGNORES(pairs_on_hello, SSL_set_num_tickets, SSL_client_hello_get0_legacy_version);

static struct handshake *handshake;

void *SSL_get_ex_data(const SSL *ssl, int index)
{
    return handshake;
}

size_t SSL_client_hello_get0_ciphers(SSL *ssl, const unsigned char **p)
{
    struct slice list = any_slice();
    *p = list.p;
    return list.n;
}

int SSL_client_hello_get0_ext(SSL *ssl, unsigned type, const unsigned char **p, size_t *n)
{
    if (any_bool())
        return 0;
    *n = SSL_client_hello_get0_ciphers(ssl, p);
    return 1;
}

size_t stub_read_numbers(const unsigned char *p, size_t n, uint16_t out[HELLO_LISTS])
{
    CHECK(can_read(p, n));
    CHECK(out == handshake->hello.versions || out == handshake->hello.ciphers);
    return any_up_to(HELLO_LISTS);
}

void prove_numbers(void)
{
    PLANTED("net/tls/failure.c", "i < n / 2 &&", "2 * i < n &&");
    struct slice list = any_slice();
    uint16_t numbers[HELLO_LISTS];
    size_t n = read_numbers(list.p, list.n, numbers);
    CHECK(n <= HELLO_LISTS);
    REACH(n == HELLO_LISTS);
}

void prove_hello(void)
{
    STUBS(read_numbers);
    PLANTED("net/tls/failure.c", "== 1 && n > 0", "== 1");
    struct credentials credentials;
    struct handshake s;
    s.credentials = &credentials;
    handshake = &s;
    on_hello(NULL, NULL, NULL);
    CHECK(s.hello.version_n <= HELLO_LISTS && s.hello.cipher_n <= HELLO_LISTS);
    REACH(s.hello.version_n == 3);
}

void prove_message(void)
{
    PLANTED("net/tls/failure.c", "size_t i = 0; i < n; i++", "size_t i = 0; i <= n; i++");
    uint16_t numbers[HELLO_LISTS];
    struct buf text = any_buf();
    append_numbers(&text, numbers, any_up_to(HELLO_LISTS));
    REACH(text.n > 0);
}
