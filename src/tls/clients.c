/* Revocation lists, and the names of the CAs that a server asks its clients for. */
#include "base/mem.h"
#include "base/must.h"
#include "tls/inner.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>

/* Lists in PEM, one behind the other, or one in DER; how many. 0: none, or a broken one. */
static int read_lists(BIO *file, X509_STORE *to)
{
    int n = 0;
    X509_CRL *crl;
    while ((crl = PEM_read_bio_X509_CRL(file, NULL, NULL, NULL))) {
        n += X509_STORE_add_crl(to, crl);
        X509_CRL_free(crl);
    }
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return 0;
    if (n > 0 || BIO_reset(file) != 0 || !(crl = d2i_X509_CRL_bio(file, NULL)))
        return n;
    n = X509_STORE_add_crl(to, crl);
    X509_CRL_free(crl);
    return n;
}

static enum rc load_revoked(const char *path, X509_STORE **out, struct err *err)
{
    BIO *file = BIO_new_file(path, "r");
    if (!file)
        return err_set(err, RC_NOT_FOUND, "open %s: %s", path, tls_reason());
    *out = X509_STORE_new();
    must(*out); /* only memory can be missing */
    int n = read_lists(file, *out);
    BIO_free(file);
    if (n > 0) {
        ERR_clear_error(); /* the end of the file is one, too */
        return RC_OK;
    }
    X509_STORE_free(*out);
    *out = NULL;
    return err_set(err, RC_INVALID, "%s holds no certificate revocation list, or a broken one: %s",
                   path, tls_reason());
}

enum rc clients_load(const struct tls *t, struct loaded *to, struct err *err)
{
    const struct tls_clients *c = &t->opt.clients;
    enum rc rc = *c->crl ? load_revoked(c->crl, &to->revoked, err) : RC_OK;
    if (rc != RC_OK || !t->opt.server)
        return rc;
    if (*t->opt.cacert) /* who has several certificates chooses by these names */
        SSL_CTX_set_client_CA_list(to->ctx, SSL_load_client_CA_file(t->opt.cacert));
    return RC_OK;
}
