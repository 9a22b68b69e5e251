/* forward - what stands behind ssh's -L, -R and -D: where to listen, and where that leads. */
#ifndef MOAT_SSHCONF_FORWARD_H
#define MOAT_SSHCONF_FORWARD_H

#include "ssh/place.h"

struct sshconf_forward {
    bool remote;             /* the server listens: -R */
    bool socks;              /* who comes says where to: -D, or -R with no target */
    struct ssh_place listen; /* its name is "" if none was given, and "*" for all addresses */
    struct ssh_place target;
};

/* letter: 'L', 'R' or 'D'. What has a slash in it is a path; brackets keep colons within a part. */
MUST_USE enum rc sshconf_forward_parse(char letter, const char *text, struct sshconf_forward *out,
                                       struct err *err);
bool sshconf_forward_eq(const struct sshconf_forward *a, const struct sshconf_forward *b);

/* A permission is a word of PermitRemoteOpen: any, none, HOST:PORT (either may be *), unix:PATTERN.
 */
bool sshconf_forward_permits(const char *permission, const struct ssh_place *place);
MUST_USE enum rc sshconf_forward_check_permission(const char *permission, struct err *err);

MUST_USE bool sshconf_forward_port(struct slice digits, uint16_t *out); /* 0 is one, too */

#endif
