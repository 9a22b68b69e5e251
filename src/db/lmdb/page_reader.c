#include "db/lmdb/page_reader.h"

#include "core/base/compare.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#define BLOCK_BYTES   ((size_t)4096) /* the alignment for O_DIRECT */
#define REQUEST_BYTES (512u << 10)

void page_reader_fini(struct page_reader *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->windows); i++)
        buf_fini(&r->windows[i].memory);
    for (size_t i = 0; i < ARRAY_LEN(r->slots); i++)
        buf_fini(&r->slots[i]);
    *r = (struct page_reader){.fd = r->fd, .storage = r->storage};
}

/* Read up to n bytes of the file into the buffer w, starting with the block that contains offset
 * `at`. */
static enum rc fill(struct page_reader *r, struct page_window *w, uint64_t at, size_t n)
{
    n = (n + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    buf_reserve(&w->memory, n + BLOCK_BYTES);
    uint8_t *p = w->memory.p + -(uintptr_t)w->memory.p % BLOCK_BYTES;
    w->at = at - at % BLOCK_BYTES;
    w->data.n = 0;
    ssize_t got = pread(r->fd, p, n, (off_t)w->at);
    /* EINVAL means that the file system needs a different alignment for O_DIRECT, so turn O_DIRECT
     * off. */
    if (got < 0 && errno == EINVAL)
        (void)fcntl(r->fd, F_SETFL, 0);
    /* A read error may come from a bad sector that the caller does not need, so retry with only the
     * first block. */
    if (got < 0)
        got = pread(r->fd, p, BLOCK_BYTES, (off_t)w->at);
    if (got < 0 && errno != EIO && errno != EBADMSG && errno != EUCLEAN)
        return rc_of_errno(errno);
    if (got < 0)
        return storage_report_damage(r->storage, "cannot read byte %" PRIu64 ": I/O error", at);
    if (w->at + (size_t)got <= at)
        return storage_report_damage(r->storage, "the file is truncated before byte %" PRIu64, at);
    w->data = slice_of(p, (size_t)got);
    r->bytes += w->data.n;
    return RC_OK;
}

/* Find a read buffer that contains the file offset `at`, or ends shortly before it. `times` and
 * `more` set the allowed distance: `at` must be less than (times * buffer length + more) bytes
 * after the buffer's start. */
static struct page_window *find(struct page_reader *r, uint64_t at, size_t times, size_t more)
{
    for (struct page_window *w = r->windows; w < r->windows + ARRAY_LEN(r->windows); w++)
        if (at >= w->at && at - w->at < times * w->data.n + more)
            return w;
    return NULL;
}

enum rc page_reader_get(struct page_reader *r, unsigned slot, uint64_t at, size_t n,
                        struct slice *out)
{
    struct buf *copy = &r->slots[slot];
    buf_clear(copy);
    while (copy->n < n) {
        struct page_window *w = find(r, at, 1, 0);
        if (!w) {
            const struct page_window *before = find(r, at, 2, 8 * BLOCK_BYTES);
            size_t request = max_u64(n - copy->n, before ? 2 * before->data.n : 0);
            w = &r->windows[PAGE_READER_WINDOWS - 1];
            enum rc rc = fill(r, w, at, min_u64(request, REQUEST_BYTES));
            if (rc != RC_OK)
                return rc;
        }
        struct page_window used = *w;
        memmove(r->windows + 1, r->windows, (size_t)(w - r->windows) * sizeof(*w));
        r->windows[0] = used;
        struct slice part = slice_skip(used.data, at - used.at);
        part.n = min_u64(part.n, n - copy->n);
        buf_append_slice(copy, part);
        at += part.n;
    }
    *out = buf_slice(copy);
    return RC_OK;
}
