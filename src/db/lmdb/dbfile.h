/* dbfile - recognizes an LMDB file, and validates its two header pages
 * (docs/internals/formats/store.md). */
#ifndef MOAT_DB_LMDB_DBFILE_H
#define MOAT_DB_LMDB_DBFILE_H

#include "db/lmdb/page_reader.h"

/* LMDB's maximum page size, even on machines with larger pages. */
#define DBFILE_PAGE_BYTES_MAX 32768
#define DBFILE_HEADER_BYTES   152
#define DBFILE_TXN_AT         144

struct dbfile_header {
    uint64_t txn;
    uint64_t last_page; /* number of the highest page ever used */
    uint64_t page_bytes;
    struct tree_record free;
    struct tree_record tables;
};

/* Return true if fd is an LMDB file, even a damaged one. */
bool dbfile_is_ours(int fd);

/* Return the offset of header page 1, which is the page size, or 0 if that page is not found. */
uint32_t dbfile_find_second_header(int fd);

/* Guess the page size of a file that has lost both header pages. Each page begins with its own page
 * number, so return the size for which the most of the first `pages` pages do so. Returns 0 if no
 * page matches. */
uint32_t dbfile_guess_page_bytes(int fd, uint64_t pages);

/* Parse header page i. *out is set even if damage is reported. */
MUST_USE enum rc dbfile_parse_header(struct storage *storage, const uint8_t *page, uint64_t i,
                                     struct dbfile_header *out);

/* Refuse a file of another program (RC_FOREIGN) or LMDB version (RC_VERSION). Damaged files pass.
 * path is used only in error messages. */
MUST_USE enum rc dbfile_check_type(int fd, const char *path, struct err *err);

/* Validate both header pages, and get the newer one. */
MUST_USE enum rc dbfile_read_header(struct page_reader *r, struct dbfile_header *out);

/* Read exactly n bytes at offset `at`. Returns RC_CORRUPT if the file is too short. */
MUST_USE enum rc dbfile_read(int fd, void *p, size_t n, uint64_t at);

#endif
