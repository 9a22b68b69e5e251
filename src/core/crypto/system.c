#include "core/crypto/system.h"

#include "core/base/cc.h"
#include "core/base/must.h"

#include <openssl/err.h>
#include <openssl/x509.h>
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
    const char *file = system_ca_file();
    X509_LOOKUP *directory = X509_STORE_add_lookup(store, X509_LOOKUP_hash_dir());
    must(directory);
    /* If these fail, no CA is trusted, and the verification reports that. */
    (void)X509_LOOKUP_add_dir(directory, NULL, X509_FILETYPE_DEFAULT);
    if (file)
        (void)X509_STORE_load_file(store, file);
    ERR_clear_error();
}
