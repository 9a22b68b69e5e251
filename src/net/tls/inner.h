/* inner - private declarations of net/tls. */
#ifndef MOAT_NET_TLS_INNER_H
#define MOAT_NET_TLS_INNER_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "net/tls/failure.h"
#include "net/tls/tls.h"

#include <openssl/ssl.h>

struct layer;

#define TLS_FILES   4u  /* number of TLS file settings: CA, certificate, key and CRL */
#define HELLO_LISTS 32u /* maximum versions or cipher suites listed in an error */

/* Maximum number of distinct CA chains of client certificates that a server remembers for TLS
 * session resumption. */
#define TLS_ISSUERS_MAX 256u

/* The TLS versions and cipher suites that a ClientHello offers. */
struct hello {
    uint16_t versions[HELLO_LISTS];
    size_t version_n;
    uint16_t ciphers[HELLO_LISTS];
    size_t cipher_n;
};

/* This side's certificates and keys, in the configured order. */
struct pairs {
    struct pair {
        char *file; /* path of the certificate file */
        X509 *cert;
        EVP_PKEY *key;
        STACK_OF(X509) *chain; /* intermediate certificates, or NULL */
    } v[TLS_PAIRS_MAX];
    size_t n;
};

/* The result of verifying the peer's certificate. */
struct verdict {
    STACK_OF(X509) *path; /* from the peer's certificate to the trusted one, or NULL */
    enum tls_cause cause; /* TLS_CAUSE_NONE if accepted */
    int error;            /* OpenSSL's error code */
    int depth;            /* index in path of the faulty certificate */
    int64_t expires_s;    /* earliest expiry in path, as Unix time */
    uint64_t generation;  /* which reload of the TLS files was last used to verify */
};

/* The CA chains of client certificates, which TLS session tickets refer to by index. The leaf
 * certificate of each chain is ignored. */
struct issuers {
    CRYPTO_RWLOCK *lock; /* needed because handshakes also run on worker threads */
    STACK_OF(X509) *paths[TLS_ISSUERS_MAX];
    uint32_t n;
};

/* The published revocation lists that apply to a set of TLS settings (net/tls/published.h). */
struct published_slot {
    CRYPTO_RWLOCK *lock; /* needed because handshakes also run on worker threads */
    struct published *set;
};

/* The certificates, keys, CAs and CRLs from one reading of the files. */
struct credentials {
    SSL_CTX *ctx;
    struct pairs pairs;
    X509_STORE *revoked;                    /* the revocation lists, or NULL */
    const char *lost_crl;                   /* the result of lost_crl_state */
    const struct published_slot *published; /* part of the struct tls */
    struct issuers issuers;
    uint64_t generation; /* incremented by each reload */
    unsigned refs;       /* reference count: one for struct tls, and one for each handshake */
};

/* A handshake in progress. OpenSSL's callbacks find it through the SSL object. They may run on a
 * worker thread, so they use only this struct; the options and the credentials are read-only. */
struct handshake {
    const struct tls_options *opt;
    struct credentials *credentials; /* the certificates and CAs loaded when the handshake began */
    struct hello hello;
    char *host; /* client: the host to verify, or NULL for any host */
    struct verdict verdict;
    int result;          /* SSL_get_error of the last step; SSL_ERROR_NONE when complete */
    unsigned long error; /* OpenSSL's error for that step, saved because it is thread-local */
};

struct tls {
    struct tls_options opt;
    char *words[TLS_FILES + 2];  /* the strings that opt points to, file names first */
    uint64_t stamp;              /* the value of files_stamp when the files were last read */
    unsigned char protocols[64]; /* in ALPN's wire format */
    unsigned protocols_n;
    struct credentials *credentials;
    struct published_slot published;
    bool reading;       /* a worker is reading the files; stamp and credentials must not change */
    BIO_METHOD *method; /* the OpenSSL BIO method that all connections use */
    struct buf plain;   /* plaintext about to be encrypted; may contain passwords */
    void (*drain)(struct layer *above); /* from tls_set_drain, or NULL */
    struct list layers;                 /* connections whose handshake is complete */
    unsigned refs; /* reference count: one for the creator, and one for each connection */
};

void tls_unref(struct tls *t);
void credentials_unref(struct credentials *l);

/* layer.c: create the BIO method that connects OpenSSL to a connection's buffers. */
BIO_METHOD *tls_bio_method(void);

/* ciphers.c: translate Go's cipher suite names into an OpenSSL cipher list. Returns RC_INVALID for
 * an unknown name. */
MUST_USE enum rc ciphers_list(const char *const *names, size_t n, struct buf *out, struct err *err);
/* Prefer TLS_AES_128_GCM_SHA256 among the TLS 1.3 cipher suites, because its handshake is
 * fastest. */
void ciphers_order(SSL_CTX *ctx);

/* ---- verify.c ---- */
void verify_install(SSL_CTX *ctx, const struct tls_options *opt);
/* Return true if a session with this certificate chain may be resumed, and if so set s->verdict. */
bool verify_resumed(struct handshake *s, STACK_OF(X509) *path);
/* Verify a certificate again, for the current time and credentials, and update the verdict. Returns
 * true if the certificate is still accepted. */
bool verify_again(const struct tls *t, const SSL *ssl, struct verdict *v);
/* Return true if a previously accepted certificate now fails only because its CA was removed, and
 * is neither expired nor revoked. */
bool verify_lacks_only_ca(const struct tls *t, const struct verdict *v);
void verdict_fini(struct verdict *v);

/* ---- published.c ---- */
const STACK_OF(X509_CRL) *published_lists(const struct published *p); /* NULL if p is NULL */
bool crl_revokes(X509_CRL *crl, X509 *x);
bool published_revokes(const struct published_slot *slot, X509 *x);

/* lost_crl.c: if the CRL file is lost and has a fallback, load the lists that are left and return
 * true. */
bool lost_crl_load(const struct tls *t, struct credentials *to);

/* sessions.c: set up a server's session tickets. */
void sessions_install(struct credentials *l);
void sessions_fini(struct issuers *known);

/* ---- files.c ---- */
uint64_t files_stamp(const struct tls *t); /* a value that changes when a file changes */
/* Set err to OpenSSL's reason for rejecting a certificate in this file. */
enum rc files_bad(const char *file, struct err *err);
/* Trust every certificate in the file. A server also sends the CA names to its clients. */
MUST_USE enum rc files_load_cas(const char *path, bool server, SSL_CTX *ctx, struct err *err);
MUST_USE enum rc files_load_crls(const char *path, X509_STORE **out, struct err *err);
X509_STORE *files_crl_store(const STACK_OF(X509_CRL) *lists);
void files_write_crls(const STACK_OF(X509_CRL) *lists, struct buf *out); /* appends PEM */

/* pairs.c: load the certificates and keys into `to`, which must have a context and no pairs yet. */
MUST_USE enum rc pairs_load(const struct tls *t, struct credentials *to, struct err *err);
void pairs_fini(struct pairs *p);
/* Prevent a session from being resumed under a different server name (RFC 6066 3). */
void pairs_on_hello(const struct pairs *p, SSL *ssl);

/* names.c: append the user name from a certificate, if it has one. */
void names_user(const X509 *x, enum tls_user user, struct buf *out);

/* failure.c: return OpenSSL's first queued error as a static string. */
const char *tls_reason(void);
void hello_listen(SSL_CTX *ctx);
/* Describe why a handshake failed. The result points into text and shown. */
struct tls_failure failure_of(const struct handshake *s, const SSL *ssl, struct buf *text,
                              struct tls_cert_info *shown);
/* Return a static string that says why an established connection is being closed. */
const char *failure_of_open(enum tls_cause cause, bool server);
void failure_show(const X509 *x, struct tls_cert_info *out);

#endif
