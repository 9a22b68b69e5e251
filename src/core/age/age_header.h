/* age_header - the text header of an age stream, which gives each recipient the file key. */
#ifndef MOAT_CORE_AGE_AGE_HEADER_H
#define MOAT_CORE_AGE_AGE_HEADER_H

#include "core/age/age_key.h"
#include "core/base/buf.h"

#define AGE_FILE_KEY_LEN 16

void age_header_write(const struct age_recipient *to, size_t n,
                      const uint8_t file_key[AGE_FILE_KEY_LEN], struct buf *out);

/* Find the length of the header with which `start` begins. Returns RC_AGAIN if the header is
 * incomplete, and RC_CORRUPT if this is not an age stream. */
MUST_USE enum rc age_header_measure(struct slice start, size_t *n, struct err *err);

/* Verify a header that age_header_measure has found, and decrypt the file key. Returns RC_FOREIGN
 * if no identity fits, and RC_CORRUPT if the header is malformed or altered. */
MUST_USE enum rc age_header_read(struct slice header, const struct age_identity *ids, size_t n,
                                 uint8_t file_key[AGE_FILE_KEY_LEN], struct err *err);

#endif
