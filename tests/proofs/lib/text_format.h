/* text_format - the exact length of printf's output, for the formats that escape one character. */
#ifndef PROOFS_LIB_TEXT_FORMAT_H
#define PROOFS_LIB_TEXT_FORMAT_H

#include "lib/proof.h"

/* The format may end with "%c", or with "%0Nx" for a value of at most N digits. Any other
 * conversion fails the proof. */
static size_t printed_length(const char *format, uint64_t value)
{
    size_t n = 0;
    while (format[n] != '\0' && format[n] != '%')
        n++;
    const char *conversion = format + n;
    if (conversion[0] == '\0')
        return n;
    if (conversion[1] == 'c' && conversion[2] == '\0')
        return n + 1;
    CHECK(conversion[1] == '0' && conversion[3] == 'x' && conversion[4] == '\0');
    unsigned width = conversion[2] - '0';
    CHECK(width <= 8 && value >> 4 * width == 0);
    return n + width;
}

#endif
