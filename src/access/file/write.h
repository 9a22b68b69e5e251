/* write - writes the values of an access file, so that the reader gets exactly the same bytes back.
 *
 * Each value is one line of printable text that is valid in YAML's flow and block styles. */
#ifndef MOAT_ACCESS_FILE_WRITE_H
#define MOAT_ACCESS_FILE_WRITE_H

#include "access/rights/model.h"
#include "core/base/buf.h"

/* Append a user name. A name that is not valid UTF-8 becomes {hex: '6162ff'}. */
void access_write_name(struct buf *out, struct slice name);
/* Append "  NAME:", the start of a user's entry under `users:`. A name that is too long for that
 * form takes two lines, as in "  ? NAME\n  :". */
void access_write_user_key(struct buf *out, struct slice name);
/* Append 'KEY' or 'PREFIX*' if that is exact. Otherwise append {key: K}, {prefix: K}, {from: K} or
 * {from: K, to: K}, where K is a string or {hex: '...'}. */
void access_write_pattern(struct buf *out, struct key_interval keys);
/* Append the value of a limit, such as 10M, 50/s or unlimited. value is not 0. */
void access_write_limit(struct buf *out, enum access_limit limit, uint64_t value);
/* Append a mapping such as {bytes: 10M, enforce: false}. At least one field must be set. */
void access_write_limits(struct buf *out, const struct access_limits *limits);

#endif
