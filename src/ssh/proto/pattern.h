/* pattern - OpenSSH's patterns (ssh_config(5), PATTERNS): * for any letters, ? for one. */
#ifndef MOAT_SSH_PROTO_PATTERN_H
#define MOAT_SSH_PROTO_PATTERN_H

#include "core/base/slice.h"

enum ssh_match { SSH_MATCH_NO, SSH_MATCH_YES, SSH_MATCH_EXCLUDED };

/* Take the next name from a list with commas. False: there is none. */
bool ssh_names_next(struct slice *list, struct slice *name);

bool ssh_pattern_matches(struct slice pattern, struct slice name, bool fold_case);

/* Patterns with commas between. One behind ! excludes, whatever the others say. */
enum ssh_match ssh_patterns_match(struct slice list, struct slice name, bool fold_case);
/* The same for an IP address, where networks may stand among them: 192.0.2.0/24. A list with a
 * network that can be none excludes everybody. As in sshd's Match Address, a link-local address
 * ("fe80::1%eth0") is only in a network that has its zone ("fe80::%eth0/64"). */
enum ssh_match ssh_patterns_match_address(struct slice list, const char *address);
/* The same for from=, AllowUsers and DenyUsers, which ignore the case of letters. */
enum ssh_match ssh_patterns_match_client(struct slice list, const char *address);
/* Is the address in one of these networks? False also if an entry is anything but a network, as
 * a certificate's source-address demands. address NULL: only check the list. */
bool ssh_networks_contain(struct slice list, const char *address);

/* Is an entry empty, or does it look like a network without being one in the usual notation? */
bool ssh_patterns_have_bad_network(struct slice list);
/* Is an entry so bad that sshd rejects the list, too? It accepts 127.1 and 192.0.2.256. */
bool ssh_patterns_fail_in_sshd(struct slice list);

#endif
