/* progress - shows a progress bar on standard error, if standard error is a terminal. */
#ifndef MOAT_CMD_CTL_PROGRESS_H
#define MOAT_CMD_CTL_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct progress {
    const char *what;
    uint64_t total; /* 0 if unknown */
    uint64_t done;
    uint64_t shown_ns;
    bool active;
    bool colour; /* true unless NO_COLOR is set (no-color.org) */
};

void progress_begin(struct progress *p, const char *what, uint64_t total);
void progress_total(struct progress *p, uint64_t total);
void progress_set(struct progress *p, uint64_t done); /* redraws at most ten times a second */
void progress_end(struct progress *p);                /* erases the progress bar */

#endif
