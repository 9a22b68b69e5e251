/* failure - describes why a TLS handshake failed, and which certificate was involved. */
#ifndef MOAT_NET_TLS_FAILURE_H
#define MOAT_NET_TLS_FAILURE_H

#include <stdbool.h>

/* The class of a client's failed handshake, as the server sees it. */
enum tls_fault {
    TLS_FAULT_OTHER,
    TLS_FAULT_GONE,      /* the client closed the connection */
    TLS_FAULT_SLOW,      /* the handshake timed out */
    TLS_FAULT_PLAINTEXT, /* the client does not use TLS */
    TLS_FAULT_VERSION,   /* no TLS version in common */
    TLS_FAULT_CIPHER,    /* no cipher suite in common */
    TLS_FAULT_DISTRUST,  /* the client does not trust the server's certificate */
    /* The required client certificate is missing. This and all later values are certificate
     * faults. */
    TLS_FAULT_NO_CERTIFICATE,
    TLS_FAULT_UNKNOWN_CA,
    TLS_FAULT_USAGE,
    TLS_FAULT_EXPIRED, /* the certificate has expired or is not yet valid */
    TLS_FAULT_REVOKED,
    /* Neither the certificate's common name nor its hosts are on the allow lists in struct
     * tls_clients. */
    TLS_FAULT_NOT_ALLOWED,
    TLS_FAULT_ADDRESS,     /* the certificate does not match the peer's address */
    TLS_FAULT_CERTIFICATE, /* any other problem with the certificate */
    TLS_FAULT_COUNT
};

/* The exact problem with a certificate. Failures are counted by enum tls_fault; the advice in the
 * log depends on this cause. */
enum tls_cause {
    TLS_CAUSE_NONE,
    TLS_CAUSE_UNKNOWN_CA,   /* no trusted CA has the issuer's name */
    TLS_CAUSE_OTHER_CA_KEY, /* a trusted CA has the issuer's name but a different key */
    TLS_CAUSE_WEAK,         /* the key or the signature digest is too weak */
    TLS_CAUSE_NOT_A_CA,     /* an issuer is not allowed to sign certificates */
    TLS_CAUSE_NAME_CONSTRAINTS,
    TLS_CAUSE_MALFORMED,
    TLS_CAUSE_EXPIRED,
    TLS_CAUSE_NOT_YET_VALID,
    TLS_CAUSE_USAGE,
    TLS_CAUSE_REVOKED,
    TLS_CAUSE_HOST,   /* not valid for the host that was dialed */
    TLS_CAUSE_DOMAIN, /* not valid for tls_options.domain */
    TLS_CAUSE_NOT_ALLOWED,
    /* the client reports the certificate as expired, but it is valid by the local clock */
    TLS_CAUSE_CLOCK,
    TLS_CAUSE_COUNT
};

/* The certificate that the peer presented, as text. */
struct tls_cert_info {
    char subject[256]; /* in Go's format: "O=etcd,CN=ann" */
    char issuer[256];
    char hosts[512]; /* subject alternative names: "localhost 127.0.0.1" */
    char from[32];   /* "2026-01-31T12:00:00Z" */
    char until[32];
};

struct tls_failure {
    const char *why; /* the error text; for a server, the text that etcd logs */
    enum tls_fault fault;
    const char *server_name;           /* the name that the client sent (SNI), or "" */
    const struct tls_cert_info *shown; /* NULL if no certificate was verified */
    /* The exact problem with the client's certificate or, if fault is TLS_FAULT_DISTRUST, with the
     * server's own certificate. */
    enum tls_cause cause;
    bool of_ca; /* `shown` is a CA in the chain, not the client's certificate */
};

#endif
