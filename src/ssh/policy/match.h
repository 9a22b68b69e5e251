/* match - how well a written place fits one that a client asks for. For this folder only.
 *
 * To name a place says more than to cover it with a wildcard: only a name invites, and only a name
 * opens another key's endpoint. */
#ifndef MOAT_SSH_POLICY_MATCH_H
#define MOAT_SSH_POLICY_MATCH_H

#include "ssh/policy/login.h"
#include "ssh/policy/policy.h"

enum permit_fit { PERMIT_MISSES, PERMIT_COVERS, PERMIT_NAMES };

struct permit_match {
    enum permit_fit fit;
    const char *text; /* of the entry that fits best */
};

/* A path must be clean (permit_name); a host is as the client wrote it. */
struct permit_match permit_match_list(const struct sshconf_permits *list,
                                      enum sshconf_permit_use use, bool strict,
                                      const struct address *asked);

/* Is it "none", or the broadcast address that people write because sshd has no such word? */
bool permit_is_nowhere(const struct sshconf_permit *p);
/* An entry as a pattern of the policy's kind, not normalized. False: it is nowhere. */
MUST_USE bool permit_address_of(const struct sshconf_permit *p, struct address *out);

/* The place is normalized. account: the endpoint's; NULL: whichever the rule has. */
enum permit_fit permit_match_rule(const struct permit_rule *r, const char *account,
                                  const struct address *addr);
/* The first of a section that fits; NULL: none. */
const struct permit_rule *permit_match_section(const struct permit_rule *first, const char *account,
                                               const struct address *addr);

/* Does the rule's `to` mean this login, by its key or by its certificate's CA? */
bool permit_match_login(const struct permit_rule *r, const struct permit_login *login);

#endif
