/* text - detects invisible characters in user input, and escapes them in messages.
 *
 * Values may come from env files that keep quotation marks, files with Windows line endings, or web
 * pages with no-break spaces. Such characters are removed where they cannot be part of the value,
 * as in a number or a URL. They are rejected in paths and names, where they would silently select
 * something other than what the user intended. */
#ifndef MOAT_CORE_BASE_TEXT_H
#define MOAT_CORE_BASE_TEXT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define TEXT_QUOTED_MAX 160 /* buffer size for a quoted text */
#define TEXT_SHOWN_MAX  8   /* buffer size for one escaped character */

/* Remove blanks from both ends, and then one pair of surrounding quotation marks. Blanks include
 * control characters, no-break and zero-width spaces, and byte-order marks. */
struct slice text_trim(struct slice s);
struct slice text_trim_blanks(struct slice s); /* keeps quotation marks */

/* If s begins with dashes that include a typographic dash (such as an em dash), return the text
 * after the dashes; otherwise return a slice with p == NULL. Word processors and web pages turn
 * "--" into a typographic dash. */
struct slice text_behind_long_dash(struct slice s);

/* Check a path or a name. Returns RC_INVALID if it begins or ends with a blank or a quotation mark,
 * or contains an invisible character. err gives only the reason, and names the character. */
MUST_USE enum rc text_check(struct slice s, struct err *err);

/* Return the name of the first invisible character in s other than a space, or NULL. */
const char *text_hidden(struct slice s);

/* Copy s to out, escaping invisible characters other than spaces as \r, \x1b or \u00a0. The result
 * is truncated to max bytes, including the terminating NUL. */
void text_show(struct slice s, char *out, size_t max);

/* Like text_show, but in double quotes, as Go's %q. Returns out. */
const char *text_quote(struct slice s, char out[TEXT_QUOTED_MAX]);

/* Like text_show, without a limit on the length. The caller frees the result of text_shown. */
char *text_shown(struct slice s);
void text_append_shown(struct slice s, struct buf *out);

bool text_contains(struct slice text, const char *part);
bool text_is_space(uint8_t c);                /* like isspace in the C locale */
struct slice text_trim_space(struct slice s); /* removes only those characters */

static inline bool text_is_set(const char *text)
{
    return text && *text;
}

#endif
