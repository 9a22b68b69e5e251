/* time_text - a time in UTC as text. */
#ifndef MOAT_CORE_TEXT_TIME_TEXT_H
#define MOAT_CORE_TEXT_TIME_TEXT_H

#include <stddef.h>
#include <stdint.h>

#define TIME_TEXT_MAX     32 /* enough for each of these formats */
#define TIME_TEXT_RFC3339 "%Y-%m-%dT%H:%M:%SZ"
#define TIME_TEXT_PLAIN   "%F %T UTC"

/* Format Unix seconds as strftime(3) does, and return `out`. The text is empty if the time is out
 * of range, or does not fit into `size` bytes. */
const char *time_text(int64_t at_s, const char *format, char *out, size_t size)
    __attribute__((format(strftime, 2, 0)));

#endif
