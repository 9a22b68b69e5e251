/* diagnostics - notes, warnings and errors about lines of OpenSSH's files, for the
 * administrator. */
#ifndef MOAT_SSH_CONFIG_DIAGNOSTICS_H
#define MOAT_SSH_CONFIG_DIAGNOSTICS_H

#include "ssh/config/lines.h"

/* maximum number of notes of each severity in one list; further notes are dropped */
#define SSHCONF_NOTES_MAX 1000u

enum sshconf_severity {
    SSHCONF_NOTE,    /* the line concerns a feature that the hub does not have */
    SSHCONF_WARNING, /* the line has no effect, or is harmful */
    SSHCONF_DEAD,    /* the line, or the file, cannot be used */
    SSHCONF_SEVERITIES,
};

struct sshconf_note {
    struct sshconf_note *next;
    enum sshconf_severity severity;
    struct sshconf_at at;
    const char *text; /* one line without file and line number; control characters are escaped */
};

struct sshconf_notes { /* A zeroed list is empty. */
    struct sshconf_note *first;
    size_t n[SSHCONF_SEVERITIES];
    struct arena arena;
};

/* Append a note unless an identical one exists. All arguments are copied. `notes` may be NULL. */
void sshconf_note(struct sshconf_notes *notes, enum sshconf_severity severity, struct sshconf_at at,
                  const char *fmt, ...) PRINTF(4, 5);
void sshconf_notes_fini(struct sshconf_notes *notes);

/* Format a location as "FILE:LINE", as "FILE" if the line is 0, or as "default" if there is no
 * file. Returns out. */
#define SSHCONF_WHERE_MAX 320
const char *sshconf_where(struct sshconf_at at, char out[SSHCONF_WHERE_MAX]);
bool sshconf_at_eq(struct sshconf_at a, struct sshconf_at b);

#endif
