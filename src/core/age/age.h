/* age - encrypts and decrypts streams in the binary age format, version 1 (c2sp.org/age).
 *
 * Only X25519 recipients are used; stanzas of other types are skipped. The format does not
 * authenticate the sender, so backups are also signed (core/age/sign.h). */
#ifndef MOAT_CORE_AGE_AGE_H
#define MOAT_CORE_AGE_AGE_H

#include "core/age/age_key.h"
#include "core/base/buf.h"

#define AGE_CHUNK_LEN      (64u << 10) /* plaintext bytes that are authenticated together */
#define AGE_HEADER_MAX     (64u << 10)
#define AGE_RECIPIENTS_MAX 16

/* Receives output, which is valid only during the call. Any result other than RC_OK stops the
 * stream and is passed on to the caller. */
struct seal_sink {
    enum rc (*write)(void *arg, struct slice bytes, struct err *err);
    void *arg;
};

/* Begin a stream for 1 to AGE_RECIPIENTS_MAX recipients. All three functions append to out. */
struct age_writer *age_writer_new(const struct age_recipient *to, size_t n, struct buf *out);
void age_writer_add(struct age_writer *w, struct slice plain, struct buf *out);
void age_writer_finish(struct age_writer *w, struct buf *out);
void age_writer_free(struct age_writer *w);

/* The identities are borrowed until age_reader_free. */
struct age_reader *age_reader_new(const struct age_identity *ids, size_t n, struct seal_sink sink);
/* Decrypt the next bytes. The sink gets only authenticated chunks, but the stream is known to be
 * complete only after age_reader_finish. Both return RC_FOREIGN if no identity fits, and RC_CORRUPT
 * for a stream that is malformed, altered or truncated. After a failure, only free the reader. */
MUST_USE enum rc age_reader_add(struct age_reader *r, struct slice in, struct err *err);
MUST_USE enum rc age_reader_finish(struct age_reader *r, struct err *err);
void age_reader_free(struct age_reader *r);

/* The same for a short message and one key. Both append to out. After age_decrypt, free out with
 * secret_buf_fini, even on failure. */
void age_encrypt(const struct age_recipient *to, struct slice plain, struct buf *out);
MUST_USE enum rc age_decrypt(const struct age_identity *id, struct slice in, struct buf *out,
                             struct err *err);

#endif
