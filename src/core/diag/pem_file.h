/* pem_file - reads a file of certificates, keys or revocation lists, and records all its formatting
 * problems.
 *
 * The errors "no start line" (OpenSSL) and "failed to find any PEM data" (Go) have a dozen causes,
 * which this module distinguishes. core/crypto/pem_text.h splits the text into blocks. */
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

/* The role of a PEM file: the purpose for which the user supplied it. The values are also the bits
 * of diag_rule.about. */
enum file_role { ROLE_CERT = 1, ROLE_KEY = 2, ROLE_CACERT = 4, ROLE_CRL = 8, ROLE_PUBLIC_KEY = 16 };

struct pem_file {
    const char *path; /* not copied */
    enum file_role role;
    int error; /* errno from reading the file, or 0 */
    unsigned mode;
    unsigned owner;
    size_t size;
    struct pem_text_flaws flaws;
    unsigned count[FILE_KIND_COUNT]; /* blocks of each kind, including undecodable ones */
    STACK_OF(X509) *certs;           /* in file order */
    STACK_OF(X509_CRL) *crls;
    EVP_PKEY *key; /* the first key in the file */
};

void pem_file_read(struct pem_file *f, const char *path, enum file_role role);
/* Like pem_file_read, but parses text that is already in memory. */
void pem_file_parse(struct pem_file *f, struct slice text);
void pem_file_fini(struct pem_file *f);

/* Load the system's trusted CAs (core/crypto/system.h). */
X509_STORE *pem_file_system_cas_new(void);
void pem_file_system_cas_free(X509_STORE *system);

#endif
