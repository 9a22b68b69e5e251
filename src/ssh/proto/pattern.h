/* pattern - OpenSSH's patterns (ssh_config(5), PATTERNS): * matches any characters, ? matches
 * one. */
#ifndef MOAT_SSH_PROTO_PATTERN_H
#define MOAT_SSH_PROTO_PATTERN_H

#include "core/base/slice.h"

enum ssh_match { SSH_MATCH_NO, SSH_MATCH_YES, SSH_MATCH_EXCLUDED };

/* Remove the first name from a comma-separated list and store it in *name. Returns false if no name
 * is left. */
bool ssh_names_next(struct slice *list, struct slice *name);

bool ssh_pattern_matches(struct slice pattern, struct slice name, bool fold_case);

/* Match a name against comma-separated patterns. A matching pattern that starts with ! excludes the
 * name, whatever the other patterns say. */
enum ssh_match ssh_patterns_match(struct slice list, struct slice name, bool fold_case);
/* Match an IP address against a list of patterns and networks such as 192.0.2.0/24. A list with an
 * invalid network excludes every address. As in sshd's Match Address, a link-local address
 * ("fe80::1%eth0") matches only a network with the same zone ("fe80::%eth0/64"). */
enum ssh_match ssh_patterns_match_address(struct slice list, const char *address);
/* Like ssh_patterns_match_address, but case-insensitive, as needed for from=, AllowUsers and
 * DenyUsers. */
enum ssh_match ssh_patterns_match_client(struct slice list, const char *address);
/* Return true if the address is in one of the listed networks. Returns false if any entry is not a
 * network, as a certificate's source-address option requires. If `address` is NULL, only the list
 * is validated. */
bool ssh_networks_contain(struct slice list, const char *address);

/* Return true if an entry is empty, or looks like a network but is not valid CIDR notation. */
bool ssh_patterns_have_bad_network(struct slice list);
/* Return true if sshd would also reject this address list. sshd is more lenient: it accepts 127.1
 * and 192.0.2.256. */
bool ssh_patterns_fail_in_sshd(struct slice list);

#endif
