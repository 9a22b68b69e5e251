/* pattern - OpenSSH's patterns (ssh_config(5), PATTERNS): * for any letters, ? for one. */
#ifndef MOAT_SSH_PATTERN_H
#define MOAT_SSH_PATTERN_H

#include "base/slice.h"

enum ssh_match { SSH_MATCH_NO, SSH_MATCH_YES, SSH_MATCH_EXCLUDED };

/* Take the next name from a list with commas. False: there is none. */
bool ssh_names_next(struct slice *list, struct slice *name);

bool ssh_pattern_matches(struct slice pattern, struct slice name, bool fold_case);

/* Patterns with commas between. One behind ! excludes, whatever the others say. */
enum ssh_match ssh_patterns_match(struct slice list, struct slice name, bool fold_case);
/* The same for an IP address, where networks may stand among them: 192.0.2.0/24. A list with a
 * network that can be none excludes everybody. */
enum ssh_match ssh_patterns_match_address(struct slice list, const char *address);
bool ssh_patterns_have_bad_network(struct slice list);

#endif
