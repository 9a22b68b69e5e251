/* wal_remains - finds the intact entries of a write-ahead log (WAL) that may be damaged.
 *
 * Unlike the recovery of a server, it continues after damage, with the next intact batch. It takes
 * no lock and changes no file. */
#ifndef MOAT_SERVER_DATADIR_WAL_REMAINS_H
#define MOAT_SERVER_DATADIR_WAL_REMAINS_H

#include "core/base/arena.h"
#include "db/wal/wal.h"

struct wal_remains {
    struct wal_entry *v; /* in index order; the indexes of lost entries are missing */
    size_t n;
    size_t cap;
    bool exists;         /* the directory has a segment */
    uint64_t cluster_id; /* of the newest readable segment, or 0 */
    uint64_t member_id;
    bool reaches_back; /* a segment begins no later than the first wanted entry */
    uint64_t term;     /* of the entry before the first wanted one; 0 if it is unknown */
    bool damaged_end;  /* unreadable data follows the last entry */
    bool skipped;      /* damage was skipped since the last entry was read */
    /* The last entry that damage separates from a later term, or 0. The lost records may have
     * replaced the entries up to here. */
    uint64_t maybe_replaced;
    struct arena arena;
};

/* Read the entries after index `after` into memory. Always call wal_remains_fini. */
void wal_remains_read(struct env *env, const char *dir, uint64_t after, struct wal_remains *out);
void wal_remains_fini(struct wal_remains *w);

#endif
