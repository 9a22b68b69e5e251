/* blob - an immutable, reference-counted byte string.
 *
 * For example, an event that a thousand clients watch is encoded once and shared, also between
 * threads. */
#ifndef MOAT_CORE_BASE_BLOB_H
#define MOAT_CORE_BASE_BLOB_H

#include "core/base/buf.h"
#include "core/base/cc.h"

struct blob {
    size_t n;
    _Atomic uint32_t owners;
    /* number of queues that hold the blob; only the first counts its size against a memory
     * budget */
    _Atomic uint32_t queues;
    uint8_t *p;
    _Atomic(struct blob *) json; /* cached JSON form, created on first use */
};

/* Create a blob with one reference. Takes ownership of the bytes of b, and leaves b empty. */
MUST_USE struct blob *blob_new(struct buf *b);
struct blob *blob_share(struct blob *b); /* adds a reference and returns b */
void blob_release(struct blob *b);       /* drops a reference; accepts NULL */

static inline struct slice blob_slice(const struct blob *b)
{
    return (struct slice){b->p, b->n};
}

#endif
