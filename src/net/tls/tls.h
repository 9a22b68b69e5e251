/* tls - settings shared by all TLS connections of one kind: certificates, trusted CAs, protocols.
 *
 * TLS 1.2 and later. A peer's certificate must lead to a trusted one, self-signed or not, as in Go.
 * The files are read here and by tls_reload; a connection keeps the settings with which it began
 * (net/tls/layer.h). A session can be resumed until the settings change or a certificate of its
 * path expires. src/net/tls/verify.c lists the checks. */
#ifndef MOAT_NET_TLS_TLS_H
#define MOAT_NET_TLS_TLS_H

#include "core/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum tls_version { TLS_VERSION_ANY, TLS_VERSION_12, TLS_VERSION_13 };

/* What of a certificate is its user: the common name, or the first alternative name of a kind. */
enum tls_user { TLS_USER_CN, TLS_USER_URI, TLS_USER_EMAIL, TLS_USER_DNS };

/* Which certificates of the other end are accepted, beyond what the CAs say. A client applies crl,
 * names and hosts to its servers. */
struct tls_clients {
    bool ask;        /* each must show one; so it is, too, where there is a cacert */
    const char *crl; /* a file with lists of revoked ones, PEM or DER; NULL or "": none. A client
                      * has it, too: of servers */
    enum tls_user user;
    /* If any are given, one is its common name, or it is valid for one of the hosts. They outlive
     * the settings. */
    const char *const *names;
    size_t name_count;
    const char *const *hosts;
    size_t host_count;
};

/* Certificates of one's own. Their keys, even if all are RSA of 4096 bits, fit into guarded memory
 * for client URLs and peers' at once, also while all are replaced. */
#define TLS_PAIRS_MAX 32u

struct tls_options {    /* copied; files are of PEM, NULL or "" for none */
    const char *cacert; /* whom to trust; none: whom the system trusts */
    /* To show the peer, with its chain; of a server several by commas. Of those with a kind of key
     * (RSA, ECDSA) that a client takes it gets one for the host it names, if there is; then one
     * that is valid today; then the first. */
    const char *cert;
    const char *key;
    bool skip_verify;      /* a client's: take any certificate */
    bool server;           /* the end that is connected to */
    const char *protocols; /* to agree on one (ALPN), best first: "h2,http/1.1"; NULL: none */
    struct tls_clients clients;
    enum tls_version min;
    enum tls_version max;
    const char *const
        *ciphers;        /* of TLS 1.2, best first, in Go's names; they outlive the settings */
    size_t cipher_count; /* 0: OpenSSL's */
    /* A client's: servers were found by this domain's SRV records, and their certificates must be
     * for it, beside their hosts. Forged records can name any host. NULL or "": none. */
    const char *domain;
};

struct tls;

/* Keep private keys that are read from here on out of core dumps and swap, as far as the kernel
 * allows. For a program that runs long; may be repeated. */
void tls_guard_keys(void);

/* NULL: err says which file is wrong, and how. */
struct tls *tls_new(const struct tls_options *opt, struct err *err);
/* Read the files again. What does not work changes nothing, and err says why. */
MUST_USE enum rc tls_reload(struct tls *t, struct err *err);

/* tls_reload in three steps, of which the second may run on another thread while connections use
 * the settings. Until the third, tls_reload does nothing and tls_is_stale is false. */
struct tls_reading {
    struct tls *tls;
    bool forced; /* read even if no file seems to have changed */
    bool tried;  /* the files were read, with the result rc */
    enum rc rc;
    struct err err;
    uint64_t stamp;
    struct credentials *credentials;
};
struct tls_reading tls_reading_begin(struct tls *t, bool forced);
void tls_reading_run(struct tls_reading *r);
void tls_reading_end(struct tls_reading *r);

/* The next file in a list by commas, to be freed; NULL: there is none. */
char *tls_next_file(const char **list);
/* Have the files changed since they were last read, or tried? */
bool tls_is_stale(const struct tls *t);
/* End the connections whose certificate would be refused now, because it or a CA above it is
 * revoked, has expired, or is not trusted any more. Returns how many. */
size_t tls_close_untrusted(struct tls *t);

/* When a file that a server has read ends. */
#define TLS_EXPIRIES_MAX (TLS_PAIRS_MAX + 2)
struct tls_expiry {
    int64_t at_s;     /* since 1970; of a list: when a newer one is due */
    int64_t life_s;   /* from its beginning */
    const char *file; /* good until the files are read again */
    bool own;         /* a certificate that it shows */
};
/* Returns how many there are. What never ends is left out. */
size_t tls_expiries(const struct tls *t, struct tls_expiry out[TLS_EXPIRIES_MAX]);
void tls_free(struct tls *t); /* its connections go on; NULL is fine */

#endif
