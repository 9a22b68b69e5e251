/* Handles the files named in TLS settings: splits file lists, detects changes, loads CAs and
 * CRLs. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/diag/pem_load.h"
#include "net/tls/inner.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

char *tls_next_file(const char **list)
{
    struct stat st;
    size_t n = strcspn(*list, ",");
    if (n == 0 && **list == '\0')
        return NULL;
    if ((*list)[n] == ',' && stat(*list, &st) == 0)
        n = strlen(*list); /* the whole text is one file name that contains a comma */
    char *name = mem_printf("%.*s", (int)n, *list);
    *list += n + ((*list)[n] == ',');
    return name;
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
    return (hash ^ value) * 0x100000001b3u + (value >> 32); /* the FNV-1a prime */
}

uint64_t files_stamp(const struct tls *t)
{
    uint64_t hash = 0xcbf29ce484222325u;
    for (size_t i = 0; i < TLS_FILES; i++) {
        const char *left = t->words[i];
        for (char *name; (name = tls_next_file(&left)); free(name)) {
            struct stat st = {0};
            (void)!stat(name, &st); /* a missing file is reported when it is loaded */
            hash = mix(mix(hash, st.st_dev), st.st_ino);
            hash = mix(mix(hash, (uint64_t)st.st_size), (uint64_t)st.st_ctim.tv_sec);
            hash = mix(hash, (uint64_t)st.st_ctim.tv_nsec);
        }
    }
    return hash;
}

static bool failed_with(int library, int reason)
{
    unsigned long first = ERR_peek_error();
    return ERR_GET_LIB(first) == library && ERR_GET_REASON(first) == reason;
}

enum rc files_bad(const char *file, struct err *err)
{
    if (failed_with(ERR_LIB_SSL, SSL_R_EE_KEY_TOO_SMALL) ||
        failed_with(ERR_LIB_SSL, SSL_R_CA_KEY_TOO_SMALL) ||
        failed_with(ERR_LIB_SSL, SSL_R_CA_MD_TOO_WEAK))
        return err_set(err, RC_INVALID,
                       "the certificate in %s is too weak (%s): issue one with an ECDSA or "
                       "2048-bit RSA key and a SHA-256 signature",
                       file, tls_reason());
    return err_set(err, RC_INVALID,
                   "cannot use %s: OpenSSL does not accept the certificate for TLS (%s): issue one "
                   "with an ECDSA or 2048-bit RSA key and a SHA-256 signature",
                   file, tls_reason());
}

/* Add the CA's name to the CertificateRequest message. A client with several certificates uses
 * these names to choose one. */
static void announce_ca(SSL_CTX *ctx, X509 *ca)
{
    const STACK_OF(X509_NAME) *names = SSL_CTX_get_client_CA_list(ctx);
    for (int i = 0; i < sk_X509_NAME_num(names); i++)
        if (X509_NAME_cmp(sk_X509_NAME_value(names, i), X509_get_subject_name(ca)) == 0)
            return;
    int added = SSL_CTX_add_client_CA(ctx, ca);
    must(added == 1); /* fails only if out of memory */
}

enum rc files_load_cas(const char *path, bool server, SSL_CTX *ctx, struct err *err)
{
    AUTO(pem_file_fini) struct pem_file f = {0};
    pem_file_read(&f, path, ROLE_CACERT);
    enum rc rc = pem_load_check_file(&f, err);
    for (int i = 0; rc == RC_OK && i < sk_X509_num(f.certs); i++) {
        X509 *ca = sk_X509_value(f.certs, i);
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), ca) != 1)
            rc = files_bad(path, err);
        else if (server)
            announce_ca(ctx, ca);
    }
    return rc;
}

X509_STORE *files_crl_store(const STACK_OF(X509_CRL) *lists)
{
    X509_STORE *store = X509_STORE_new();
    must(store); /* fails only if out of memory */
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        int added = X509_STORE_add_crl(store, sk_X509_CRL_value(lists, i));
        must(added == 1);
    }
    return store;
}

enum rc files_load_crls(const char *path, X509_STORE **out, struct err *err)
{
    AUTO(pem_file_fini) struct pem_file f = {0};
    pem_file_read(&f, path, ROLE_CRL);
    enum rc rc = pem_load_check_file(&f, err);
    if (rc == RC_OK)
        *out = files_crl_store(f.crls);
    return rc;
}

void files_write_crls(const STACK_OF(X509_CRL) *lists, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *text;
    must(bio);
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        int written = PEM_write_bio_X509_CRL(bio, sk_X509_CRL_value(lists, i));
        must(written == 1);
    }
    long n = BIO_get_mem_data(bio, &text);
    buf_append(out, text, (size_t)n);
    BIO_free(bio);
}
