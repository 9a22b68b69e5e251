#include "core/base/must.h"
#include "net/tls/inner.h"

#include <string.h>

/* Go's names that have no other counterpart in OpenSSL: two are older names of a suite, the others
 * are gone from it. */
static const struct {
    const char *go;
    const char *openssl; /* NULL: nobody gets it */
} odd[] = {
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_RSA_WITH_RC4_128_SHA", NULL},
    {"TLS_ECDHE_RSA_WITH_RC4_128_SHA", NULL},
    {"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", NULL},
    {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", NULL},
    {"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", NULL},
};

/* The suites that Go knows: their names are those of the standards, as OpenSSL has them, too. */
static bool is_known(const char *name)
{
    static const char *const kinds[] = {"TLS_AES_", "TLS_CHACHA20_", "TLS_RSA_WITH_AES_",
                                        "TLS_ECDHE_RSA_WITH_", "TLS_ECDHE_ECDSA_WITH_"};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (strncmp(name, kinds[i], strlen(kinds[i])) == 0)
            return strcmp(OPENSSL_cipher_name(name), "(NONE)") != 0;
    return false;
}

/* The first of Go's servers, too. Nothing is wrong with it, and with SHA-256 a handshake takes a
 * tenth less than with SHA-384. */
void ciphers_order(SSL_CTX *ctx)
{
    AUTO(buf_fini) struct buf list = {0};
    STACK_OF(SSL_CIPHER) *all = SSL_CTX_get_ciphers(ctx);
    bool found = false;
    buf_append_str(&list, TLS1_3_RFC_AES_128_GCM_SHA256);
    for (int i = 0; i < sk_SSL_CIPHER_num(all); i++) {
        const SSL_CIPHER *c = sk_SSL_CIPHER_value(all, i);
        bool first = SSL_CIPHER_get_id(c) == TLS1_3_CK_AES_128_GCM_SHA256;
        if (!first && strcmp(SSL_CIPHER_get_version(c), "TLSv1.3") == 0)
            buf_printf(&list, ":%s", SSL_CIPHER_get_name(c));
        found = found || first;
    }
    buf_append_u8(&list, '\0');
    if (found)
        must(SSL_CTX_set_ciphersuites(ctx, (const char *)list.p) == 1);
}

enum rc ciphers_list(const char *const *names, size_t n, struct buf *out, struct err *err)
{
    for (size_t i = 0; i < n; i++) {
        size_t k = 0;
        while (k < ARRAY_LEN(odd) && strcmp(odd[k].go, names[i]) != 0)
            k++;
        if (k == ARRAY_LEN(odd) && !is_known(names[i]))
            return err_set(err, RC_INVALID, "unexpected TLS cipher suite \"%s\"", names[i]);
        const char *own = k < ARRAY_LEN(odd) ? odd[k].openssl : OPENSSL_cipher_name(names[i]);
        if (own && strncmp(own, "TLS_", 4) != 0) /* those of TLS 1.3 are always there */
            buf_printf(out, "%s%s", out->n ? ":" : "", own);
    }
    buf_append_u8(out, '\0');
    return RC_OK;
}
