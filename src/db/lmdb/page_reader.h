/* page_reader - reads pages of the database file without the memory map, so that a bad sector
 * causes an error instead of SIGBUS. The read size grows while access is roughly sequential. The
 * pages must not change while the reader is in use. */
#ifndef MOAT_DB_LMDB_PAGE_READER_H
#define MOAT_DB_LMDB_PAGE_READER_H

#include "db/lmdb/page.h"
#include "db/mvcc/storage.h"

#define PAGE_READER_WINDOWS      12
#define PAGE_READER_CURSOR_SLOTS (DEPTH_MAX + 1) /* one per tree level, plus one for a value */

/* Set fd and storage, and leave the other fields zero. */
struct page_reader {
    int fd;                  /* may be opened with O_DIRECT */
    struct storage *storage; /* receives reports of damage */
    uint64_t bytes;          /* bytes read from the file so far */
    /* A cache of recent reads, most recently used first. */
    struct page_window {
        struct buf memory;
        struct slice data;
        uint64_t at;
    } windows[PAGE_READER_WINDOWS];
    struct buf slots[2 * PAGE_READER_CURSOR_SLOTS];
};

/* Free the buffers. The reader can be used again. */
void page_reader_fini(struct page_reader *r);

/* Read n bytes at offset `at`. They are valid until the next call with the same slot. Missing and
 * unreadable bytes are reported as damage. */
MUST_USE enum rc page_reader_get(struct page_reader *r, unsigned slot, uint64_t at, size_t n,
                                 struct slice *out);

#endif
