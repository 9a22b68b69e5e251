/* percent - decodes the %XX escapes of URLs, forms and HTTP headers (RFC 3986 2.1). */
#ifndef MOAT_CORE_TEXT_PERCENT_H
#define MOAT_CORE_TEXT_PERCENT_H

#include "core/base/arena.h"
#include "core/base/buf.h"

enum percent_plus { PERCENT_KEEP_PLUS, PERCENT_PLUS_IS_SPACE };

/* Return the byte that the %XX escape at the start of text encodes, or -1 if there is no escape. */
int percent_escape_value(struct slice text);

/* Decode text into out, which needs text.n bytes and may be the text itself. A '%' without two hex
 * digits is copied unchanged. Unless invalid is NULL, *invalid is set to the first such '%' in
 * text, or to NULL if there is none. */
struct slice percent_decode(struct slice text, enum percent_plus plus, uint8_t *out,
                            const uint8_t **invalid);

/* Append the decoded text to out; '+' is kept. Returns false if text has an invalid escape. */
bool percent_append(struct slice text, struct buf *out);

/* Decode text into the arena and add a terminating NUL; '+' and invalid escapes are kept. */
struct slice percent_copy(struct slice text, struct arena *arena);

#endif
