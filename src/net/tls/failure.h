/* failure - why there is no TLS with somebody, and who that was. */
#ifndef MOAT_NET_TLS_FAILURE_H
#define MOAT_NET_TLS_FAILURE_H

#include <stdbool.h>

/* What a server found wrong with a client. */
enum tls_fault {
    TLS_FAULT_OTHER,
    TLS_FAULT_GONE,           /* it hung up */
    TLS_FAULT_SLOW,           /* the handshake took too long */
    TLS_FAULT_PLAINTEXT,      /* it does not speak TLS */
    TLS_FAULT_VERSION,        /* nor a version of ours */
    TLS_FAULT_CIPHER,         /* no cipher suite in common */
    TLS_FAULT_DISTRUST,       /* it does not trust our certificate */
    TLS_FAULT_NO_CERTIFICATE, /* of a client's that must have one; from here on: a bad one */
    TLS_FAULT_UNKNOWN_CA,
    TLS_FAULT_USAGE,
    TLS_FAULT_EXPIRED, /* or not yet valid */
    TLS_FAULT_REVOKED,
    TLS_FAULT_NOT_ALLOWED, /* neither its name nor its hosts are (struct tls_clients) */
    TLS_FAULT_ADDRESS,     /* it is for another one than the peer's */
    TLS_FAULT_CERTIFICATE, /* otherwise bad */
    TLS_FAULT_COUNT
};

/* What exactly is wrong with a certificate. A fault is what is counted; advice follows the cause.
 */
enum tls_cause {
    TLS_CAUSE_NONE,
    TLS_CAUSE_UNKNOWN_CA,   /* no trusted CA has the name of its issuer */
    TLS_CAUSE_OTHER_CA_KEY, /* a trusted CA has that name, but has not signed it */
    TLS_CAUSE_WEAK,         /* its key or its digest */
    TLS_CAUSE_NOT_A_CA,     /* it has signed another one, and is not permitted to */
    TLS_CAUSE_NAME_CONSTRAINTS,
    TLS_CAUSE_MALFORMED,
    TLS_CAUSE_EXPIRED,
    TLS_CAUSE_NOT_YET_VALID,
    TLS_CAUSE_USAGE,
    TLS_CAUSE_REVOKED,
    TLS_CAUSE_HOST,   /* it is not for the host that was dialed */
    TLS_CAUSE_DOMAIN, /* it is not for tls_options.domain */
    TLS_CAUSE_NOT_ALLOWED,
    TLS_CAUSE_CLOCK, /* the client finds it expired, and by our clock it is valid */
    TLS_CAUSE_COUNT
};

/* The certificate that was shown, as text. */
struct tls_cert_info {
    char subject[256]; /* "O=etcd,CN=ann", as Go has it */
    char issuer[256];
    char hosts[512]; /* "localhost 127.0.0.1": what it is valid for */
    char from[32];   /* "2026-01-31T12:00:00Z" */
    char until[32];
};

struct tls_failure {
    const char *why; /* of a server: as etcd logs it */
    enum tls_fault fault;
    const char *server_name;           /* that a client asked for; "": none */
    const struct tls_cert_info *shown; /* NULL: no certificate was judged */
    enum tls_cause cause; /* with TLS_FAULT_DISTRUST it concerns the server's own certificate */
    bool of_ca;           /* shown is that of a CA above the client's certificate */
};

#endif
