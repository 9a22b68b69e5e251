/* permits - parses the address lists of permitopen, permitlisten, PermitOpen, PermitListen,
 * PermitStreamLocalOpen and PermitStreamLocalListen. Matching is in ssh/policy/match.h. */
#ifndef MOAT_SSH_CONFIG_PERMITS_H
#define MOAT_SSH_CONFIG_PERMITS_H

#include "ssh/config/diagnostics.h"

#define SSHCONF_PERMITS_MAX 4096u /* maximum number of entries in a list, as in OpenSSH */
#define SSHCONF_PORT_ANY    0     /* the port "*"; a literal port 0 is not allowed */

enum sshconf_permit_kind {
    SSHCONF_PERMIT_NONE,     /* "none" or "unix:none": matches nothing */
    SSHCONF_PERMIT_ANY,      /* "any": matches every port of every host */
    SSHCONF_PERMIT_PORT,     /* "host:80", "[::1]:*", "*:80"; for listening also "80" */
    SSHCONF_PERMIT_PATH,     /* "unix:/run/a.sock": absolute, without "..", maybe with * and ? */
    SSHCONF_PERMIT_ANY_PATH, /* "unix:any", and the "any" of PermitStreamLocal… */
};

struct sshconf_permit {
    enum sshconf_permit_kind kind;
    const char *text; /* the entry as written in the file */
    /* the host without brackets ("*" if only a port was given), the path, or "" */
    const char *name;
    const char *normal; /* for SSHCONF_PERMIT_PORT: the host after address_normalize */
    uint16_t port;
    /* true if the entry has a numeric port (with any host), or a path without wildcards */
    bool literal;
};

struct sshconf_permits { /* n is 0 if the list was not set. */
    struct sshconf_permit *entries;
    size_t n;
    struct sshconf_at at;
};

enum sshconf_permit_use { SSHCONF_TO_OPEN, SSHCONF_TO_LISTEN, SSHCONF_FOR_PATHS };

/* Parse an entry and append it to the list. On RC_INVALID or RC_LIMIT, err has OpenSSH's message
 * and a suggested fix. */
MUST_USE enum rc sshconf_permits_add(struct sshconf_permits *list, enum sshconf_permit_use use,
                                     const char *text, struct arena *arena, struct err *err);

/* Add warnings about entries that can never match. */
void sshconf_permits_review(const struct sshconf_permits *list, enum sshconf_permit_use use,
                            struct sshconf_notes *notes);

#endif
