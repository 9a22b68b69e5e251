/* grant - issues the certificates of a new member or user. The caller must have entered the CA
 * directory as its owner (pki/ca/owner.h). */
#ifndef MOAT_SETUP_AUTHORITY_GRANT_H
#define MOAT_SETUP_AUTHORITY_GRANT_H

#include "pki/ca/ca.h"
#include "pki/ca/machines.h"
#include "setup/mailbox/message.h"

#define MEMBER_PROFILE "member"

/* The certificates of one newcomer. The member's fields are NULL for a user. */
struct grant {
    const char *user;
    const struct pki_key *client_key;
    const char *member;
    const struct pki_key *issuer_key;
    const char *peer_url;
    const struct machine *facts; /* what machine_update records about a new client key, or NULL */
    const char *ssh_host;        /* as in struct forwarding_change */
    const char *lan_url;         /* an outbound member's client URL on its LAN, or NULL */
};

/* Check a member's URLs. bound_host is the only host that it may use, or "". */
MUST_USE enum rc grant_check_urls(const char *member, const char *peer_url, const char *client_url,
                                  const char *bound_host, struct err *err);
/* Issue the certificates, except those that are already issued and valid. */
MUST_USE enum rc grant_issue(struct ca_dir *ca, const struct grant *g, struct err *err);
MUST_USE enum rc grant_issue_issuer(struct ca_dir *ca, const struct grant *g, struct err *err);
/* Add the member's ssh_host to the route. `founds` is as in struct forwarding_change. */
MUST_USE enum rc grant_add_host(struct ca_dir *ca, const struct grant *g, bool founds,
                                struct err *err);
MUST_USE enum rc grant_revoke(struct ca_dir *ca, const struct grant *g, struct err *err);
/* Set the user and the files of an answer, in the arena. The directory must be unlocked. */
MUST_USE enum rc grant_describe(const struct ca_dir *ca, const struct grant *g, struct arena *arena,
                                struct message_answer *out, struct err *err);
/* Append a certificate and the intermediate CAs above it, as PEM. */
void grant_append_chain(const struct ca_dir *ca, const struct issued *i, struct buf *out);

#endif
