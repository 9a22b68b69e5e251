/* inner - what the files of src/tls share. */
#ifndef MOAT_TLS_INNER_H
#define MOAT_TLS_INNER_H

#include "base/buf.h"
#include "base/list.h"
#include "tls/failure.h"
#include "tls/tls.h"

#include <openssl/ssl.h>

#define TLS_FILES   4u  /* cacert, cert, key, crl */
#define HELLO_LISTS 32u /* versions, or ciphers, that a failure names at most */

/* A client's verdict on a certificate that is not for tls_options.domain. */
#define TLS_NOT_OF_DOMAIN X509_V_ERR_APPLICATION_VERIFICATION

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

/* What the files said when they were read. */
struct loaded {
    SSL_CTX *ctx;
    struct pairs pairs;
    X509_STORE *revoked; /* the revocation lists; NULL: none */
    unsigned refs;       /* the settings', and one for each handshake */
};

/* A handshake that is under way. OpenSSL's callbacks find it by its SSL. They may run on a worker,
 * and use nothing else: the options do not change, and others read what was loaded, too. */
struct shake {
    const struct tls_options *opt;
    struct loaded *loaded; /* when it began */
    struct hello hello;
    X509 *refused;       /* the certificate that is at fault; NULL: none */
    int result;          /* of its last step: SSL_ERROR_NONE if that was the last of all … */
    unsigned long error; /* … and OpenSSL's, which it keeps by thread */
};

struct tls {
    struct tls_options opt;
    char *words[TLS_FILES + 2];  /* the strings that opt points to: the files' first */
    uint64_t stamp;              /* of the files as last read */
    unsigned char protocols[64]; /* as ALPN has them */
    unsigned protocols_n;
    struct loaded *loaded;
    BIO_METHOD *method; /* a layer's */
    struct buf plain;   /* what a layer is about to encrypt; passwords may be in it */
    struct list layers; /* those whose handshake is through */
    unsigned refs;      /* its owner's, and one for each layer */
};

void tls_unref(struct tls *t);
void loaded_unref(struct loaded *l);

/* layer.c: how a layer's bytes come and go. */
BIO_METHOD *tls_bio_method(void);

/* ciphers.c: OpenSSL's list for Go's names. RC_INVALID: there is no such suite. */
MUST_USE enum rc ciphers_list(const char *const *names, size_t n, struct buf *out, struct err *err);
/* Of the suites of TLS 1.3 that there are, prefer the one that costs least. */
void ciphers_order(SSL_CTX *ctx);

/* clients.c */
/* The certificate of the client's, or of an authority's between it and the CA, that is revoked by
 * now; NULL: none. Of a resumed session only the client's own is known. */
X509 *clients_revoked(const struct tls *t, const SSL *ssl);
/* Was one revoked since they were judged, perhaps for an earlier session? Then that is noted. */
bool clients_must_go(const struct tls *t, SSL *ssl, struct shake *s);
/* Read the revocation lists, and make a server's settings for its clients' certificates. */
MUST_USE enum rc clients_load(const struct tls *t, struct loaded *to, struct err *err);

/* files.c */
uint64_t files_stamp(const struct tls *t); /* another one: something has changed */
/* Say why nothing of this kind was read. */
enum rc files_bad(const char *file, const char *what, struct err *err);

/* pairs.c: to has a context, and no pairs yet. */
MUST_USE enum rc pairs_load(const struct tls *t, struct loaded *to, struct err *err);
void pairs_fini(struct pairs *p);
/* RFC 6066 3: a session is not resumed under another host's name. */
void pairs_on_hello(const struct pairs *p, SSL *ssl);

/* names.c: append the user that a certificate names, if any. */
void names_user(const X509 *x, enum tls_user user, struct buf *out);
/* For OpenSSL's callback. Go, and so etcd, takes a peer's certificate for any use as one for this
 * (XKU_…), and looks at no usage of its key; OpenSSL finds fault with both. */
int names_judge_use(int ok, X509_STORE_CTX *chain, uint32_t use);

/* failure.c: what OpenSSL found wrong first; static. */
const char *tls_reason(void);
void hello_listen(SSL_CTX *ctx);
/* Why did a server's handshake fail? text has the words. */
enum tls_fault failure_of(const struct shake *s, const SSL *ssl, struct buf *text);
void failure_show(const X509 *x, struct tls_shown *out);

#endif
