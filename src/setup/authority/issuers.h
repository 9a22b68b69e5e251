/* issuers - issues the members' issuers, with the names that all members share, such as a load
 * balancer's. The file `cluster` lists these names.
 *
 * Members recognize each other by their peer hosts, so no host is both a peer host and a shared
 * name. */
#ifndef MOAT_SETUP_AUTHORITY_ISSUERS_H
#define MOAT_SETUP_AUTHORITY_ISSUERS_H

#include "core/text/fields.h"
#include "pki/ca/issue.h"

#define ISSUERS_NAMES_MAX 16u

bool issuers_has_host(struct texts hosts, const char *host); /* in any spelling */
/* Parse i into out, which must be {0}. Returns false unless i is an issuer that members accept. */
bool issuers_read(const struct ca_dir *ca, const struct issued *i, struct pki_template *out);

enum issuers_kind { ISSUERS_REACHABLE, ISSUERS_OUTBOUND };
/* Return a member of this kind, other than `except`, whose valid issuer has the host, or NULL. */
const char *issuers_find_holder(const struct ca_dir *ca, const char *host, enum issuers_kind kind,
                                const char *except);

/* Return RC_INVALID if a name is malformed, or is this peer host. */
MUST_USE enum rc issuers_check_names(struct texts names, const char *peer_host, struct err *err);
/* Return RC_INVALID if a cluster's CA directory lacks one of the names. */
MUST_USE enum rc issuers_require_names(const char *dir, struct texts names, struct err *err);
/* Return RC_INVALID if a valid issuer has the URL's host as a shared name. */
MUST_USE enum rc issuers_check_peer_url(const struct ca_dir *ca, const char *url, struct err *err);

/* The following functions are used like ca_issue_for_key. */

/* Issue a member's issuer for these hosts and the shared names. */
MUST_USE enum rc issuers_issue(struct ca_dir *ca, const char *member, const struct pki_key *key,
                               const struct pki_list *hosts, struct err *err);
/* Reissue each member's newest issuer unless it has exactly the shared names. */
MUST_USE enum rc issuers_update(struct ca_dir *ca, bool *changed, struct err *err);

#endif
