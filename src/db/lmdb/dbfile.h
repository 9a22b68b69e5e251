/* dbfile - validates an LMDB file with pread before it is mapped.
 *
 * LMDB trusts its file, so reading a truncated file raises SIGBUS. This module checks that the file
 * is an LMDB file, that both meta pages are valid, and that every page used by the newest commit
 * exists. docs/internals/formats/store.md describes the relevant parts of LMDB 0.9's layout. */
#ifndef MOAT_DB_LMDB_DBFILE_H
#define MOAT_DB_LMDB_DBFILE_H

#include "core/base/cc.h"
#include "core/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* LMDB's maximum page size, even on machines with larger pages. */
#define DBFILE_PAGE_BYTES_MAX 32768

struct dbfile {
    uint64_t size;       /* file size in bytes */
    uint64_t last_page;  /* number of the highest page ever used */
    uint32_t page_bytes; /* 0 if the file is empty and has yet to be initialized */
};

/* Return true if fd is an LMDB file, even a damaged one. */
bool dbfile_is_ours(int fd);

/* Validate the open file, whose contents are untrusted. path is used only in error messages. Fails
 * with RC_FOREIGN, RC_VERSION, RC_CORRUPT, RC_UNSUPPORTED or the error of a failed read. */
MUST_USE enum rc dbfile_check(int fd, const char *path, struct dbfile *out, struct err *err);

/* Read exactly n bytes at offset `at`. Returns RC_CORRUPT if the file is too short. */
MUST_USE enum rc dbfile_read(int fd, void *p, size_t n, uint64_t at);

#endif
