#include "core/cli/screen.h"

#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* Escape sequences from ECMA-48, and xterm's private modes: alternate screen (1049), cursor
 * visibility (25) and line wrapping (7). */
#define BEGIN     "\033[?1049h\033[?25l\033[?7l"
#define END       "\033[?7h\033[?25h\033[?1049l"
#define HOME      "\033[H"
#define LINE_ENDS "\033[K" /* erase to the end of the line */
#define ENDS      "\033[J" /* erase to the end of the screen */

void screen_frame(struct slice text, unsigned rows, struct buf *out)
{
    buf_append_str(out, HOME);
    for (unsigned row = 0; row < rows && text.n > 0; row++) {
        if (row > 0)
            buf_append_u8(out, '\n');
        buf_append_slice(out, slice_take_until(&text, '\n'));
        buf_append_str(out, LINE_ENDS);
    }
    buf_append_str(out, ENDS);
}

static void write_out(struct slice s)
{
    fwrite(s.p, 1, s.n, stdout);
    fflush(stdout);
}

/* Read single key presses without echo. Keys that send signals, such as Ctrl-C, still work. */
static void take_keys(struct screen *s)
{
    s->keys = tcgetattr(STDIN_FILENO, &s->before) == 0;
    struct termios at_once = s->before;
    at_once.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    at_once.c_cc[VMIN] = 0;
    at_once.c_cc[VTIME] = 0;
    if (s->keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &at_once);
}

void screen_open(struct screen *s)
{
    *s = (struct screen){.active = isatty(STDOUT_FILENO)};
    if (!s->active)
        return;
    take_keys(s);
    write_out(SLICE_LIT(BEGIN));
}

bool screen_quit_requested(struct screen *s)
{
    static const char leaves[] = {'q', 'Q', 4 /* Ctrl-D */};
    char key;
    while (s->keys && read(STDIN_FILENO, &key, 1) == 1)
        if (memchr(leaves, key, sizeof(leaves)))
            return true;
    return false;
}

void screen_show(struct screen *s, struct slice text)
{
    struct winsize size = {0};
    struct buf out = {0};
    if (!s->active) {
        if (s->begun)
            buf_append_u8(&out, '\n');
        buf_append_slice(&out, text);
    } else {
        if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0)
            size.ws_row = SCREEN_ROWS;
        screen_frame(text, size.ws_row, &out);
    }
    s->begun = true;
    write_out(buf_slice(&out));
    buf_fini(&out);
}

void screen_close(struct screen *s)
{
    if (s->active)
        write_out(SLICE_LIT(END));
    if (s->keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &s->before);
    s->active = false;
}
