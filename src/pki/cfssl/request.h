/* request - the JSON file that describes a certificate to make (cfssl's CSRJSON). */
#ifndef MOAT_PKI_CFSSL_REQUEST_H
#define MOAT_PKI_CFSSL_REQUEST_H

#include "core/x509/cert.h"
#include "core/x509/request.h"
#include "pki/cfssl/doc.h"

#define REQUEST_OID_DELEGATION "1.3.6.1.4.1.44363.44" /* RFC 9345 4.2 */

struct request {
    struct pki_template t; /* the subject, names, and whether it is a CA's */
    const char *algo;      /* "rsa", "ecdsa", "ed25519" */
    unsigned size;
    int64_t ca_life_s; /* 0: not given */
    int64_t ca_backdate_s;
    const char *crl_url;
    struct doc file;
};

/* Read the file. out is to be freed in any case. */
MUST_USE enum rc request_read(struct cfssl *c, const char *path, struct request *out);
void request_fini(struct request *r);

/* Put what an object says of a subject in the place of what is there, field by field. */
MUST_USE enum rc request_override(struct cfssl *c, const struct doc *t, const struct node *object,
                                  struct pki_list *subject);

/* Add the "hosts" of an object to a list. */
MUST_USE enum rc request_hosts(struct cfssl *c, const struct doc *t, const struct node *object,
                               struct pki_list *out);

/* Order hosts by kind, as Go writes them: DNS names, e-mail addresses, IP addresses, URIs. */
void request_sort_hosts(struct pki_list *names);

/* Forget the hosts of a parsed request, before others are set. This includes the extension that
 * lists them, which a profile with "copy_extensions" would otherwise copy unchecked. */
void request_replace_hosts(struct pki_template *asked);

/* Put the hosts of a list by commas in the place of the file's. */
void request_set_hosts(const struct cfssl *c, struct pki_list *names, const char *hosts);
void request_set_name(struct request *r, const char *name); /* the common name */

/* Add what an object says of a subject to a list: "CN", "names" and "serialnumber". */
MUST_USE enum rc request_subject(struct cfssl *c, const struct doc *t, const struct node *object,
                                 struct pki_list *out);

/* Read a request in PEM as cfssl does: of several common names the last one counts, which etcd and
 * moat, too, take for a client's user. */
MUST_USE enum rc request_parse(struct slice pem, struct pki_template *t, struct pki_key **key,
                               struct err *err);

/* Make the key that it asks for. */
MUST_USE enum rc request_key(struct cfssl *c, const struct request *r, struct pki_key **out);

/* A duration such as 8760h, in seconds. Fails with code. */
MUST_USE enum rc request_duration(struct cfssl *c, const struct doc *t, const struct node *object,
                                  const char *name, enum cfssl_code code, int64_t *out_s);

#endif
