/* tls - settings shared by a set of TLS connections: certificates, trusted CAs and protocols.
 *
 * TLS 1.2 and later are supported. As in Go, a peer's certificate must chain to a trusted
 * certificate, which need not be self-signed. tls_new and tls_reload read the files, and a
 * connection keeps the settings with which it began (net/tls/layer.h). A session can be resumed
 * until the settings change or a certificate in its chain expires. src/net/tls/verify.c lists the
 * checks. */
#ifndef MOAT_NET_TLS_TLS_H
#define MOAT_NET_TLS_TLS_H

#include "core/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum tls_version { TLS_VERSION_ANY, TLS_VERSION_12, TLS_VERSION_13 };

/* The certificate field that gives the user name: the common name, or the first subject alternative
 * name of a type. */
enum tls_user { TLS_USER_CN, TLS_USER_URI, TLS_USER_EMAIL, TLS_USER_DNS };

/* Restrictions on the peer's certificate, in addition to verification against the CAs. A client
 * applies crl, names and hosts to server certificates. */
struct tls_clients {
    bool ask;        /* require a client certificate; implied if cacert is set */
    const char *crl; /* path of a CRL file (PEM or DER); NULL or "" for none */
    /* What replaces a lost CRL file (net/tls/lost_crl.h), or NULL. Must outlive the settings. */
    const struct tls_crl_fallback *crl_fallback;
    enum tls_user user;
    /* If any names or hosts are given, the certificate must have one of the names as its common
     * name, or be valid for one of the hosts. The arrays must outlive the settings. */
    const char *const *names;
    size_t name_count;
    const char *const *hosts;
    size_t host_count;
    /* If any are given, the chain must have one of these keys (core/crypto/key_serial.h). */
    const char *const *keys; /* hashes in hexadecimal */
    size_t key_count;
};

/* Maximum number of certificate and key pairs in one set of TLS settings. With this limit, the keys
 * of the client and peer listeners together fit into locked memory, even if all are RSA 4096 and a
 * reload is in progress. */
#define TLS_PAIRS_MAX 32u

struct tls_options {    /* copied; files are PEM, and NULL or "" means no file */
    const char *cacert; /* the trusted CAs; by default, those of the system */
    /* The certificate file to present, with its chain. A server may have several, comma-separated.
     * It considers only the certificates whose key type (RSA, ECDSA) the client supports. It
     * prefers one that matches the requested host name, then one that is currently valid, then the
     * first. */
    const char *cert;
    const char *key;
    bool skip_verify;      /* client: accept any server certificate */
    bool server;           /* these settings are for the server side */
    const char *protocols; /* ALPN protocols, preferred first: "h2,http/1.1"; may be NULL */
    struct tls_clients clients;
    enum tls_version min;
    enum tls_version max;
    const char *const *ciphers; /* TLS 1.2 suites, preferred first, by Go's names; not copied */
    size_t cipher_count;        /* 0 selects OpenSSL's default suites */
    /* For a client that found its servers through this domain's SRV records. Server certificates
     * must then be valid for the domain as well as for their host, because forged records can name
     * any host. NULL or "" disables the check. */
    const char *domain;
    /* Accept certificates outside their validity period. This is for a short-lived client that
     * cannot rely on its clock, and must reach a server to find out the time. */
    bool ignore_dates;
};

struct tls;

/* Load the settings. On failure, returns NULL, and err names the file and the problem. */
struct tls *tls_new(const struct tls_options *opt, struct err *err);
/* Read the files again. On failure, the settings are unchanged and err has the reason. */
MUST_USE enum rc tls_reload(struct tls *t, struct err *err);

/* The state of a reload of the TLS files in three steps: tls_reading_begin, tls_reading_run and
 * tls_reading_end. The second step may run on another thread while connections use the settings.
 * Until the third step, tls_reload does nothing and tls_is_stale returns false. */
struct tls_reading {
    struct tls *tls;
    bool forced; /* read even if no file seems to have changed */
    bool tried;  /* the files were read, and rc is the result */
    enum rc rc;
    struct err err;
    uint64_t stamp;
    struct credentials *credentials;
};
struct tls_reading tls_reading_begin(struct tls *t, bool forced);
void tls_reading_run(struct tls_reading *r);
void tls_reading_end(struct tls_reading *r);

/* Return the next path from a comma-separated list, or NULL at the end. The caller frees it. */
char *tls_next_file(const char **list);
/* Return true if the files have changed since the last attempt to read them. */
bool tls_is_stale(const struct tls *t);
/* Close each connection whose peer certificate would now be rejected, because the certificate or
 * one of its CAs is revoked, expired or no longer trusted. Returns the number closed. */
size_t tls_close_untrusted(struct tls *t);

/* Maximum number of expiry times, one per loaded file, that tls_expiries returns. */
#define TLS_EXPIRIES_MAX (TLS_PAIRS_MAX + 2)
struct tls_expiry {
    int64_t at_s;     /* expiry as Unix time; for a CRL, its nextUpdate */
    int64_t life_s;   /* length of the validity period */
    const char *file; /* valid until the files are read again */
    bool own;         /* the file is one of this side's own certificates */
};
/* List when the loaded files expire, and return the count. Files that never expire are omitted. */
size_t tls_expiries(const struct tls *t, struct tls_expiry out[TLS_EXPIRIES_MAX]);
/* Release the settings; t may be NULL. Open connections keep working. The name tls_free is taken by
 * OpenSSL 3.2. */
void tls_destroy(struct tls *t);

#endif
