/* dbfile - checks an LMDB file with pread, before it is mapped.
 *
 * LMDB trusts its file: if the file was truncated, a later read ends in SIGBUS. So this checks that
 * it is an LMDB file, that both header (meta) pages are sane, and that every page exists that the
 * newest commit uses. docs/internals/formats/store.md describes LMDB 0.9's layout as far as needed.
 */
#ifndef MOAT_DB_LMDB_DBFILE_H
#define MOAT_DB_LMDB_DBFILE_H

#include "core/base/cc.h"
#include "core/base/err.h"

#include <stdbool.h>
#include <stdint.h>

#define DBFILE_PAGE_BYTES_MAX 32768 /* LMDB's limit, also where the machine's pages are larger */

struct dbfile {
    uint64_t size;       /* bytes */
    uint64_t last_page;  /* number of the highest page ever used */
    uint32_t page_bytes; /* 0: the file is empty, to be made */
};

/* Is it an LMDB file, even a damaged one? */
bool dbfile_is_ours(int fd);

/* Check the open file; path is for the error text. RC_FOREIGN, RC_VERSION, RC_CORRUPT,
 * RC_UNSUPPORTED, or the code of a failed read. Nothing in the file is trusted. */
MUST_USE enum rc dbfile_judge(int fd, const char *path, struct dbfile *out, struct err *err);

#endif
