/* algorithms - the few that moat speaks, by name, and how two lists of them agree (RFC 4253 7.1).
 */
#ifndef MOAT_SSH_PROTO_ALGORITHMS_H
#define MOAT_SSH_PROTO_ALGORITHMS_H

#include "core/base/slice.h"

enum ssh_purpose { SSH_FOR_KEX, SSH_FOR_HOSTS, SSH_FOR_USERS, SSH_FOR_CIPHER, SSH_FOR_MAC };

/* The name with this number, best first; NULL: no more. */
const char *ssh_algorithm(enum ssh_purpose purpose, size_t number);
/* Our own, static, copy of a name; NULL: we have no such algorithm. */
const char *ssh_algorithm_find(enum ssh_purpose purpose, struct slice name);

/* What a setting of OpenSSH's leaves of ours: a list of patterns, maybe behind +, - or ^; NULL:
 * all. To be freed; "": none. */
char *ssh_algorithms_select(enum ssh_purpose purpose, const char *setting);

bool ssh_names_have(struct slice list, const char *name);
/* The first of the client's that the server has, and we; NULL: none. */
const char *ssh_algorithms_agree(enum ssh_purpose purpose, struct slice client,
                                 struct slice server);

/* Is this algorithm for hosts or users one of this key's, or certificate's? */
bool ssh_algorithm_fits(const char *algorithm, struct slice blob);
/* The name that its signatures have: that of the plain key's algorithm. */
const char *ssh_algorithm_plain(const char *algorithm);

#endif
