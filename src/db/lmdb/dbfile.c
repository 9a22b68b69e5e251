#include "db/lmdb/dbfile.h"

#include "db/lmdb/map.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#define LMDB_MAGIC   0xBEEFC0DEu
#define LMDB_VERSION 1u
#define BBOLT_MAGIC  0xED0CDAEDu /* at the same offset as LMDB's magic number */

#define MAGIC_AT   16
#define VERSION_AT 20
/* offset of the descriptor of LMDB's free list; its first field holds the page size */
#define FREE_AT      40
#define TABLES_AT    88
#define LAST_PAGE_AT 136

#define PAGE_BYTES_MIN 512u
#define PAGES_SEARCHED 1024u
/* Limit on a file's page count, so that byte offsets cannot overflow. No real file reaches it. */
#define PAGES_MAX (1ull << 47)

static bool has_u32(int fd, uint64_t at, uint32_t value)
{
    uint8_t bytes[4];
    return dbfile_read(fd, bytes, sizeof(bytes), at) == RC_OK && load_u32(bytes) == value;
}

bool dbfile_is_ours(int fd)
{
    return has_u32(fd, MAGIC_AT, LMDB_MAGIC) ||
           (!has_u32(fd, MAGIC_AT, BBOLT_MAGIC) && dbfile_find_second_header(fd) > 0);
}

uint32_t dbfile_find_second_header(int fd)
{
    for (uint32_t at = PAGE_BYTES_MIN; at <= DBFILE_PAGE_BYTES_MAX; at *= 2)
        if (has_u32(fd, at, 1) && has_u32(fd, at + MAGIC_AT, LMDB_MAGIC))
            return at;
    return 0;
}

uint32_t dbfile_guess_page_bytes(int fd, uint64_t pages)
{
    uint32_t best = 0;
    uint64_t most = 0;
    for (uint32_t bytes = MAP_PAGE_BYTES_MIN; bytes <= DBFILE_PAGE_BYTES_MAX; bytes *= 2) {
        uint64_t matches = 0;
        for (uint64_t page = HEADER_PAGES; page < pages; page++)
            matches += has_u32(fd, page * bytes, (uint32_t)page);
        if (matches > most) {
            most = matches;
            best = bytes;
        }
    }
    return best;
}

static const char *header_fault(const uint8_t *page, const struct dbfile_header *h, uint64_t i)
{
    if (load_u32(page + MAGIC_AT) != LMDB_MAGIC || load_u32(page + VERSION_AT) != LMDB_VERSION)
        return "its magic number or version is wrong";
    if (load_u64(page) != i || load_u16(page + PAGE_FLAGS_AT) != PAGE_META)
        return "it is not marked as a header page";
    if (h->page_bytes < PAGE_BYTES_MIN || h->page_bytes > DBFILE_PAGE_BYTES_MAX ||
        (h->page_bytes & (h->page_bytes - 1)))
        return "its page size is invalid";
    /* Transactions alternate between the two header pages. In a new file, both have transaction
     * 0. */
    if (h->txn == 0 ? h->tables.depth > 0 && i == 1 : h->txn % HEADER_PAGES != i)
        return "its transaction number does not match its position (even in header page 0, odd in "
               "page 1)";
    if (h->last_page < 1 || h->last_page >= PAGES_MAX)
        return "its last page number is out of range";
    if (!record_is_valid(&h->free, TREE_FREE, h->last_page) ||
        !record_is_valid(&h->tables, TREE_TABLES, h->last_page))
        return "a B-tree is invalid or outside the file";
    return NULL;
}

enum rc dbfile_parse_header(struct storage *storage, const uint8_t *page, uint64_t i,
                            struct dbfile_header *out)
{
    *out = (struct dbfile_header){.txn = load_u64(page + DBFILE_TXN_AT),
                                  .last_page = load_u64(page + LAST_PAGE_AT),
                                  .page_bytes = load_u32(page + FREE_AT),
                                  .free = record_parse(page + FREE_AT),
                                  .tables = record_parse(page + TABLES_AT)};
    const char *fault = header_fault(page, out, i);
    if (fault)
        return storage_report_damage(storage, "header page %" PRIu64 " is damaged: %s", i, fault);
    return RC_OK;
}

static enum rc check_foreign(const char *path, const uint8_t *head, struct err *err)
{
    uint32_t magic = load_u32(head + PAGE_HEAD);
    if (magic == BBOLT_MAGIC)
        return err_set(err, RC_FOREIGN,
                       "%s is an etcd database (bbolt), which moat cannot open directly. Move it "
                       "away, and restore a snapshot of that etcd into a new data directory.",
                       path);
    return err_set(err, RC_FOREIGN,
                   "%s is not a moat database: the bytes %02x %02x %02x %02x at offset 16 are not "
                   "LMDB's magic number. Move it away, or use another data directory.",
                   path, head[16], head[17], head[18], head[19]);
}

/* Return true if the file looks like a database that has lost its header pages: it starts with
 * zeros, or a later page begins with its own page number. */
static bool has_lost_headers(int fd)
{
    bool found = (has_u32(fd, 0, 0) && has_u32(fd, MAGIC_AT, 0)) ||
                 dbfile_guess_page_bytes(fd, PAGES_SEARCHED) > 0;
    return found && !has_u32(fd, MAGIC_AT, BBOLT_MAGIC);
}

enum rc dbfile_check_type(int fd, const char *path, struct err *err)
{
    uint8_t head[DBFILE_HEADER_BYTES];
    if (dbfile_read(fd, head, sizeof(head), 0) != RC_OK)
        return RC_OK;
    if (!dbfile_is_ours(fd))
        return has_lost_headers(fd) ? RC_OK : check_foreign(path, head, err);
    uint32_t version = load_u32(head + VERSION_AT);
    if (version == LMDB_VERSION ||
        !has_u32(fd, dbfile_find_second_header(fd) + VERSION_AT, version))
        return RC_OK;
    return err_set(err, RC_VERSION,
                   "%s has LMDB file format %" PRIu32
                   ", but this moat reads format %u: run the version that wrote it.",
                   path, version, LMDB_VERSION);
}

enum rc dbfile_read_header(struct page_reader *r, struct dbfile_header *out)
{
    struct dbfile_header h[HEADER_PAGES] = {{0}};
    for (uint64_t i = 0; i < HEADER_PAGES; i++) {
        struct slice page;
        enum rc rc = page_reader_get(r, 0, h[0].page_bytes, DBFILE_HEADER_BYTES, &page);
        if (rc == RC_OK)
            rc = dbfile_parse_header(r->storage, page.p, i, &h[i]);
        if (rc != RC_OK)
            return rc;
    }
    bool newer = h[1].txn > h[0].txn;
    *out = h[newer];
    if (h[0].page_bytes != h[1].page_bytes || out->txn - h[!newer].txn > 1 ||
        out->last_page < h[!newer].last_page)
        return storage_report_damage(r->storage, "header pages 0 and 1 contradict each other");
    return RC_OK;
}

enum rc dbfile_read(int fd, void *p, size_t n, uint64_t at)
{
    uint8_t *to = p;
    while (n > 0) {
        ssize_t got = pread(fd, to, n, (off_t)at);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return rc_of_errno(errno);
        if (got == 0)
            return RC_CORRUPT;
        to += got;
        at += (uint64_t)got;
        n -= (size_t)got;
    }
    return RC_OK;
}
