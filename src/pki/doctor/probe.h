/* probe - one attempt to talk to a server, which notes everything that happens.
 *
 * It is the only layer on its connection (core/env/layer.h), and ends by itself once the server has
 * shown what it makes of us. It takes any certificate: judging is for others (pki/doctor/tls.h). */
#ifndef MOAT_PKI_DOCTOR_PROBE_H
#define MOAT_PKI_DOCTOR_PROBE_H

#include "core/env/layer.h"

#include <openssl/ssl.h>
#include <stdbool.h>

enum probe_mode {
    PROBE_TLS,   /* as moat's client and etcd's: TLS 1.2 or later, no weak cipher */
    PROBE_LOOSE, /* whatever OpenSSL still can */
    PROBE_PLAIN, /* HTTP without TLS */
    PROBE_MODE_COUNT,
};

struct probe_options {
    enum probe_mode mode;
    const char *host;      /* of the server; NULL: a Unix socket */
    STACK_OF(X509) *chain; /* to show if it is asked for; NULL: none */
    EVP_PKEY *key;
    struct probe *out; /* until it is over */
};

struct probe {
    bool tried;
    bool lost;            /* there was no connection: `why` says why */
    bool silent;          /* it has let the time pass */
    bool over;            /* the connection has ended */
    bool answered;        /* a byte has come */
    bool foreign;         /* … which was not TLS's; for PROBE_PLAIN: not HTTP's */
    bool complains;       /* PROBE_PLAIN: a bad request, as a server with TLS calls plaintext */
    bool handshake_done;  /* the handshake is through, as we see it */
    bool cert_requested;  /* it wants a certificate of ours */
    bool accepted;        /* it goes on with us after that: it has taken what we have shown */
    int alert;            /* its reason to refuse us, as TLS numbers them; 0: none came */
    char why[128];        /* OpenSSL's words for what went wrong; "" */
    const char *protocol; /* static, as "TLSv1.3"; NULL: none was agreed on */
    const char *cipher;
    char alpn[16];                    /* "h2"; "": none */
    STACK_OF(X509) *chain;            /* the server's, its own first; NULL: none came */
    STACK_OF(X509_NAME) *authorities; /* whose certificates it says it takes; NULL: it does not */
};

struct layer *probe_layer_new(const struct probe_options *opt);
void probe_fini(struct probe *p);

#endif
