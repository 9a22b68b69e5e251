/* secret - holds passwords, tokens and keys, and wipes them after use.
 *
 * The compiler cannot optimize the wiping away. {0} is an empty secret. Never log any part of a
 * secret. */
#ifndef MOAT_CORE_BASE_SECRET_H
#define MOAT_CORE_BASE_SECRET_H

#include "core/base/buf.h"

struct secret {
    uint8_t *p;
    size_t n;
};

void secret_wipe(void *p, size_t n); /* p may be NULL when n is 0 */
struct secret secret_copy(struct slice s);
void secret_fini(struct secret *s); /* wipes and frees the bytes, and leaves s empty */
/* like buf_reserve, but wipes the old memory */
void secret_buf_reserve(struct buf *b, size_t more);
void secret_buf_fini(struct buf *b); /* like buf_fini, but first wipes the whole capacity */

/* Compare a and b in a time that depends only on their lengths. */
bool secret_eq(struct slice a, struct slice b);

static inline struct slice secret_slice(const struct secret *s)
{
    return (struct slice){s->p, s->n};
}

#endif
