#include "db/lmdb/image.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/verify.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

struct image {
    struct store *store;
    struct storage_view *view;
    struct storage_check *check;
    uint64_t pages;
    uint8_t *headers;
    uint8_t *free; /* bitmap of free pages */
};

static enum rc read_file(struct store *s, uint8_t *out, size_t n, uint64_t at)
{
    enum rc rc = dbfile_read(s->fd, out, n, at);
    if (rc == RC_CORRUPT || (rc != RC_OK && errno == EIO))
        return storage_report_damage(&s->storage, "cannot read %zu bytes at offset %" PRIu64, n,
                                     at);
    return storage_damage(&s->storage) ? RC_CORRUPT : rc;
}

/* Open a read transaction, and read the header page of the commit that it sees. Block commits
 * meanwhile, because a read transaction does not keep LMDB from overwriting header pages. */
static enum rc hold_commit(struct image *image)
{
    struct store *s = image->store;
    store_lock(&s->commit_lock);
    image->view = store_ops.view_open(&s->storage);
    enum rc rc = image->view ? commit_check(s) : RC_LIMIT;
    if (rc == RC_OK)
        rc = read_file(s, image->headers, s->page_bytes,
                       mdb_txn_id(image->view->txn) % HEADER_PAGES * s->page_bytes);
    store_unlock(&s->commit_lock);
    return rc;
}

/* Build the two header pages for the copy of the database. Normally one of them describes the
 * previous commit. Here both describe the copied commit, because the copy omits pages that only the
 * previous commit used. */
static void make_headers(struct image *image)
{
    size_t page_bytes = image->store->page_bytes;
    uint64_t txn = mdb_txn_id(image->view->txn);
    memcpy(image->headers + page_bytes, image->headers, page_bytes);
    for (uint64_t i = 0; i < HEADER_PAGES; i++) {
        uint8_t *header = image->headers + i * page_bytes;
        store_u64(header, i);
        store_u64(header + DBFILE_TXN_AT, txn % HEADER_PAGES == i ? txn : txn - 1);
    }
}

enum rc image_open(struct storage *storage, struct image **out, uint64_t *size)
{
    struct store *s = CONTAINER_OF(storage, struct store, storage);
    struct image *image = mem_alloc(sizeof(*image));
    *image = (struct image){.store = s, .headers = mem_calloc(HEADER_PAGES, s->page_bytes)};
    enum rc rc = store_lacks_room(s) ? RC_NO_SPACE : hold_commit(image);
    if (rc == RC_OK) {
        make_headers(image);
        image->pages = image->view->commit.tables.header.last_page + 1;
        image->free = mem_calloc((size_t)(image->pages / 8 + 1), 1);
        rc = holes_mark(&image->view->commit, UINT64_MAX, image->free);
    }
    if (rc != RC_OK) {
        image_close(image);
        return rc;
    }
    *out = image;
    *size = image->pages * s->page_bytes;
    return RC_OK;
}

void image_close(struct image *image)
{
    if (!image)
        return;
    verify_close(image->check);
    store_ops.view_close(image->view);
    free(image->headers);
    free(image->free);
    free(image);
}

enum rc image_verify(struct image *image, size_t bytes)
{
    enum rc rc = image->check ? RC_OK : verify_view(image->view, &image->check);
    return rc == RC_OK ? verify_step(image->check, bytes) : rc;
}

enum page_kind { PAGE_HEADER, PAGE_FREE, PAGE_USED };

static enum page_kind kind_at(const struct image *image, uint64_t at)
{
    uint64_t page = at / image->store->page_bytes;
    if (page < HEADER_PAGES)
        return PAGE_HEADER;
    return page_is_marked(image->free, page) ? PAGE_FREE : PAGE_USED;
}

/* Return how many of the n bytes at offset `at` are in consecutive pages of the same page_kind. */
static size_t run_at(const struct image *image, uint64_t at, size_t n)
{
    size_t page_bytes = image->store->page_bytes;
    size_t run = page_bytes - at % page_bytes;
    while (run < n && kind_at(image, at + run) == kind_at(image, at))
        run += page_bytes;
    return run < n ? run : n;
}

enum rc image_read(struct image *image, uint64_t at, size_t n, uint8_t *out)
{
    must(at + n <= image->pages * image->store->page_bytes);
    enum rc rc = store_lacks_room(image->store) ? RC_NO_SPACE : RC_OK;
    while (n > 0 && rc == RC_OK) {
        size_t run = run_at(image, at, n);
        enum page_kind kind = kind_at(image, at);
        if (kind == PAGE_HEADER)
            memcpy(out, image->headers + at, run);
        else if (kind == PAGE_FREE)
            memset(out, 0, run);
        else
            rc = read_file(image->store, out, run, at);
        at += run;
        out += run;
        n -= run;
    }
    return rc;
}
