/* screen - displays a text that is redrawn in place on a terminal. If standard output is not a
 * terminal, each version of the text is printed after the previous one.
 *
 * The terminal's alternate screen is used, so the previous contents reappear on close. */
#ifndef MOAT_CORE_CLI_SCREEN_H
#define MOAT_CORE_CLI_SCREEN_H

#include "core/base/buf.h"

#include <termios.h>

#define SCREEN_ROWS 24u /* for a terminal that does not report its size */

struct screen {
    bool active; /* standard output is a terminal */
    bool begun;
    bool keys;             /* standard input is also a terminal, set to return single keys */
    struct termios before; /* the terminal's previous settings */
};

void screen_open(struct screen *s);
void screen_show(struct screen *s, struct slice text);
void screen_close(struct screen *s); /* restores the terminal */
/* Return true if the user has typed q or ended the input. */
bool screen_quit_requested(struct screen *s);

/* Append the escape sequences that draw text over the previous text, in at most `rows` lines. */
void screen_frame(struct slice text, unsigned rows, struct buf *out);

#endif
