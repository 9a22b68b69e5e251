/* key_text - prints keys, names and key sets for people.
 *
 * The output is one line of valid UTF-8 without control or invisible characters, whatever the
 * input. It still needs escaping for HTML, XML, JSON or a shell. To write an access file, use
 * access/file/write.h instead. */
#ifndef MOAT_ACCESS_RIGHTS_KEY_TEXT_H
#define MOAT_ACCESS_RIGHTS_KEY_TEXT_H

#include "access/rights/key_set.h"
#include "core/base/buf.h"

/* Return the length of the longest prefix that consists of visible characters and spaces. */
size_t key_text_printable_len(struct slice bytes);

/* Append bytes in double quotes, with the escapes \" \\ \n \r \t, \xNN for another byte and \uNNNN
 * for an invisible character. For valid UTF-8, the result is also a YAML string. */
void key_text_quoted(struct buf *out, struct slice bytes);
/* Read what key_text_quoted wrote from the front of *text. Returns false if it is malformed. */
MUST_USE bool key_text_unquote(struct slice *text, struct buf *out);
/* Append a key or a user name. It is quoted only if it could be misread: if it is empty, contains a
 * blank, a comma or a byte that needs an escape, or ends with "*". */
void key_text_word(struct buf *out, struct slice bytes);
/* Append KEY, PREFIX*, *, [FROM, TO) or [FROM, end). */
void key_text_interval(struct buf *out, struct key_interval i);
/* Append the comma-separated parts of a set, or "nothing". A part is an interval, or a prefix with
 * exceptions, as in "a* except ab*, ac". Parts with exceptions are separated by semicolons. */
void key_text_set(struct buf *out, struct key_set s);

/* The same as strings in an arena, for printf. */
const char *key_text_word_str(struct arena *a, struct slice bytes);
const char *key_text_interval_str(struct arena *a, struct key_interval i);
const char *key_text_set_str(struct arena *a, struct key_set s);

#endif
