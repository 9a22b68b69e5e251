/* stream - compresses with zstd and then encrypts with age, and the reverse, in bounded memory.
 *
 * `age -d | zstd -d` undoes what a sealer does. If keys->plaintext is set, the age layer is left
 * out in both directions; the input never decides that. Each handle is used by one thread at a
 * time. */
#ifndef MOAT_BACKUP_SEAL_STREAM_H
#define MOAT_BACKUP_SEAL_STREAM_H

#include "backup/seal/keys.h"

/* keys must have a recipient, or `plaintext` set; the process aborts otherwise. They are not used
 * after the call. A sealer needs about 4 MB. Both functions append to out, from which the caller
 * may remove bytes between calls. */
struct sealer *sealer_new(const struct backup_keys *keys);
void sealer_add(struct sealer *s, struct slice plain, struct buf *out);
void sealer_finish(struct sealer *s, struct buf *out);
void sealer_free(struct sealer *s);

/* keys are borrowed until unsealer_free. The sink gets pieces of at most 128 KiB. */
struct unsealer *unsealer_new(const struct backup_keys *keys, struct seal_sink sink);
/* The input may be cut anywhere. The output is known to be complete only after unsealer_finish.
 * Both return RC_FOREIGN if no identity fits, RC_CORRUPT for damaged or truncated input, or the
 * sink's result; err gives only the reason. After a failure, only free the unsealer. */
MUST_USE enum rc unsealer_add(struct unsealer *u, struct slice sealed, struct err *err);
MUST_USE enum rc unsealer_finish(struct unsealer *u, struct err *err);
void unsealer_free(struct unsealer *u);

/* The same for a whole message, which is appended to out. unseal_bytes returns RC_LIMIT if the
 * message is longer than max bytes, and leaves out->n unchanged on failure. */
void seal_bytes(const struct backup_keys *keys, struct slice plain, struct buf *out);
MUST_USE enum rc unseal_bytes(const struct backup_keys *keys, struct slice sealed, size_t max,
                              struct buf *out, struct err *err);

#endif
