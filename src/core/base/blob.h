/* blob - reference-counted, immutable bytes.
 *
 * An event that a thousand clients watch is encoded once and shared, also between threads. */
#ifndef MOAT_CORE_BASE_BLOB_H
#define MOAT_CORE_BASE_BLOB_H

#include "core/base/buf.h"
#include "core/base/cc.h"

struct blob {
    size_t n;
    _Atomic uint32_t owners;
    _Atomic uint32_t queues; /* how many owners are queues that count its bytes in a budget; only
                                the first one does */
    uint8_t *p;
    _Atomic(struct blob *) json; /* the same content in JSON, once somebody needed it */
};

/* With one owner, the caller. Takes over the bytes of b, which is empty after. */
MUST_USE struct blob *blob_new(struct buf *b);
struct blob *blob_share(struct blob *b); /* one more owner; returns b */
void blob_release(struct blob *b);       /* NULL is fine */

static inline struct slice blob_slice(const struct blob *b)
{
    return (struct slice){b->p, b->n};
}

#endif
