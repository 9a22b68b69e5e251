/* inner - what the files of src/net/tls share. */
#ifndef MOAT_NET_TLS_INNER_H
#define MOAT_NET_TLS_INNER_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "net/tls/failure.h"
#include "net/tls/tls.h"

#include <openssl/ssl.h>

#define TLS_FILES   4u  /* cacert, cert, key, crl */
#define HELLO_LISTS 32u /* versions, or ciphers, that a failure names at most */

/* Distinct lists of CAs above clients' certificates for which sessions can be resumed. */
#define TLS_ISSUERS_MAX 256u

/* A client's offer. */
struct hello {
    uint16_t versions[HELLO_LISTS];
    size_t version_n;
    uint16_t ciphers[HELLO_LISTS];
    size_t cipher_n;
};

/* Our own certificates, as listed. */
struct pairs {
    struct pair {
        char *file; /* the certificate's */
        X509 *cert;
        EVP_PKEY *key;
        STACK_OF(X509) *chain; /* NULL: none */
    } v[TLS_PAIRS_MAX];
    size_t n;
};

/* The result of verifying the other end's certificate. */
struct verdict {
    STACK_OF(X509) *path; /* from that certificate up to the trusted one; NULL: it has shown none */
    enum tls_cause cause; /* TLS_CAUSE_NONE: accepted */
    int error;            /* OpenSSL's number for it */
    int depth;            /* of the certificate at fault in path */
    int64_t expires_s;    /* when the first certificate of path expires, since 1970 */
    uint64_t generation;  /* of the files that it was last checked against */
};

/* The paths that session tickets refer to. Their first certificates do not count. */
struct issuers {
    CRYPTO_RWLOCK *lock; /* handshakes run on workers, too */
    STACK_OF(X509) *paths[TLS_ISSUERS_MAX];
    uint32_t n;
};

/* What the files said when they were read. */
struct credentials {
    SSL_CTX *ctx;
    struct pairs pairs;
    X509_STORE *revoked; /* the revocation lists; NULL: none */
    struct issuers issuers;
    uint64_t generation; /* counts the reloads */
    unsigned refs;       /* the settings', and one for each handshake */
};

/* A handshake that is under way. OpenSSL's callbacks find it by its SSL. They may run on a worker,
 * and use nothing else: the options do not change, and others read what was loaded, too. */
struct handshake {
    const struct tls_options *opt;
    struct credentials *credentials; /* when it began */
    struct hello hello;
    char *host; /* a client's: the certificate must be for it; NULL: any */
    struct verdict verdict;
    int result;          /* of its last step: SSL_ERROR_NONE if that was the last of all … */
    unsigned long error; /* … and OpenSSL's, which it keeps by thread */
};

struct tls {
    struct tls_options opt;
    char *words[TLS_FILES + 2];  /* the strings that opt points to: the files' first */
    uint64_t stamp;              /* of the files as last read */
    unsigned char protocols[64]; /* as ALPN has them */
    unsigned protocols_n;
    struct credentials *credentials;
    bool reading; /* a worker reads the files, and uses stamp and loaded, which must not change */
    BIO_METHOD *method; /* a layer's */
    struct buf plain;   /* what a layer is about to encrypt; passwords may be in it */
    struct list layers; /* those whose handshake is through */
    unsigned refs;      /* its owner's, and one for each layer */
};

void tls_unref(struct tls *t);
void credentials_unref(struct credentials *l);

/* layer.c: how a layer's bytes come and go. */
BIO_METHOD *tls_bio_method(void);

/* ciphers.c: OpenSSL's list for Go's names. RC_INVALID: there is no such suite. */
MUST_USE enum rc ciphers_list(const char *const *names, size_t n, struct buf *out, struct err *err);
/* Of the suites of TLS 1.3 that there are, prefer the one that costs least. */
void ciphers_order(SSL_CTX *ctx);

/* verify.c */
void verify_install(SSL_CTX *ctx, const struct tls_options *opt);
/* May a session with this path be resumed? If so, the handshake has its verdict. */
bool verify_resumed(struct handshake *s, STACK_OF(X509) *path);
/* Update a verdict for the present time and the files as last read. True: it is still accepted. */
bool verify_again(const struct tls *t, const SSL *ssl, struct verdict *v);
void verdict_fini(struct verdict *v);

/* sessions.c: a server's tickets. */
void sessions_install(struct credentials *l);
void sessions_fini(struct issuers *known);

/* files.c */
uint64_t files_stamp(const struct tls *t); /* another one: something has changed */
/* Say why OpenSSL has rejected a certificate of this file. */
enum rc files_bad(const char *file, struct err *err);
/* Trust every certificate of the file. A server also sends their names to its clients. */
MUST_USE enum rc files_load_cas(const char *path, bool server, SSL_CTX *ctx, struct err *err);
MUST_USE enum rc files_load_crls(const char *path, X509_STORE **out, struct err *err);

/* pairs.c: to has a context, and no pairs yet. */
MUST_USE enum rc pairs_load(const struct tls *t, struct credentials *to, struct err *err);
void pairs_fini(struct pairs *p);
/* RFC 6066 3: a session is not resumed under another host's name. */
void pairs_on_hello(const struct pairs *p, SSL *ssl);

/* names.c: append the user that a certificate names, if any. */
void names_user(const X509 *x, enum tls_user user, struct buf *out);

/* failure.c: what OpenSSL found wrong first; static. */
const char *tls_reason(void);
void hello_listen(SSL_CTX *ctx);
/* Why did a handshake fail? The result borrows from text and shown. */
struct tls_failure failure_of(const struct handshake *s, const SSL *ssl, struct buf *text,
                              struct tls_cert_info *shown);
/* Why an open connection is ended; static. */
const char *failure_of_open(enum tls_cause cause, bool server);
void failure_show(const X509 *x, struct tls_cert_info *out);

#endif
