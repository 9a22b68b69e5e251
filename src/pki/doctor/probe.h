/* probe - one diagnostic connection to a server, which records how the server responds.
 *
 * A probe is the only layer on its connection (core/env/layer.h). It closes the connection once the
 * server has accepted or rejected it. It accepts any server certificate; pki/doctor/tls.h checks
 * the results. */
#ifndef MOAT_PKI_DOCTOR_PROBE_H
#define MOAT_PKI_DOCTOR_PROBE_H

#include "core/env/layer.h"

#include <openssl/ssl.h>
#include <stdbool.h>

enum probe_mode {
    PROBE_TLS,   /* like moat's and etcd's clients: TLS 1.2 or later, no weak ciphers */
    PROBE_LOOSE, /* any protocol version and cipher that OpenSSL supports */
    PROBE_PLAIN, /* HTTP without TLS */
    PROBE_MODE_COUNT,
};

struct probe_options {
    enum probe_mode mode;
    const char *host;      /* the server's host; NULL for a Unix socket */
    STACK_OF(X509) *chain; /* client certificate chain to send on request; may be NULL */
    EVP_PKEY *key;
    struct probe *out; /* receives the results; must stay valid until the connection closes */
};

/* The state of a probe's connection. */
enum probe_state {
    PROBE_NOT_TRIED,
    PROBE_UNREACHABLE, /* connecting failed; `why` has the reason */
    PROBE_CONNECTED,
    PROBE_TIMED_OUT, /* the server neither accepted nor rejected the client in time */
    PROBE_CLOSED,
};

/* What the first bytes from the server were. */
enum probe_reply {
    PROBE_REPLY_NONE,
    PROBE_REPLY_EXPECTED,       /* TLS, or HTTP for PROBE_PLAIN */
    PROBE_REPLY_OTHER_PROTOCOL, /* not the protocol that the probe used */
    PROBE_REPLY_BAD_REQUEST,    /* HTTP status 400, a TLS server's response to plain HTTP */
};

struct probe {
    enum probe_state state;
    enum probe_reply reply;
    bool handshake_done;  /* the TLS handshake completed on the client's side */
    bool cert_requested;  /* the server requested a client certificate */
    bool accepted;        /* the server accepted the client, including any certificate it sent */
    int alert;            /* TLS alert code that the server sent; 0 if none */
    char why[256];        /* why the connection or the handshake failed; "" if unknown */
    const char *protocol; /* static string such as "TLSv1.3"; NULL if the handshake failed */
    const char *cipher;
    char alpn[16];         /* negotiated protocol such as "h2"; "" if none */
    STACK_OF(X509) *chain; /* the server's chain, leaf first; NULL if none was received */
    STACK_OF(X509_NAME) *authorities; /* CAs that the server lists as acceptable for client
                                         certificates; NULL if it lists none */
};

struct layer *probe_layer_new(const struct probe_options *opt);
/* Stop waiting for the server: set the state to PROBE_TIMED_OUT and close the connection. The
 * layer no longer uses anything that its options point to. */
void probe_layer_abandon(struct layer *l);
void probe_fini(struct probe *p);

#endif
