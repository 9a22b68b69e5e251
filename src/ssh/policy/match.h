/* match - compares the address that a client requests with the addresses in rules.
 *
 * A rule either names an address exactly or covers it with a wildcard. Only an exact permitlisten
 * opens a tunnel endpoint to the account's unrestricted keys, and only an exact permitopen reaches
 * another key's endpoint. */
#ifndef MOAT_SSH_POLICY_MATCH_H
#define MOAT_SSH_POLICY_MATCH_H

#include "ssh/policy/login.h"
#include "ssh/policy/policy.h"

enum permit_fit { PERMIT_MISSES, PERMIT_COVERS, PERMIT_NAMES };

struct permit_match {
    enum permit_fit fit;
    const char *text; /* the text of the best-matching entry */
};

/* Return the best match for `asked` in the list. A path must be normalized (permit_name); a host is
 * passed as the client wrote it. */
struct permit_match permit_match_list(const struct sshconf_permits *list,
                                      enum sshconf_permit_use use, bool strict,
                                      const struct address *asked);
/* Return the index of the first entry, starting at index `from`, that permits a local forward to
 * `asked`. Return list->n if there is none. */
size_t permit_match_next(const struct sshconf_permits *list, size_t from,
                         const struct address *asked);

/* Return true if a permitopen or permitlisten entry permits nothing: it is "none", or the broadcast
 * address, which is used instead because sshd does not accept "none" there. */
bool permit_is_nowhere(const struct sshconf_permit *p);
/* Convert a list entry to an address pattern as used in the policy, without normalizing it. Returns
 * false if the entry matches nothing (permit_is_nowhere). */
MUST_USE bool permit_address_of(const struct sshconf_permit *p, struct address *out);

/* Match a policy rule against a normalized address. `account` is the tunnel endpoint's account, or
 * NULL to ignore the rule's account. */
enum permit_fit permit_match_rule(const struct permit_rule *r, const char *account,
                                  const struct address *addr);
/* Return the first rule of a policy section that matches the address, or NULL. */
const struct permit_rule *permit_match_section(const struct permit_rule *first, const char *account,
                                               const struct address *addr);

/* Return true if the rule's `to` matches this login, by its key or by its certificate's CA. */
bool permit_match_login(const struct permit_rule *r, const struct permit_login *login);

#endif
