#include "core/crypto/system.h"

#include "core/base/cc.h"
#include "core/base/must.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <string.h>
#include <unistd.h>

void system_ignore_openssl_config(void)
{
    must(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL) == 1);
}

const char *system_ca_file(void)
{
    const char *const usual[] = {
        X509_get_default_cert_file(),
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* Alpine */
    };
    const char *chosen = secure_getenv("SSL_CERT_FILE");
    if (chosen && *chosen)
        return chosen;
    for (size_t i = 0; i < ARRAY_LEN(usual); i++)
        if (access(usual[i], R_OK) == 0)
            return usual[i];
    return NULL;
}

void system_load_cas(X509_STORE *store)
{
    const char *file = secure_getenv("SSL_CERT_FILE") ? NULL : system_ca_file();
    /* Ignore errors here: no CA is then trusted, and certificate verification reports the
     * failure. */
    (void)X509_STORE_set_default_paths(store);
    if (file && strcmp(file, X509_get_default_cert_file()) != 0)
        (void)X509_STORE_load_file(store, file);
    ERR_clear_error();
}
