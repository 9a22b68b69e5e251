/* html - writes text and numbers into an HTML page.
 *
 * Key names, member names and error messages come from strangers. They enter the page only through
 * html_text. */
#ifndef MOAT_DOCTOR_STATUS_HTML_H
#define MOAT_DOCTOR_STATUS_HTML_H

#include "core/base/buf.h"

#define HTML_ELLIPSIS "\xe2\x80\xa6"
#define HTML_DASH     "\xe2\x80\x93" /* shown in place of an unknown number */

/* Append any bytes as text that is safe in an element and in a quoted attribute. The result is
 * valid UTF-8. Invalid bytes and control characters are shown as \x1b, and invisible characters,
 * including those that change the writing direction, as \u202e.
 *
 * At most max bytes are appended, and then an ellipsis if the text was truncated. Returns false if
 * the text was truncated. */
bool html_text(struct slice text, size_t max, struct buf *out);

/* Append a whole number with separators: "1,204,311". */
void html_count(uint64_t n, struct buf *out);
/* Append a measured value with two or three digits: "0", "0.4", "38", "1.2k", "3.4M". A value that
 * is negative or not finite is unknown. */
void html_measure(double value, struct buf *out);
/* Append a duration, given in seconds, as "0.4 ms", "12 ms" or "1.5 s". Unknown as above. */
void html_latency(double seconds, struct buf *out);
/* Append a time span in its largest unit that gives at least 2: "45 s", "3 minutes", "80 days". */
void html_span(uint64_t seconds, struct buf *out);

enum html_time_form { HTML_TIME_OF_DAY, HTML_DATE_AND_TIME };
/* Append a Unix time in the local time zone. */
void html_time(int64_t unix_s, enum html_time_form form, struct buf *out);

/* Return the ending of a plural noun: "" for 1, and otherwise "s". */
const char *html_plural(uint64_t n);

#endif
