/* prefetch - reads objects in parallel, and returns them in the order in which they were added.
 *
 * Worker threads with their own handles read ahead of the caller, which hides the latency of a
 * bucket. All functions must be called by one thread. */
#ifndef MOAT_BACKUP_STORE_PREFETCH_H
#define MOAT_BACKUP_STORE_PREFETCH_H

#include "backup/store/store.h"

#define BACKUP_PREFETCH_THREADS 16u
/* Limits on the objects that are being read or wait for the caller. An object that is larger than
 * the limit is read alone. */
#define BACKUP_PREFETCH_OBJECTS_MAX 256u
#define BACKUP_PREFETCH_BYTES_MAX   (48u << 20)

struct backup_prefetch;

/* The store is cloned, so the caller can keep using it. backup_store_cancel on that store also
 * cancels the prefetcher. The store must outlive the prefetcher. */
MUST_USE enum rc backup_prefetch_new(struct backup_store *store, struct backup_prefetch **out,
                                     struct err *err);
/* Cancel the remaining reads, and wait for the threads. Accepts NULL. */
void backup_prefetch_free(struct backup_prefetch *p);

/* Verifies an object that has been read. `number` counts the added objects from 0. */
typedef enum rc backup_prefetch_check(const void *arg, size_t number, struct slice bytes,
                                      struct err *err);
/* Let the worker threads call `check` for each object, several at the same time. Its result becomes
 * the result of reading the object. Call this before the first object is added. */
void backup_prefetch_set_check(struct backup_prefetch *p, backup_prefetch_check *check,
                               const void *arg);

/* Add an object to the queue, which has no limit. The name is copied. `size` is the expected size,
 * as in a listing, and counts towards BACKUP_PREFETCH_BYTES_MAX. size_max is as for
 * backup_store_get. */
void backup_prefetch_add(struct backup_prefetch *p, const char *name, size_t size, size_t size_max);

/* Wait for the oldest object in the queue, and replace the contents of out with it. Returns RC_END
 * if the queue is empty, and otherwise the result of reading that object. After a failure, the next
 * call continues with the next object. */
MUST_USE enum rc backup_prefetch_next(struct backup_prefetch *p, struct buf *out, struct err *err);

#endif
