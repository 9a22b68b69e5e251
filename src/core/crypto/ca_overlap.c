#include "core/crypto/ca_overlap.h"

#include "core/base/mem.h"
#include "core/crypto/pem_text.h"

#include <openssl/err.h>

static bool is_or_has_signed(X509 *ca, X509 *x)
{
    return X509_cmp(ca, x) == 0 ||
           (X509_NAME_cmp(X509_get_subject_name(ca), X509_get_issuer_name(x)) == 0 &&
            X509_verify(x, X509_get0_pubkey(ca)) == 1);
}

/* Decode all certificates in a PEM text up front, so that each is decoded only once. A system's CA
 * bundle has over a hundred certificates. */
static STACK_OF(X509) *read_all(struct slice text)
{
    AUTO(pem_text_fini) struct pem_text reader = {.rest = text};
    struct pem_text_block block;
    STACK_OF(X509) *all = sk_X509_new_null();
    while (pem_text_find(&reader, "CERTIFICATE", &block)) {
        X509 *x = pem_text_certificate(&block);
        if (x && sk_X509_push(all, x) <= 0)
            X509_free(x);
    }
    return all;
}

bool ca_overlap(struct slice trusted, struct slice others)
{
    STACK_OF(X509) *above = read_all(trusted);
    STACK_OF(X509) *below = read_all(others);
    bool found = false;
    for (int i = 0; !found && i < sk_X509_num(above); i++)
        for (int k = 0; !found && k < sk_X509_num(below); k++)
            found = is_or_has_signed(sk_X509_value(above, i), sk_X509_value(below, k));
    sk_X509_pop_free(above, X509_free);
    sk_X509_pop_free(below, X509_free);
    ERR_clear_error(); /* discard OpenSSL's errors for signatures that did not match */
    return found;
}
