/* forwarding - the CA's side of a cluster over SSH: the forwarding CAs, their certificates, and the
 * route (pki/trust/route.h), which the CA directory holds as ROUTE_FILE.
 *
 * Each CA for clients has a forwarding CA, whose key derives from its own. Whatever seals, restores
 * or rotates the one therefore does the same for the other. The functions that sign
 * need an unlocked directory. */
#ifndef MOAT_SETUP_AUTHORITY_FORWARDING_H
#define MOAT_SETUP_AUTHORITY_FORWARDING_H

#include "pki/ca/ca.h"
#include "pki/trust/route.h"

struct forwarding_change {  /* {0} only follows the CA's record */
    struct slice published; /* an untrusted route, which is adopted unless it is older */
    /* A member's entry, unless ssh_host is NULL or "". */
    const char *ssh_host; /* "PORT TYPE BASE64" */
    const char *peer_url;
    const char *owner; /* the hash of its issuer's key */
    bool founds;       /* it is the only member; the route is active if it has an entry */
    bool activates;
};

/* Apply a change to the route, and drop the hosts of revoked members. *out is in ca->arena, and is
 * {0} for a cluster without a route. Returns RC_AGAIN if the directory must be open for writing. */
MUST_USE enum rc forwarding_update(struct ca_dir *ca, const struct forwarding_change *change,
                                   struct route *out, struct err *err);
/* Return RC_INVALID if ssh_host is malformed, and RC_ADDR_IN_USE if the peer URL's host is another
 * member's. */
MUST_USE enum rc forwarding_check_host(struct ca_dir *ca, const char *member, const char *peer_url,
                                       const char *ssh_host, struct err *err);
bool forwarding_is_trusted(const struct ca_dir *ca, const struct route *r);

/* Append the blob of the SSH certificate that accompanies a TLS certificate: it has the same key,
 * and expires at the same time. The result is always the same, so it is not recorded. Nothing is
 * appended if the CA is retired or lost. */
void forwarding_certify(const struct ca_dir *ca, const struct issued *i, struct buf *out);
void forwarding_certify_pem(const struct ca_dir *ca, const struct issued *i, struct buf *out);
/* Return the route with one or two certificates as an offer (pki/trust/route_files.h), or "". */
const char *forwarding_offer(const struct ca_dir *ca, const struct issued *one,
                             const struct issued *other, struct arena *arena);

#endif
