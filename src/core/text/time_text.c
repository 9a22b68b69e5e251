#include "core/text/time_text.h"

#include <time.h>

/* The attribute in the header makes the compiler check the format at each call. */
#pragma GCC diagnostic ignored "-Wformat-nonliteral"

const char *time_text(int64_t at_s, const char *format, char *out, size_t size)
{
    struct tm utc;
    if (!gmtime_r(&(time_t){(time_t)at_s}, &utc) || strftime(out, size, format, &utc) == 0)
        *out = '\0';
    return out;
}
