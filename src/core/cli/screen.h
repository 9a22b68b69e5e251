/* screen - shows a text that is updated in place on a terminal; elsewhere each version follows the
 * last.
 *
 * It uses the terminal's alternate screen, so the previous content comes back in the end. */
#ifndef MOAT_CORE_CLI_SCREEN_H
#define MOAT_CORE_CLI_SCREEN_H

#include "core/base/buf.h"

#include <termios.h>

#define SCREEN_ROWS 24u /* for a terminal that does not report its size */

struct screen {
    bool active; /* standard output is a terminal */
    bool begun;
    bool keys;             /* standard input is a terminal, too, and returns single keys */
    struct termios before; /* the terminal's previous settings */
};

void screen_open(struct screen *s);
void screen_show(struct screen *s, struct slice text);
void screen_close(struct screen *s); /* the terminal is as it was */
/* Has the user typed q or ended the input? */
bool screen_quit_requested(struct screen *s);

/* Append the sequence that draws the text over the previous one, at most `rows` lines. */
void screen_frame(struct slice text, unsigned rows, struct buf *out);

#endif
