/* forward - parses the arguments of ssh's -L, -R and -D: a listen address and a target. */
#ifndef MOAT_SSH_CONFIG_FORWARD_H
#define MOAT_SSH_CONFIG_FORWARD_H

#include "core/text/address.h"

struct sshconf_forward {
    bool remote; /* the server listens: -R */
    bool socks;  /* each connection names its target with SOCKS: -D, or -R without a target */
    bool empty_address;    /* ":PORT", which means the same as "*:PORT" */
    struct address listen; /* the name is "" if no host was given, and "*" for all addresses */
    struct address target;
};

/* Parse a forward; `letter` is 'L', 'R' or 'D'. A field that contains a slash is a socket path.
 * Brackets or a backslash protect a colon inside a field. ${NAME} is expanded first. */
MUST_USE enum rc sshconf_forward_parse(char letter, const char *text, struct sshconf_forward *out,
                                       struct err *err);
bool sshconf_forward_eq(const struct sshconf_forward *a, const struct sshconf_forward *b);

/* Return true if one PermitRemoteOpen entry allows this address. An entry is any, none, HOST:PORT
 * (either part may be *) or unix:PATTERN. */
bool sshconf_forward_permits(const char *permission, const struct address *addr);
/* Call address_narrow on `addr`, passing the host of `permission`, which is the PermitRemoteOpen
 * entry that allowed the address. */
void sshconf_forward_narrow(const char *permission, struct address *addr);
MUST_USE enum rc sshconf_forward_check_permission(const char *permission, struct err *err);

/* Parse a port: a number (0 is allowed) or a name from /etc/services. */
MUST_USE bool sshconf_forward_port(struct slice text, uint16_t *out);

#endif
