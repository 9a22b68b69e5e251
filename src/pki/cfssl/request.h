/* request - parses the JSON file that describes a certificate to create (cfssl's CSRJSON). */
#ifndef MOAT_PKI_CFSSL_REQUEST_H
#define MOAT_PKI_CFSSL_REQUEST_H

#include "core/x509/cert.h"
#include "core/x509/request.h"
#include "pki/cfssl/doc.h"

/* OID of the DelegationUsage extension (RFC 9345 4.2). */
#define REQUEST_OID_DELEGATION "1.3.6.1.4.1.44363.44"

struct request {
    struct pki_template t; /* the subject, the alternative names, and whether it is a CA */
    const char *algo;      /* key algorithm: "rsa", "ecdsa" or "ed25519" */
    unsigned size;
    int64_t ca_life_s; /* lifetime of a CA; 0 if not given */
    int64_t ca_backdate_s;
    const char *crl_url;
    struct doc file;
};

/* Read a request file. Call request_fini afterwards, even on failure. */
MUST_USE enum rc request_read(struct cfssl *c, const char *path, struct request *out);
void request_fini(struct request *r);

/* Replace each field of subject for which the JSON object has a value. */
MUST_USE enum rc request_override(struct cfssl *c, const struct doc *t, const struct node *object,
                                  struct pki_list *subject);

/* Add the "hosts" of a JSON object to a list. */
MUST_USE enum rc request_hosts(struct cfssl *c, const struct doc *t, const struct node *object,
                               struct pki_list *out);

/* Order hosts by kind, as Go writes them: DNS names, e-mail addresses, IP addresses, URIs. */
void request_sort_hosts(struct pki_list *names);

/* Remove the hosts from a parsed certificate request before new hosts are set. This also removes
 * the request's subjectAltName extension, which a profile with "copy_extensions" would otherwise
 * copy unchecked. */
void request_replace_hosts(struct pki_template *asked);

/* Replace the names from the request file with a comma-separated list of hosts. */
void request_set_hosts(const struct cfssl *c, struct pki_list *names, const char *hosts);
void request_set_name(struct request *r, const char *name); /* sets the common name */

/* Add the subject fields of a JSON object ("CN", "names" and "serialnumber") to a list. */
MUST_USE enum rc request_subject(struct cfssl *c, const struct doc *t, const struct node *object,
                                 struct pki_list *out);

/* Parse a PEM certificate request (CSR) as cfssl does. If it has several common names, the last one
 * is used; etcd and moat also take the last one as a client's user name. */
MUST_USE enum rc request_parse(struct slice pem, struct pki_template *t, struct pki_key **key,
                               struct err *err);

/* Generate a private key with the algorithm and size that the request specifies. */
MUST_USE enum rc request_key(struct cfssl *c, const struct request *r, struct pki_key **out);

/* Read a duration such as 8760h from a member of a JSON object, in seconds. Failures are reported
 * with `code`. */
MUST_USE enum rc request_duration(struct cfssl *c, const struct doc *t, const struct node *object,
                                  const char *name, enum cfssl_code code, int64_t *out_s);

#endif
