/* diagnostics - what an administrator should hear about the lines of OpenSSH's files. */
#ifndef MOAT_SSH_CONFIG_DIAGNOSTICS_H
#define MOAT_SSH_CONFIG_DIAGNOSTICS_H

#include "ssh/config/lines.h"

#define SSHCONF_NOTES_MAX 1000u /* of each weight in a list; more are dropped */

enum sshconf_severity {
    SSHCONF_NOTE,    /* it concerns something that the hub does not have */
    SSHCONF_WARNING, /* it has no effect, or does harm */
    SSHCONF_DEAD,    /* the line, or the file, cannot be used */
    SSHCONF_SEVERITIES,
};

struct sshconf_note {
    struct sshconf_note *next;
    enum sshconf_severity severity;
    struct sshconf_at at;
    const char *text; /* one line, without the place; control characters are escaped */
};

struct sshconf_notes { /* {0} is empty */
    struct sshconf_note *first;
    size_t n[SSHCONF_SEVERITIES];
    struct arena arena;
};

/* Append one, unless the same is there already. All is copied. notes may be NULL. */
void sshconf_note(struct sshconf_notes *notes, enum sshconf_severity severity, struct sshconf_at at,
                  const char *fmt, ...) PRINTF(4, 5);
void sshconf_notes_fini(struct sshconf_notes *notes);

/* "FILE:LINE", "FILE" for line 0, "default" without a file. Returns out. */
#define SSHCONF_WHERE_MAX 320
const char *sshconf_where(struct sshconf_at at, char out[SSHCONF_WHERE_MAX]);
bool sshconf_at_eq(struct sshconf_at a, struct sshconf_at b);

#endif
