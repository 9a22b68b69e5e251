/* spool - buffers data for a slow reader: in memory while the budget allows, then in a temporary
 * file.
 *
 * Worker threads (QUEUE_POOL) write and read the file, and each piece has a checksum. The limits
 * apply to all spools of a server together. When the files reach their limit, the largest spool is
 * dropped. */
#ifndef MOAT_SERVER_V3_SPOOL_H
#define MOAT_SERVER_V3_SPOOL_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "core/env/env.h"
#include "etcd/rpc/rpc.h"

/* Maximum bytes that all buffers for slow readers together keep in memory; the rest goes to
 * files. */
#define SPOOL_MEMORY_MAX (64u << 20)
/* spools_busy returns true while more than this many bytes are being written to the temporary
 * files. */
#define SPOOL_WRITING_MAX (8u << 20)
/* Maximum total size of the temporary files that buffer data for slow readers. */
#define SPOOL_FILES_MAX (4ull << 30)

struct spools {
    struct env *env;
    struct http_budget *budget; /* may be NULL */
    /* Path prefix of the files, to which a number is appended. If NULL, no files are used. */
    const char *path;
    uint64_t memory_max; /* SPOOL_MEMORY_MAX by default */
    uint64_t files_max;  /* SPOOL_FILES_MAX by default */
    bool disk_low;       /* set by the caller when disk space is low, to stop writes to files */
    struct list all;
    uint64_t memory;
    uint64_t writing;
    uint64_t filed;
    unsigned made;
};

/* Callbacks of a spool. They run on the event loop, and never from within spool_take. */
struct spool_ops {
    void (*ready)(void *arg); /* Data is available after spool_take has returned RC_AGAIN. */
    /* The spooled data is lost; why is a code such as RC_LIMIT, RC_NO_SPACE, RC_CORRUPT or RC_IO.
     * The callback must free the spool. */
    void (*lost)(void *arg, enum rc why);
};

struct spool;

void spools_init(struct spools *all, struct env *env, struct http_budget *budget, const char *path);
/* Wait for the worker jobs. Every spool must have been freed. */
void spools_fini(struct spools *all);
/* Return true if so much data is being written to files that the caller should add nothing now. */
bool spools_busy(const struct spools *all);

struct spool *spool_new(struct spools *all, const struct spool_ops *ops, void *arg);
void spool_free(struct spool *s); /* s may be NULL */
/* Append the data in *piece; the spool takes that memory and leaves *piece empty. To make room,
 * this function may discard the data of any spool. Returns false if the data of s was discarded. */
MUST_USE bool spool_add(struct spool *s, struct buf *piece);
/* Move at most max bytes of the oldest buffered data to out. Returns RC_END if the spool is empty,
 * and RC_AGAIN if the data is being read from the file; ops->ready is then called later. */
MUST_USE enum rc spool_take(struct spool *s, struct buf *out, size_t max);
bool spool_empty(const struct spool *s);

#endif
