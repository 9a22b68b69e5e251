/* The files that settings name: one, or several by commas. */
#include "base/mem.h"
#include "tls/inner.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdio.h>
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
        n = strlen(*list); /* a file whose name has a comma */
    char *name = mem_printf("%.*s", (int)n, *list);
    *list += n + ((*list)[n] == ',');
    return name;
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
    return (hash ^ value) * 0x100000001b3u + (value >> 32); /* as FNV does it */
}

uint64_t files_stamp(const struct tls *t)
{
    uint64_t hash = 0xcbf29ce484222325u;
    for (size_t i = 0; i < TLS_FILES; i++) {
        const char *left = t->words[i];
        for (char *name; (name = tls_next_file(&left)); free(name)) {
            struct stat st = {0};
            (void)!stat(name, &st); /* one that is missing will be told */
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

/* Go's words for what cannot be opened, ours for what is not PEM of the right kind. */
enum rc files_bad(const char *file, const char *what, struct err *err)
{
    char why[128];
    FILE *f = fopen(file, "re");
    if (!f)
        return err_set(err, RC_NOT_FOUND, "open %s: %s", file,
                       errno == ENOENT ? "no such file or directory"
                                       : strerror_r(errno, why, sizeof(why)));
    unsigned char head[2];
    /* X.690: a SEQUENCE of more than 127 bytes. */
    bool der = fread(head, sizeof(head), 1, f) == 1 && head[0] == 0x30 && head[1] >= 0x80;
    fclose(f);
    if (der)
        return err_set(err, RC_INVALID,
                       "%s holds no %s: it is not in PEM; openssl converts it (-inform DER)", file,
                       what);
    if (failed_with(ERR_LIB_CRYPTO, ERR_R_INTERRUPTED_OR_CANCELLED) ||
        failed_with(ERR_LIB_PEM, PEM_R_BAD_PASSWORD_READ))
        return err_set(err, RC_INVALID,
                       "%s has a passphrase, for which nobody is asked: `openssl pkey -in %s -out "
                       "NEW` writes the key without it",
                       file, file);
    if (failed_with(ERR_LIB_SSL, SSL_R_EE_KEY_TOO_SMALL) ||
        failed_with(ERR_LIB_SSL, SSL_R_CA_KEY_TOO_SMALL) ||
        failed_with(ERR_LIB_SSL, SSL_R_CA_MD_TOO_WEAK))
        return err_set(err, RC_INVALID,
                       "%s has a certificate that is too weak (%s): issue one with ECDSA, or RSA "
                       "of 2048 bits, and SHA-256",
                       file, tls_reason());
    if (failed_with(ERR_LIB_X509, X509_R_KEY_VALUES_MISMATCH) ||
        failed_with(ERR_LIB_X509, X509_R_KEY_TYPE_MISMATCH))
        return err_set(err, RC_INVALID,
                       "%s holds no %s: %s (tls: private key does not match public key)", file,
                       what, tls_reason());
    return err_set(err, RC_INVALID, "%s holds no %s: %s", file, what, tls_reason());
}
