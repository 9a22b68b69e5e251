/* tls - diagnoses a TLS setup from its certificate files and from the results of probing the
 * server.
 *
 * This module does no I/O. The caller reads the files (core/diag/pem_file.h) and probes the server
 * (pki/doctor/probe.h). */
#ifndef MOAT_PKI_DOCTOR_TLS_H
#define MOAT_PKI_DOCTOR_TLS_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"
#include "pki/doctor/probe.h"

/* The place of findings about the certificates that the probed server presented. */
#define DOCTOR_SERVED_CHAIN "the server's certificate"

struct doctor_link {
    const char *url;
    bool secure; /* a client would use TLS for this URL */
    struct probe tries[PROBE_MODE_COUNT];
};

struct doctor_case {
    const struct pem_file *cert; /* each of the files in this struct is NULL if it was not given */
    const struct pem_file *key;
    /* The server's next certificate and key, if it has several pairs and selects one for each
     * client. In the next struct, only the fields cert and key are used. */
    const struct doctor_case *next;
    const struct pem_file *cacert; /* trusted CAs; if link is NULL, cert is verified against them */
    const struct pem_file *crl;
    const struct doctor_link *link; /* results of the probes; NULL if no server was probed */
    bool ca;                        /* cert is a CA certificate, such as a member's issuer */
    bool server;                    /* cert is a server certificate */
    const char *host;               /* the host that clients connect to, as for name_check */
    X509_STORE *system;             /* the system trust store */
    int64_t now_s;
};

void doctor_examine_tls(const struct doctor_case *c, struct rule_report *out);

/* Return the mode for the next probe, given the results so far, or PROBE_MODE_COUNT if no further
 * probe is needed. */
enum probe_mode doctor_next_probe(const struct doctor_link *link);

#endif
