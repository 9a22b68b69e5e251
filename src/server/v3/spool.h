/* spool - bytes that wait for a slow reader: in memory while the budget allows, then in a temporary
 * file.
 *
 * Workers write and read the file (QUEUE_POOL), and each piece has a checksum. All spools of a
 * server together are bounded: when the files are full, the largest spool is dropped. */
#ifndef MOAT_SERVER_V3_SPOOL_H
#define MOAT_SERVER_V3_SPOOL_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "core/env/env.h"
#include "etcd/rpc/rpc.h"

/* Bytes of all spools: in memory, beyond which they go to files, … */
#define SPOOL_MEMORY_MAX  (64u << 20)
#define SPOOL_WRITING_MAX (8u << 20)   /* … being written to files (spools_busy), … */
#define SPOOL_FILES_MAX   (4ull << 30) /* … and in files */

struct spools {
    struct env *env;
    struct http_budget *budget; /* may be NULL */
    const char *path;    /* prefix of the files' names, a number follows; NULL: memory only */
    uint64_t memory_max; /* SPOOL_MEMORY_MAX, … */
    uint64_t files_max;  /* … SPOOL_FILES_MAX */
    bool disk_low;       /* set by the owner: write no more to files */
    struct list all;
    uint64_t memory;
    uint64_t writing;
    uint64_t filed;
    unsigned made;
};

/* Called on the loop, never from within spool_take. */
struct spool_ops {
    void (*ready)(void *arg); /* after RC_AGAIN from spool_take: there are bytes now */
    /* The bytes are lost: RC_LIMIT, RC_NO_SPACE, RC_CORRUPT, RC_IO … Free the spool. */
    void (*lost)(void *arg, enum rc why);
};

struct spool;

void spools_init(struct spools *all, struct env *env, struct http_budget *budget, const char *path);
void spools_fini(struct spools *all); /* after every spool was freed; waits for the workers */
/* So much is being written to files that the caller should add nothing now. */
bool spools_busy(const struct spools *all);

struct spool *spool_new(struct spools *all, const struct spool_ops *ops, void *arg);
void spool_free(struct spool *s); /* takes NULL */
/* Append a piece, which is taken over and emptied. To make room this may drop other spools, or this
 * one before it returns: then it gives false. */
MUST_USE bool spool_add(struct spool *s, struct buf *piece);
/* Move at most max bytes of one piece to out. RC_END: the spool is empty. RC_AGAIN: they are being
 * read from the file; ready is called. */
MUST_USE enum rc spool_take(struct spool *s, struct buf *out, size_t max);
bool spool_empty(const struct spool *s);

#endif
