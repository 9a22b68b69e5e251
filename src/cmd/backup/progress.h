/* progress - shows the progress of a long operation on standard error: a line that is redrawn on a
 * terminal, and otherwise a new line every few seconds. A short operation prints nothing. */
#ifndef MOAT_CMD_BACKUP_PROGRESS_H
#define MOAT_CMD_BACKUP_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

#define BACKUP_PROGRESS_DRAW_MS 200u  /* on a terminal */
#define BACKUP_PROGRESS_LINE_MS 2000u /* elsewhere */

struct backup_progress { /* {0} is valid for backup_progress_end */
    const char *what;
    const char *unit;
    uint64_t total; /* 0 if unknown; may be changed at any time */
    uint64_t began_ns;
    uint64_t shown_ns;
    bool terminal;
    bool drawn;
};

/* `what` is a phrase such as "Reading the base". `unit` is a plural such as "revisions", or NULL
 * for bytes. Both are borrowed. */
void backup_progress_begin(struct backup_progress *p, const char *what, const char *unit,
                           uint64_t total);
void backup_progress_set(struct backup_progress *p, uint64_t done); /* cheap: call it often */
/* Erase the line on a terminal. Call this before printing anything else; a later
 * backup_progress_set draws the line again. */
void backup_progress_end(struct backup_progress *p);

#endif
