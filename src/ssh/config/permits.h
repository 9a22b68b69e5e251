/* permits - lists of places, as permitopen, permitlisten, PermitOpen, PermitListen,
 * PermitStreamLocalOpen and PermitStreamLocalListen write them. This is their syntax alone. */
#ifndef MOAT_SSH_CONFIG_PERMITS_H
#define MOAT_SSH_CONFIG_PERMITS_H

#include "ssh/config/diagnostics.h"

#define SSHCONF_PERMITS_MAX 4096u /* entries of a list, as in OpenSSH */
#define SSHCONF_PORT_ANY    0     /* written as a star; a port 0 cannot be written */

enum sshconf_permit_kind {
    SSHCONF_PERMIT_NONE,     /* "none", "unix:none": it matches nothing */
    SSHCONF_PERMIT_ANY,      /* "any": each port of each host */
    SSHCONF_PERMIT_PORT,     /* "host:80", "[::1]:*", "*:80"; for listening also "80" */
    SSHCONF_PERMIT_PATH,     /* "unix:/run/a.sock": absolute, without "..", maybe with * and ? */
    SSHCONF_PERMIT_ANY_PATH, /* "unix:any", and the "any" of PermitStreamLocal… */
};

struct sshconf_permit {
    enum sshconf_permit_kind kind;
    const char *text; /* as it was written */
    const char *name; /* the host without brackets ("*" for a port alone), or the path; else "" */
    uint16_t port;
    bool literal; /* the port is a number, whatever the host is; or the path has no wildcard */
};

struct sshconf_permits { /* n 0: nothing was written */
    struct sshconf_permit *entries;
    size_t n;
    struct sshconf_at at;
};

enum sshconf_permit_use { SSHCONF_TO_OPEN, SSHCONF_TO_LISTEN, SSHCONF_FOR_PATHS };

/* Append an entry. RC_INVALID, RC_LIMIT: err has OpenSSH's reason, and what to write instead. */
MUST_USE enum rc sshconf_permits_add(struct sshconf_permits *list, enum sshconf_permit_use use,
                                     const char *text, struct arena *arena, struct err *err);

/* Warn of entries that can match nothing. */
void sshconf_permits_review(const struct sshconf_permits *list, enum sshconf_permit_use use,
                            struct sshconf_notes *notes);

#endif
