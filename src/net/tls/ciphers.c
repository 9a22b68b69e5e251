#include "core/base/must.h"
#include "net/tls/inner.h"

#include <string.h>

/* Go cipher suite names that OpenSSL does not know: two old aliases, and suites that OpenSSL has
 * dropped. */
static const struct {
    const char *go;
    const char *openssl; /* NULL if the name is accepted but the suite is never enabled */
} odd[] = {
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_RSA_WITH_RC4_128_SHA", NULL},
    {"TLS_ECDHE_RSA_WITH_RC4_128_SHA", NULL},
    {"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", NULL},
    {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", NULL},
    {"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", NULL},
};

/* Return true if the cipher suite belongs to a family that Go supports, and OpenSSL knows the
 * suite. Go and OpenSSL both accept the standard suite names. */
static bool is_known(const char *name)
{
    static const char *const kinds[] = {"TLS_AES_", "TLS_CHACHA20_", "TLS_RSA_WITH_AES_",
                                        "TLS_ECDHE_RSA_WITH_", "TLS_ECDHE_ECDSA_WITH_"};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (strncmp(name, kinds[i], strlen(kinds[i])) == 0)
            return strcmp(OPENSSL_cipher_name(name), "(NONE)") != 0;
    return false;
}

/* Make TLS_AES_128_GCM_SHA256 the preferred TLS 1.3 suite, as Go's servers do. It is secure, and a
 * handshake with SHA-256 is about 10% faster than with SHA-384. */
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
        if (own && strncmp(own, "TLS_", 4) != 0) /* TLS 1.3 suites are always enabled */
            buf_printf(out, "%s%s", out->n ? ":" : "", own);
    }
    buf_append_u8(out, '\0');
    return RC_OK;
}
