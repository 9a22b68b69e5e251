/* input - reads lines of text from standard input, in UTF-8 or UTF-16. */
#ifndef MOAT_CORE_CLI_INPUT_H
#define MOAT_CORE_CLI_INPUT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define INPUT_STEP 4096 /* bytes per read */

enum input_form { INPUT_UNKNOWN, INPUT_UTF8, INPUT_UTF16_LE, INPUT_UTF16_BE };

struct input { /* initialize with {0} */
    enum input_form form;
    unsigned line;             /* number of the last line read */
    uint8_t bytes[INPUT_STEP]; /* input that has not been returned yet */
    size_t at;
    size_t n;
};

/* Append the next line, of at most max bytes, to out. If `shared` is true, nothing beyond the line
 * is read, so that another program can read the rest. Returns RC_END at the end of input, RC_LIMIT
 * if the line is too long, and RC_INVALID, with err set, if the input is not text. */
MUST_USE enum rc input_line(struct input *in, bool shared, size_t max, struct buf *out,
                            struct err *err);

#endif
