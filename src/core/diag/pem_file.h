/* pem_file - a file of certificates, keys or revocation lists, with all that is wrong with its
 * form.
 *
 * What OpenSSL and Go call "no start line" or "failed to find any PEM data" has a dozen causes;
 * each is distinguished here. core/crypto/pem_text.h splits the text into blocks. */
#ifndef MOAT_CORE_DIAG_PEM_FILE_H
#define MOAT_CORE_DIAG_PEM_FILE_H

#include "core/crypto/pem_text.h"

#define PEM_FILE_BYTES_MAX (64u << 20) /* bytes; enough for a million revoked certificates */

enum file_kind {
    FILE_CERTIFICATE,
    FILE_KEY,
    FILE_CRL,
    FILE_REQUEST,
    FILE_PUBLIC_KEY,
    FILE_PKCS7,
    FILE_PKCS12,
    FILE_SSH_KEY,
    FILE_OTHER,
    FILE_KIND_COUNT,
};

/* What a file is given for: bits, for diag_rule.about. */
enum file_role { ROLE_CERT = 1, ROLE_KEY = 2, ROLE_CACERT = 4, ROLE_CRL = 8, ROLE_PUBLIC_KEY = 16 };

struct pem_file {
    const char *path; /* its owner's */
    enum file_role role;
    int error; /* errno of reading it; 0: it was read */
    unsigned mode;
    unsigned owner;
    size_t size;
    struct pem_text_flaws flaws;
    unsigned count[FILE_KIND_COUNT]; /* blocks of each kind, also those that cannot be decoded */
    STACK_OF(X509) *certs;           /* as they stand there */
    STACK_OF(X509_CRL) *crls;
    EVP_PKEY *key; /* the first one */
};

void pem_file_read(struct pem_file *f, const char *path, enum file_role role);
/* The same from memory. */
void pem_file_parse(struct pem_file *f, struct slice text);
void pem_file_fini(struct pem_file *f);

/* The CAs that the system trusts: those of SSL_CERT_FILE and SSL_CERT_DIR, or OpenSSL's. */
X509_STORE *pem_file_system_cas_new(void);
void pem_file_system_cas_free(X509_STORE *system);

#endif
