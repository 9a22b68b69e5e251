/* value - parses numbers, sizes, durations and booleans in flags and configuration files.
 *
 * Blanks and quotation marks around a value are ignored (core/base/text.h). All spellings of Go's
 * strconv and time packages are accepted, because etcd command lines use them. Other spellings are
 * accepted if they are unambiguous. On failure, *out is unchanged, and err says only what is wrong
 * with the value and what is expected. */
#ifndef MOAT_CORE_BASE_VALUE_H
#define MOAT_CORE_BASE_VALUE_H

#include "core/base/err.h"
#include "core/base/slice.h"

#include <stdbool.h>

/* The unit of a number that is written without a suffix. The unit also decides which suffixes are
 * allowed. */
enum value_unit {
    VALUE_ONES,  /* no unit */
    VALUE_BYTES, /* bytes, with an optional suffix: 8G */
    VALUE_MS,    /* whole milliseconds: 2s is 2000 */
    VALUE_S,     /* whole seconds */
};

/* Parse an integer such as 1000, 1_000, 0x3e8, 0b11, 0o17, 017 (octal, as in Go), 1e3,
 * 8.589934592e+09 or 1000.0. Returns RC_LIMIT if it is greater than max. */
MUST_USE enum rc value_uint(struct slice text, enum value_unit unit, uint64_t max, uint64_t *out,
                            struct err *err);
MUST_USE enum rc value_int(struct slice text, enum value_unit unit, int64_t *out, struct err *err);

/* Parse a duration such as 90s, 1.5h or 1h30m into nanoseconds, like Go's time.ParseDuration.
 * Blanks are allowed between the parts. */
MUST_USE enum rc value_duration(struct slice text, int64_t *out, struct err *err);
/* Return the nanoseconds in a duration unit (ns, us, µs, ms, s, m, h, d), or 0 for other names. */
uint64_t value_unit_ns(struct slice name);

/* Parse true, yes, on, t, y, 1 or their opposites, ignoring case. */
MUST_USE enum rc value_bool(struct slice text, bool *out, struct err *err);

/* Parse digits strictly: blanks, signs and underscores are rejected. base is 2 to 16, or 0 to take
 * it from a prefix (0x, 0b, 0o or 0). Returns RC_MALFORMED if text is empty or has another
 * character, and RC_LIMIT if the number is greater than max. */
MUST_USE enum rc value_digits(struct slice text, unsigned base, uint64_t max, uint64_t *out);

/* Parse exactly 2 * n hexadecimal digits into n bytes. A failure may leave out partly written. */
MUST_USE bool value_hex_read(struct slice text, size_t n, uint8_t *out);
/* Write two lowercase hexadecimal digits for each byte, and a NUL unless bytes is empty. */
void value_hex_write(struct slice bytes, char *out);

#endif
