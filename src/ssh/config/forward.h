/* forward - what stands behind ssh's -L, -R and -D: where to listen, and where that leads. */
#ifndef MOAT_SSH_CONFIG_FORWARD_H
#define MOAT_SSH_CONFIG_FORWARD_H

#include "core/text/address.h"

struct sshconf_forward {
    bool remote;           /* the server listens: -R */
    bool socks;            /* who comes says where to: -D, or -R with no target */
    bool empty_address;    /* ":PORT", which means the same as "*:PORT" */
    struct address listen; /* its name is "" if none was given, and "*" for all addresses */
    struct address target;
};

/* letter: 'L', 'R' or 'D'. What has a slash in it is a path; brackets or a backslash keep a
 * colon within a part. ${NAME} is replaced first. */
MUST_USE enum rc sshconf_forward_parse(char letter, const char *text, struct sshconf_forward *out,
                                       struct err *err);
bool sshconf_forward_eq(const struct sshconf_forward *a, const struct sshconf_forward *b);

/* A permission is a word of PermitRemoteOpen: any, none, HOST:PORT (either may be *), unix:PATTERN.
 */
bool sshconf_forward_permits(const char *permission, const struct address *addr);
/* address_narrow by the host of a permission that permits the place. */
void sshconf_forward_narrow(const char *permission, struct address *addr);
MUST_USE enum rc sshconf_forward_check_permission(const char *permission, struct err *err);

/* A number, 0 included, or a name from /etc/services. */
MUST_USE bool sshconf_forward_port(struct slice text, uint16_t *out);

#endif
