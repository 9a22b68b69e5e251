/* Returns the disk blocks of free pages to the file system while the database stays readable. */
#include "core/base/log.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/lmdb/impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define FREE_LIST 0     /* LMDB's number of that table */
#define HOLES_MAX 1024u /* made at once: some milliseconds */

/* LMDB lists its readers as text: "process thread transaction", or "-" for none. */
static int note_reader(const char *line, void *arg)
{
    uint64_t *kept = arg;
    const char *last = strrchr(line, ' ');
    char *end;
    uint64_t txn = last ? strtoull(last + 1, &end, 10) : 0;
    if (last && end != last + 1 && txn + 1 < *kept)
        *kept = txn + 1;
    return 0;
}

enum rc holes_mark(MDB_txn *txn, uint64_t kept, uint64_t pages, uint8_t *marks)
{
    MDB_cursor *cursor;
    MDB_val k;
    MDB_val v;
    int code = mdb_cursor_open(txn, FREE_LIST, &cursor);
    if (code)
        return store_rc(code);
    while ((code = mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) == 0 && load_u64(k.mv_data) < kept) {
        const uint8_t *list = v.mv_data; /* their number, and each one's */
        uint64_t n = v.mv_size / 8 - 1 < load_u64(list) ? 0 : load_u64(list);
        for (uint64_t i = 1; i <= n; i++) {
            uint64_t page = load_u64(list + 8 * i);
            if (page < pages)
                marks[page / 8] |= (uint8_t)(1u << page % 8);
        }
    }
    mdb_cursor_close(cursor);
    return code == 0 || code == MDB_NOTFOUND ? RC_OK : store_rc(code);
}

bool holes_is_marked(const uint8_t *marks, uint64_t page)
{
    return marks[page / 8] >> page % 8 & 1;
}

/* A page that a transaction has freed belongs to the trees of earlier transactions. Its blocks can
 * be freed when no reader and no header page uses one of those. LMDB itself also waits for readers
 * of the transaction that freed the page. But the loop's view is such a reader until the next
 * commit, which may be long in coming when little is written. */
static enum rc mark_free(struct store *s, uint8_t *marks, uint64_t pages)
{
    uint64_t kept = mdb_txn_id(s->count_txn); /* what this one and later ones freed */
    if (mdb_reader_list(s->env, note_reader, &kept) < 0)
        return RC_IO;
    return holes_mark(s->count_txn, kept, pages, marks);
}

/* Continue from the page where the last call ended; RC_END: all were visited. */
static enum rc punch(struct store *s, uint64_t pages)
{
    const uint8_t *marks = s->holes.marks;
    uint64_t bytes = s->page_bytes;
    unsigned holes = 0;
    uint64_t at = s->holes.at;
    while (at < pages && holes < HOLES_MAX) {
        uint64_t first = at;
        while (at < pages && holes_is_marked(marks, at))
            at++;
        if (at == first) {
            at++;
            continue;
        }
        holes++;
        if (fallocate(s->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)(first * bytes),
                      (off_t)((at - first) * bytes)))
            return rc_of_errno(errno);
    }
    s->holes.at = at;
    return at < pages ? RC_OK : RC_END;
}

/* Newer readers see the last commit or a later one, so the marks stay valid until the next
 * commit. */
static enum rc renew_marks(struct store *s, uint64_t pages)
{
    struct holes *h = &s->holes;
    enum rc rc = store_rc(mdb_txn_renew(s->count_txn));
    if (rc != RC_OK)
        return rc;
    if (!h->marks || h->txn != mdb_txn_id(s->count_txn)) {
        free(h->marks);
        h->marks = mem_calloc((size_t)(pages / 8 + 1), 1);
        h->txn = mdb_txn_id(s->count_txn);
        rc = mark_free(s, h->marks, pages);
    }
    mdb_txn_reset(s->count_txn);
    return rc;
}

void holes_fini(struct holes *h)
{
    free(h->marks);
    *h = (struct holes){0};
}

bool holes_punch(struct store *s)
{
    uint64_t pages = s->end / s->page_bytes;
    enum rc rc = renew_marks(s, pages);
    if (rc == RC_OK)
        rc = punch(s, pages);
    if (rc == RC_OK)
        return true;
    holes_fini(&s->holes);
    if (rc != RC_END)
        log_debug(s->log, "store.no_holes", "path", STR(s->path), "why", STR(rc_text(rc)));
    return false;
}
