/* tls - examines everything that a TLS connection depends on: files, and a server that was talked
 * to.
 *
 * It does no I/O: files were read (core/diag/pem_file.h), and the server was probed
 * (pki/doctor/probe.h). */
#ifndef MOAT_PKI_DOCTOR_TLS_H
#define MOAT_PKI_DOCTOR_TLS_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"
#include "pki/doctor/probe.h"

struct doctor_link {
    const char *url;
    bool secure; /* the client would speak TLS */
    struct probe tries[PROBE_MODE_COUNT];
};

struct doctor_case {
    const struct pem_file *cert; /* NULL: not given; so the others */
    const struct pem_file *key;
    const struct doctor_case *next; /* of which cert and key are another pair of the server's, which
                                       shows each client one */
    const struct pem_file *cacert;  /* whom to trust; without a link, who has issued cert */
    const struct pem_file *crl;
    const struct doctor_link *link; /* NULL: no server was talked to */
    bool ca;                        /* cert is a CA's, such as a member's issuer */
    bool server;                    /* cert is a server's */
    const char *host;               /* where the server is reached, as in name_check */
    X509_STORE *system;             /* whom the system trusts */
    int64_t now_s;
};

void doctor_examine_tls(const struct doctor_case *c, struct rule_report *out);

/* Which way to probe the link next, after what is known; PROBE_MODE_COUNT: no more. */
enum probe_mode doctor_next_probe(const struct doctor_link *link);

#endif
