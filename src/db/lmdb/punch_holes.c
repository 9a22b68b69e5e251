/* Returns the disk blocks of free pages to the file system while the database stays readable. */
#include "core/base/log.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/lmdb/impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define HOLES_MAX 1024u /* holes punched per call, which takes a few milliseconds */

/* Callback for mdb_reader_list: set *kept to min(*kept, the reader's transaction ID + 1). A line
 * has the form "process thread transaction", where the transaction is "-" for an idle reader. */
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

enum rc holes_mark(const struct commit *c, uint64_t kept, uint8_t *marks)
{
    struct btree t = commit_tree(c, FREE_TREE);
    struct btree_cursor cursor;
    struct page_row row;
    enum rc rc = btree_seek(&cursor, &t, (struct slice){0});
    for (; rc == RC_OK; rc = btree_next(&cursor)) {
        rc = btree_row(&cursor, &row);
        if (rc != RC_OK || load_u64(row.key.p) >= kept)
            break;
        for (size_t at = 0; at < row.value.n; at += sizeof(uint64_t)) {
            uint64_t page = load_u64(row.value.p + at);
            if (page <= t.last_page)
                page_mark(marks, page);
        }
    }
    return rc == RC_END ? RC_OK : rc;
}

/* Set a bit in `marks` for each free page whose disk blocks can be released. A page that
 * transaction T freed is still needed to read any earlier transaction. It can be released once all
 * readers and both header pages refer to T or later.
 *
 * LMDB's own rule for reusing a page is stricter: it also waits for the readers of T. That would
 * not work here, because the event loop reads T until the next commit, and an idle server may not
 * commit for a long time. */
static enum rc mark_free(struct store *s, uint8_t *marks)
{
    /* Pages freed by transaction `kept` or later are not released. `kept` starts as the last
     * commit, and note_reader lowers it if an older reader needs more pages. */
    uint64_t kept = s->base.tables.header.txn;
    if (mdb_reader_list(s->env, note_reader, &kept) < 0)
        return RC_IO;
    return holes_mark(&s->base, kept, marks);
}

/* Punch holes, starting at the page where the last call stopped. Returns RC_END when all pages have
 * been visited. */
static enum rc punch(struct store *s, uint64_t pages)
{
    const uint8_t *marks = s->holes.marks;
    uint64_t bytes = s->page_bytes;
    unsigned holes = 0;
    uint64_t at = s->holes.at;
    while (at < pages && holes < HOLES_MAX) {
        uint64_t first = at;
        while (at < pages && page_is_marked(marks, at))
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

/* Rebuild the bitmap of free pages if there has been a commit. New readers see the last commit or a
 * later one, so the bitmap stays valid until the next commit. */
static enum rc renew_marks(struct store *s, uint64_t pages)
{
    struct holes *h = &s->holes;
    if (h->marks && h->txn == s->base.tables.header.txn)
        return RC_OK;
    free(h->marks);
    h->marks = mem_calloc((size_t)(pages / 8 + 1), 1);
    h->txn = s->base.tables.header.txn;
    return mark_free(s, h->marks);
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
