#include "db/lmdb/image.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/lmdb/dbfile.h"
#include "db/lmdb/impl.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* LMDB's header pages: docs/internals/formats/store.md. Commits write the two in turn. */
#define HEADERS        2u
#define HEADER_LAST_AT 136u /* the number of the last page */
#define HEADER_TXN_AT  144u
#define TRIES_MAX      100u /* to read one between two commits */

struct image {
    struct store *store;
    struct storage_view *view;
    uint64_t pages;
    uint8_t *headers;
    uint8_t *free; /* a bit for each free page */
};

static bool lacks_room(const struct store *s)
{
    return atomic_load(&s->room_tight) || atomic_load(&s->ended);
}

/* A view does not protect its header page. RC_AGAIN: another commit came in between. */
static enum rc hold_commit(struct image *image)
{
    struct store *s = image->store;
    MDB_envinfo info = {0};
    store_ops.view_close(image->view);
    image->view = store_ops.view_open(&s->storage);
    if (!image->view)
        return RC_LIMIT;
    uint64_t txn = mdb_txn_id(image->view->txn);
    enum rc rc = dbfile_read(s->fd, image->headers, s->page_bytes, txn % HEADERS * s->page_bytes);
    if (rc == RC_OK)
        rc = store_rc(mdb_env_info(s->env, &info));
    return rc == RC_OK && info.me_last_txnid != txn ? RC_AGAIN : rc;
}

/* Both name the trees of this commit: those of the one before it are among the free pages. */
static void make_headers(struct image *image)
{
    size_t page_bytes = image->store->page_bytes;
    uint64_t txn = mdb_txn_id(image->view->txn);
    memcpy(image->headers + page_bytes, image->headers, page_bytes);
    for (uint64_t i = 0; i < HEADERS; i++) {
        uint8_t *header = image->headers + i * page_bytes;
        store_u64(header, i);
        store_u64(header + HEADER_TXN_AT, txn % HEADERS == i ? txn : txn - 1);
    }
}

enum rc image_open(struct storage *storage, struct image **out, uint64_t *size)
{
    struct store *s = CONTAINER_OF(storage, struct store, storage);
    struct image *image = mem_alloc(sizeof(*image));
    *image = (struct image){.store = s, .headers = mem_calloc(HEADERS, s->page_bytes)};
    enum rc rc = lacks_room(s) ? RC_NO_SPACE : RC_AGAIN;
    for (unsigned i = 0; i < TRIES_MAX && rc == RC_AGAIN; i++)
        rc = hold_commit(image);
    if (rc == RC_OK) {
        make_headers(image);
        image->pages = load_u64(image->headers + HEADER_LAST_AT) + 1;
        image->free = mem_calloc((size_t)(image->pages / 8 + 1), 1);
        rc = holes_mark(image->view->txn, UINT64_MAX, image->pages, image->free);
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
    store_ops.view_close(image->view);
    free(image->headers);
    free(image->free);
    free(image);
}

enum page_kind { PAGE_HEADER, PAGE_FREE, PAGE_USED };

static enum page_kind kind_at(const struct image *image, uint64_t at)
{
    uint64_t page = at / image->store->page_bytes;
    if (page < HEADERS)
        return PAGE_HEADER;
    return holes_is_marked(image->free, page) ? PAGE_FREE : PAGE_USED;
}

/* How many of these bytes are of the same kind as the first. */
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
    enum rc rc = lacks_room(image->store) ? RC_NO_SPACE : RC_OK;
    while (n > 0 && rc == RC_OK) {
        size_t run = run_at(image, at, n);
        enum page_kind kind = kind_at(image, at);
        if (kind == PAGE_HEADER)
            memcpy(out, image->headers + at, run);
        else if (kind == PAGE_FREE)
            memset(out, 0, run);
        else
            rc = dbfile_read(image->store->fd, out, run, at);
        at += run;
        out += run;
        n -= run;
    }
    return rc;
}
