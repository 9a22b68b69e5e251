/* text - invisible characters in values that people enter, and how messages show them.
 *
 * Values come from env files that keep quotation marks, from files with Windows line ends, from web
 * pages with no-break spaces. Where such characters cannot be part of a value (a number, a URL)
 * they are removed. In a path or a name they would silently mean another place than intended, so
 * there they are refused. */
#ifndef MOAT_CORE_BASE_TEXT_H
#define MOAT_CORE_BASE_TEXT_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define TEXT_QUOTED_MAX 160 /* bytes of a quoted text, terminating zero included */
#define TEXT_SHOWN_MAX  8   /* the same for one character with its escape */

/* Without blanks at both ends, and without one pair of quotation marks around the rest. Blanks are
 * also control characters, no-break and invisible spaces, byte-order marks. */
struct slice text_trim(struct slice s);
struct slice text_trim_blanks(struct slice s); /* the quotation marks stay */

/* The text after the leading dashes, if one of them is a long dash (word processors and web pages
 * turn "--" into one); else a slice with p NULL. */
struct slice text_behind_long_dash(struct slice s);

/* RC_INVALID for a path or a name with a blank or quotation mark at an end, or with anything in it
 * that cannot be seen. err has the reason alone, naming the character. */
MUST_USE enum rc text_check(struct slice s, struct err *err);

/* The name of the first invisible character in s, spaces not counted; NULL: there is none. */
const char *text_hidden(struct slice s);

/* Write s with escapes for what cannot be seen, spaces left out: \r, \x1b, \u00a0. What does not
 * fit in max bytes, terminating zero included, is cut. */
void text_show(struct slice s, char *out, size_t max);

/* The same in double quotes, as Go's %q. Returns out. */
const char *text_quote(struct slice s, char out[TEXT_QUOTED_MAX]);

#endif
