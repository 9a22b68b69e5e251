/* progress - shows the progress of a long operation on standard error: a line that is redrawn on a
 * terminal, and otherwise a new line every few seconds. A short operation prints nothing. */
#ifndef MOAT_CORE_CLI_PROGRESS_H
#define MOAT_CORE_CLI_PROGRESS_H

#include "core/base/slice.h"

#define PROGRESS_DRAW_MS 200u  /* on a terminal */
#define PROGRESS_LINE_MS 2000u /* elsewhere */

struct progress { /* {0} shows nothing */
    const char *what;
    const char *unit;
    uint64_t total; /* 0 if unknown; may be changed at any time */
    uint64_t began_ns;
    uint64_t shown_ns;
    bool terminal;
};

/* `what` is a phrase such as "Reading the base". `unit` is a plural such as "revisions", or NULL
 * for bytes. Both are borrowed. */
void progress_begin(struct progress *p, const char *what, const char *unit, uint64_t total);
void progress_set(struct progress *p, uint64_t done); /* cheap: call it often */
/* Set the total and the amount of the struct progress at `arg`. For use as a callback. */
void progress_report(void *arg, uint64_t done, uint64_t total);
/* Show `line` instead of the usual text, just as often. Invisible characters are escaped. */
void progress_show(struct progress *p, struct slice line);

/* Erase the line on a terminal; the next update draws it again. Call this before printing anything
 * else. cli_print, cli_fail, setup_say and the prompts call it themselves. */
void progress_clear(void);

#endif
