/* input - reads standard input as lines of text, in any encoding that shells write. */
#ifndef MOAT_CORE_CLI_INPUT_H
#define MOAT_CORE_CLI_INPUT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define INPUT_STEP 4096 /* bytes of one read */

enum input_form { INPUT_UNKNOWN, INPUT_UTF8, INPUT_UTF16_LE, INPUT_UTF16_BE };

struct input { /* {0} is at the beginning */
    enum input_form form;
    unsigned line;             /* the number of the one that was read last */
    uint8_t bytes[INPUT_STEP]; /* read, but not returned yet */
    size_t at;
    size_t n;
};

/* Append the next line, at most max bytes, to out. shared: later lines may be for another program,
 * so nothing beyond the line is read. RC_END: there is none. RC_LIMIT; RC_INVALID: it is not text,
 * and err says so. */
MUST_USE enum rc input_line(struct input *in, bool shared, size_t max, struct buf *out,
                            struct err *err);

#endif
