/* gotext - formats and parses numbers, durations and quoted strings exactly as Go does.
 *
 * etcdctl's output and error messages come from Go libraries: strconv, time.Duration, fmt's %q, and
 * go-humanize for sizes. moat must reproduce them. */
#ifndef MOAT_CORE_TEXT_GOTEXT_H
#define MOAT_CORE_TEXT_GOTEXT_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* Append text as Go's %q does: in double quotes, with unprintable characters escaped. */
void go_quote(struct slice text, struct buf *out);

/* Append each byte in the form \x41, as etcdctl prints keys with --hex. */
void go_hex(struct slice bytes, struct buf *out);

/* Append a duration, given in nanoseconds, in a form such as "1.5ms" or "2m0s". */
void go_duration(int64_t ns, struct buf *out);
MUST_USE enum rc go_duration_parse(const char *text, int64_t *ns, struct err *err);

/* Parse an integer. Base 0 takes the base from the prefix (0x, 0o, 0b or 0). On failure, err has
 * the message of Go's strconv. */
MUST_USE enum rc go_int_parse(const char *text, int base, int64_t *v, struct err *err);
MUST_USE enum rc go_uint_parse(const char *text, int base, uint64_t *v, struct err *err);
MUST_USE enum rc go_bool_parse(struct slice text, bool *v, struct err *err);

/* Append Go's text for an errno value, such as "no such file or directory". */
void go_errno(int error, struct buf *out);

/* Append a size in decimal units, such as "20 kB" or "2.1 GB". */
void go_size(uint64_t bytes, struct buf *out);

#endif
