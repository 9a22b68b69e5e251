#include "core/x509/chain.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/crypto/pem_text.h"
#include "core/x509/inner.h"

#include <openssl/err.h>
#include <stdlib.h>

enum rc pki_chain_read(struct slice pem, struct pki_chain *out, struct err *err)
{
    struct pki_chain found = {0};
    AUTO(pem_text_fini) struct pem_text t = {.rest = pem};
    for (struct pem_text_block b; pem_text_find(&t, "CERTIFICATE", &b);) {
        X509 *x = pem_text_certificate(&b);
        if (!x) {
            pem_text_note(&t.flaws, FLAW_DAMAGED, b.line);
            break;
        }
        found.v = mem_realloc(found.v, (found.n + 1) * sizeof(struct pki_cert *));
        found.v[found.n++] = (struct pki_cert *)(void *)x;
    }
    unsigned line = pem_text_unreadable_line(&t.flaws);
    if (found.n > 0 && line == 0) {
        *out = found;
        return RC_OK;
    }
    pki_chain_fini(&found);
    return t.any_block && line ? pki_damaged("CERTIFICATE", line, err)
                               : pki_unreadable(pem, "CERTIFICATE", err);
}

void pki_chain_fini(struct pki_chain *chain)
{
    for (size_t i = 0; i < chain->n; i++)
        pki_cert_free(chain->v[i]);
    free(chain->v);
    *chain = (struct pki_chain){0};
}

static bool is_root(const struct pki_cert *cert)
{
    bool root = X509_self_signed(pki_x509(cert), 0) == 1;
    ERR_clear_error();
    return root;
}

void pki_chain_write_intermediates(const struct pki_chain *chain, struct buf *out)
{
    for (size_t i = 0; i < chain->n; i++)
        if (!is_root(chain->v[i]))
            pki_cert_write(chain->v[i], out);
}

static int verify(X509_STORE *trusted, STACK_OF(X509) *between, X509 *x, int purpose, int64_t at_s)
{
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    int ok = ctx ? X509_STORE_CTX_init(ctx, trusted, x, between) : 0;
    must(ok == 1);
    X509_VERIFY_PARAM_set_time(X509_STORE_CTX_get0_param(ctx), at_s);
    if (purpose)
        X509_STORE_CTX_set_purpose(ctx, purpose);
    int result = X509_verify_cert(ctx) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(ctx);
    X509_STORE_CTX_free(ctx);
    ERR_clear_error();
    return result;
}

enum rc pki_chain_verify(const struct pki_chain *chain, const struct pki_cert *cert,
                         uint32_t usages, int64_t at_s, struct err *err)
{
    X509_STORE *trusted = X509_STORE_new();
    STACK_OF(X509) *between = sk_X509_new_null();
    must(trusted && between);
    for (size_t i = 0; i < chain->n; i++) {
        X509 *x = pki_x509(chain->v[i]);
        if (is_root(chain->v[i]))
            X509_STORE_add_cert(trusted, x);
        else
            sk_X509_push(between, x);
    }
    int result = verify(trusted, between, pki_x509(cert), 0, at_s);
    if (result == X509_V_OK && usages & TO(PKI_SERVER_AUTH))
        result = verify(trusted, between, pki_x509(cert), X509_PURPOSE_SSL_SERVER, at_s);
    if (result == X509_V_OK && usages & TO(PKI_CLIENT_AUTH))
        result = verify(trusted, between, pki_x509(cert), X509_PURPOSE_SSL_CLIENT, at_s);
    X509_STORE_free(trusted);
    sk_X509_free(between);
    if (result == X509_V_OK)
        return RC_OK;
    bool named =
        result == X509_V_ERR_PERMITTED_VIOLATION || result == X509_V_ERR_EXCLUDED_VIOLATION;
    return err_set(err, named ? RC_PERMISSION : RC_INVALID, "%s",
                   X509_verify_cert_error_string(result));
}
