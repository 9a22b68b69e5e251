#include "core/text/time_text.h"

#include <time.h>

/* Allow a non-literal format string in the strftime call below. time_text is declared with a format
 * attribute, so the compiler checks each caller's format string instead. */
#pragma GCC diagnostic ignored "-Wformat-nonliteral"

const char *time_text(int64_t at_s, const char *format, char *out, size_t size)
{
    struct tm utc;
    if (!gmtime_r(&(time_t){(time_t)at_s}, &utc) || strftime(out, size, format, &utc) == 0)
        *out = '\0';
    return out;
}
