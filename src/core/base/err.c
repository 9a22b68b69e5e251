#include "core/base/err.h"

#include "core/base/text.h"

#include <stdarg.h>
#include <stdio.h>

enum rc err_set(struct err *err, enum rc rc, const char *fmt, ...)
{
    if (err && err->text[0] == '\0') {
        char text[ERR_TEXT_MAX];
        va_list args;
        va_start(args, fmt);
        vsnprintf(text, sizeof(text), fmt, args);
        va_end(args);
        text_show(slice_str(text), err->text, sizeof(err->text));
        err->rc = rc;
    }
    return rc;
}
