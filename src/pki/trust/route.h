/* route - the signed list of the SSH servers through which a cluster's members are reached, and of
 * the CAs that those servers accept (docs/internals/formats/route.md).
 *
 * sshd cannot present a host certificate to one account alone, so the cluster's CA signs the host
 * keys in this list instead. No check depends on the clock. */
#ifndef MOAT_PKI_TRUST_ROUTE_H
#define MOAT_PKI_TRUST_ROUTE_H

#include "core/text/fields.h"
#include "core/x509/key.h"
#include "pki/trust/route_names.h"

#define ROUTE_WORD_PREFIX "moatroute1."
#define ROUTE_NUMBER_MAX  (INT64_C(1) << 52)
/* The PEM label of an SSH certificate. Readers of X.509 would not skip one with "CERTIFICATE". */
#define ROUTE_CERT_LABEL "MOAT SSH LOGIN"

struct route {      /* {0} is no route */
    int64_t epoch;  /* as from route_epoch */
    int64_t number; /* orders the routes of one epoch */
    bool active;    /* all members accept connections through SSH, so they are dialed that way */
    struct texts authorities; /* the public key lines of the forwarding CAs, oldest first */
    struct texts hosts;       /* as for route_host_parse */
    /* route_sign and route_parse set the following fields. */
    const char *pem;
    struct slice signed_text;
};

struct route_host {
    const char *owner; /* the hash of the member's issuer key */
    const char *name;  /* the host of the member's URLs */
    unsigned port;
    const char *key; /* "TYPE BASE64" */
};

/* Parse and validate "OWNER NAME PORT TYPE BASE64". */
MUST_USE bool route_host_parse(const char *line, struct arena *arena, struct route_host *out);
bool route_find_host(const struct route *r, const char *name, struct arena *arena,
                     struct route_host *out);

/* Return a number that rises with each trust bundle that the directory accepts. */
int64_t route_epoch(const char *dir);
void route_sign(struct route *r, const struct pki_key *ca_key, struct arena *arena);
/* Parse the first route in an untrusted PEM text, without verifying it. Returns RC_NOT_FOUND if
 * there is none. err gives only the reason. */
MUST_USE enum rc route_parse(struct slice text, struct arena *arena, struct route *out,
                             struct err *err);
/* Read dir/ROUTE_FILE. A missing or damaged file gives {0}; the cluster has another copy. */
struct route route_read(const char *dir, struct arena *arena);
bool route_is_signed_by(const struct route *r, struct slice ca_certs);
bool route_is_older(const struct route *a, const struct route *b);

/* Return the contents of ROUTE_HOSTS_FILE and of ROUTE_CA_FILE. */
const char *route_hosts_text(const struct route *r, struct arena *arena);
const char *route_authorities_text(const struct route *r, struct arena *arena);

/* Return the route as one word for a command line. */
const char *route_word(const struct route *r, struct arena *arena);
/* Like route_parse, for that word, even if it was wrapped into several lines. */
MUST_USE enum rc route_parse_word(const char *word, struct arena *arena, struct route *out,
                                  struct err *err);

#endif
