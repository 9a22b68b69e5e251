#include "db/lmdb/read_ahead.h"
#include "db/lmdb/pack.h"

#include <fcntl.h>

/* Linux shortens a longer request to the device's read-ahead size, which is 128 KiB by default. */
#define REQUEST_BYTES (128u << 10)

/* A range of adjacent pages that is being collected for one read-ahead request. */
struct extent {
    const struct btree *tree;
    int fd;
    uint64_t begin;
    uint64_t end;
};

static void request(struct extent *e)
{
    for (uint64_t at = e->begin; at < e->end; at += REQUEST_BYTES) {
        uint64_t n = e->end - at < REQUEST_BYTES ? e->end - at : REQUEST_BYTES;
        (void)posix_fadvise(e->fd, (off_t)at, (off_t)n, POSIX_FADV_WILLNEED);
    }
    e->begin = e->end = 0;
}

static void add(struct extent *e, struct slice s)
{
    uint64_t page = e->tree->page_bytes;
    uint64_t at = (uint64_t)(s.p - e->tree->map.base);
    uint64_t begin = at / page * page;
    uint64_t end = (at + s.n + page - 1) / page * page;
    /* Read across a gap of one page, because leaf pages lie between the overflow pages of large
     * values. */
    if (begin < e->begin || begin > e->end + page) {
        request(e);
        e->begin = begin;
    }
    e->end = end > e->end ? end : e->end;
}

/* Request read-ahead for `ahead` bytes of leaf pages, starting with the leaf that holds `from`.
 * Returns the number of leaves. */
static size_t request_leaves(struct extent *e, struct slice from, size_t ahead)
{
    struct btree_cursor c;
    struct slice page;
    size_t n = 0;
    enum rc rc = btree_seek_leaf(&c, e->tree, from);
    for (; rc == RC_OK && n * e->tree->page_bytes < ahead; rc = btree_next(&c)) {
        if (btree_leaf(&c, &page) != RC_OK)
            break;
        add(e, page);
        n++;
    }
    request(e);
    return n;
}

size_t read_ahead_scan(const struct btree *t, int fd, struct slice from, size_t ahead, bool values)
{
    struct extent e = {.tree = t, .fd = fd};
    struct btree_cursor c;
    struct page_row row;
    /* Request the leaf pages, but visit only the first half of them below, because each visit waits
     * for the disk. The second half arrives while the caller scans. */
    size_t leaves = request_leaves(&e, from, ahead) / 2;
    size_t rows = 0;
    size_t bytes = 0;
    enum rc rc = btree_seek(&c, t, from);
    c.checks = false; /* the caller's own scan validates the pages */
    for (; rc == RC_OK; rc = btree_next(&c)) {
        const struct btree_level *leaf = &c.path[c.depth - 1];
        if (btree_row(&c, &row) != RC_OK)
            break;
        rows += !pack_is_key(row.key);
        if (values && row.run) {
            add(&e, row.value);
            bytes += row.value.n;
        }
        if (bytes >= ahead || (leaf->at + 1 == leaf->n && leaves-- == 0))
            break;
    }
    request(&e);
    return bytes >= ahead ? rows / 2 + 1 : rows;
}

static void touch(struct slice s)
{
    const volatile uint8_t *p = s.p;
    for (size_t i = 0; i < s.n; i += MAP_PAGE_BYTES_MIN)
        (void)p[i];
    if (s.n > 0)
        (void)p[s.n - 1];
}

void read_ahead_keys(const struct btree *t, int fd, const struct slice *keys, size_t n)
{
    struct extent e = {.tree = t, .fd = fd};
    struct btree_cursor c;
    struct slice s;
    for (size_t i = 0; i < n && n > 1; i++)
        if (btree_seek_leaf(&c, t, keys[i]) == RC_OK && btree_leaf(&c, &s) == RC_OK)
            add(&e, s);
    request(&e);
    for (size_t i = 0; i < n; i++)
        if (pack_get(t, keys[i], &s) == RC_OK && s.n >= t->page_bytes / (n > 1 ? 4 : 1))
            add(&e, s);
    request(&e);
    for (size_t i = 0; i < n; i++)
        if (pack_get(t, keys[i], &s) == RC_OK)
            touch(s);
}
