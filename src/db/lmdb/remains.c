#include "db/lmdb/remains.h"

#include "core/base/arena.h"
#include "core/base/compare.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/pack.h"
#include "db/lmdb/verify.h"
#include "db/mvcc/stored_row.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define BLOCK_BYTES 4096u /* also the usual page size */

struct search {
    struct commit commit;
    uint8_t *free; /* bitmap of free pages; NULL if the free list is unreadable */
    enum table table;
    struct buf rows;
    struct buf packs;
};

/* Copy the file to `scratch`, and map the copy. Unreadable blocks become zeros; in a mapping of the
 * original file, they would raise SIGBUS. */
static enum rc map_copy(int from, const char *scratch, struct remains *r)
{
    uint8_t block[BLOCK_BYTES];
    struct stat st = {0};
    int fd = open(scratch, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return rc_of_errno(errno);
    enum rc rc = unlink(scratch) || fstat(from, &st) ? rc_of_errno(errno) : RC_OK;
    /* Append zeros, so that a truncated page or header can be read in full. */
    uint64_t size = (uint64_t)st.st_size + (uint64_t)HEADER_PAGES * DBFILE_PAGE_BYTES_MAX;
    for (uint64_t at = 0; at < size && rc == RC_OK; at += sizeof(block)) {
        memset(block, 0, sizeof(block));
        rc = dbfile_read(from, block, sizeof(block), at);
        if (rc == RC_OK || rc == RC_CORRUPT || rc == RC_IO)
            rc = fd_write_all(fd, slice_of(block, sizeof(block)));
    }
    void *base = rc == RC_OK ? mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0) : NULL;
    if (base == MAP_FAILED)
        rc = rc_of_errno(errno);
    else
        *r = (struct remains){.copy = base, .copy_bytes = size};
    close(fd);
    return rc;
}

/* Choose the commit to read. Prefer the newer header page, even a damaged one, if the list of
 * tables or the free list can be read through it. */
static void find_commit(struct search *s, struct remains *r, uint32_t page_bytes)
{
    struct commit *c = &s->commit;
    struct dbfile_header h[HEADER_PAGES];
    for (uint64_t i = 0; i < HEADER_PAGES; i++)
        r->outdated |=
            dbfile_parse_header(c->file.storage, r->copy + i * page_bytes, i, &h[i]) != RC_OK;
    unsigned newer = h[1].txn > h[0].txn;
    r->outdated |= h[newer].txn - h[!newer].txn > 1;
    for (unsigned i = 0; i < HEADER_PAGES; i++) {
        struct dbfile_header *header = &h[i ^ newer];
        /* A damaged last_page must not cause a huge allocation for the bitmap of free pages. */
        bool sane = header->last_page < r->copy_bytes;
        header->page_bytes = page_bytes;
        bool has_tables = record_is_valid(&header->tables, TREE_TABLES, header->last_page) &&
                          tables_load(&c->file, header, &c->tables) == RC_OK &&
                          c->tables.format > 0;
        if (!has_tables)
            c->tables = (struct tables){.header = *header, .records[FREE_TREE] = header->free};
        uint8_t *marks = sane ? mem_zalloc(header->last_page / 8 + 1) : NULL;
        if (sane && header->txn > 0 &&
            record_is_valid(&header->free, TREE_FREE, header->last_page) &&
            holes_mark(c, UINT64_MAX, marks) == RC_OK)
            s->free = marks;
        else
            free(marks);
        if (has_tables || s->free)
            return;
        r->outdated = true;
    }
}

static bool add_row(void *arg, struct slice key, struct slice value)
{
    struct search *s = arg;
    struct remaining_row row = {key, value, false};
    buf_append(s->table == TABLE_KEY && pack_is_key(key) ? &s->packs : &s->rows, &row, sizeof(row));
    return true;
}

/* Collect the key-value pair (an LMDB node) at this offset of the page, if it belongs to the table
 * that is being salvaged. Returns the node's size, or 0 if it was not collected. */
static size_t add_node(struct search *s, struct slice page, size_t at)
{
    const struct btree *file = &s->commit.file;
    struct page_row row;
    if (!page_row(page, at, &row) || row.key.n == 0 || row.key.n > STORAGE_KEY_MAX)
        return 0;
    size_t bytes = NODE_HEAD + row.key.n + (row.run ? sizeof(row.run) : row.value.n);
    if (row.run >= file->pages || row.run * page.n + PAGE_HEAD + row.value.n > file->map.n)
        row.value.n = 0;
    else if (row.run)
        row.value.p = file->map.base + row.run * page.n + PAGE_HEAD;
    if (s->table == TABLE_KEY
            ? !pack_is_key(row.key) &&
                  revision_key_parse(row.key, &(struct revision){0}, &(bool){0}) != RC_OK
            : !row_unseal(store_tables[s->table], row.key, row.value, &row.value))
        return 0;
    add_row(s, row.key, row.value);
    return bytes + bytes % 2;
}

/* Collect the rows that the page's offset table points to, ignoring offsets below `from`. Returns
 * true if the rows fill the end of the page without a gap, as they do in an intact page. */
static bool add_listed(struct search *s, struct slice page, size_t from)
{
    size_t lower = min_u64(load_u16(page.p + PAGE_LOWER_AT), page.n);
    size_t first = page.n;
    size_t bytes = 0;
    for (size_t entry = PAGE_HEAD; entry + 2 <= lower; entry += 2) {
        size_t at = load_u16(page.p + entry);
        first = min_u64(first, at);
        bytes += at >= from ? add_node(s, page, at) : 0;
    }
    return first + bytes == page.n;
}

/* Find a leaf's rows in two ways, because either may be damaged: through the offset table, and by
 * walking the nodes, which are contiguous. */
static void search_leaf(struct search *s, struct slice page)
{
    size_t upper = load_u16(page.p + PAGE_UPPER_AT);
    size_t before = s->rows.n;
    size_t packs_before = s->packs.n;
    /* The offset table seems damaged, and may point to deleted rows in the page's unused space.
     * Start again, and ignore offsets below `upper`, where the live rows begin. */
    if (!add_listed(s, page, 0)) {
        s->rows.n = before;
        s->packs.n = packs_before;
        add_listed(s, page, upper);
    }
    for (size_t at = upper, bytes = 1; bytes > 0; at += bytes)
        bytes = add_node(s, page, at);
}

static uint64_t pages_to_search(const struct search *s)
{
    uint64_t used = s->free ? s->commit.tables.header.last_page + 1 : UINT64_MAX;
    return min_u64(s->commit.file.pages, used);
}

static void search_pages(struct search *s)
{
    const struct dbfile_header *h = &s->commit.tables.header;
    for (uint64_t i = HEADER_PAGES; i < pages_to_search(s); i++) {
        struct slice page = slice_of(s->commit.file.map.base + i * h->page_bytes, h->page_bytes);
        unsigned flags = load_u16(page.p + PAGE_FLAGS_AT);
        int wrong_bits = __builtin_popcountll(load_u64(page.p) ^ i);
        if (s->free && page_is_marked(s->free, i))
            continue;
        /* Skip overflow pages, because a value could look like a leaf page. */
        if (s->free && flags == PAGE_RUN && wrong_bits == 0)
            i += max_u64(load_u32(page.p + PAGE_LOWER_AT), 1) - 1;
        else if (wrong_bits + __builtin_popcount(flags ^ PAGE_LEAF) <= 1)
            search_leaf(s, page);
    }
}

static int compare_rows(const void *a, const void *b)
{
    const struct remaining_row *x = a;
    const struct remaining_row *y = b;
    int order = slice_cmp(x->key, y->key);
    return order ? order : x->damaged - y->damaged;
}

/* Sort the rows, and keep one row per key, preferring an intact one. Returns the number of rows
 * kept. */
static size_t sort_rows(struct buf *list)
{
    struct remaining_row *rows = (void *)list->p;
    size_t n = list->n / sizeof(*rows);
    size_t kept = 0;
    if (n > 0)
        qsort(rows, n, sizeof(*rows), compare_rows);
    for (size_t i = 0; i < n; i++)
        if (kept == 0 || !slice_eq(rows[i].key, rows[kept - 1].key))
            rows[kept++] = rows[i];
    list->n = kept * sizeof(*rows);
    return kept;
}

/* Scan the file for packs (rows that hold several values, see pack.h), recognizing them by their
 * headers. This saves a pack's values even if the leaf entry that points to the pack is damaged.
 * The size of a pack found this way is unknown, but each value has its own checksum. */
static void search_packs(const struct search *s, struct arena *arena, struct buf *packs)
{
    const struct btree *file = &s->commit.file;
    const struct dbfile_header *h = &s->commit.tables.header;
    for (uint64_t i = HEADER_PAGES; i < pages_to_search(s); i++) {
        struct slice page = slice_skip(slice_of(file->map.base, file->map.n), i * h->page_bytes);
        struct remaining_row pack = {.value = slice_skip(page, PAGE_HEAD)};
        uint8_t key[PACK_KEY_LEN];
        if (page_is_marked(s->free, i) || load_u64(page.p) != i ||
            load_u16(page.p + PAGE_FLAGS_AT) != PAGE_RUN)
            continue;
        /* Skip the overflow pages, because a value could look like a page. */
        i += max_u64(load_u32(page.p + PAGE_LOWER_AT), 1) - 1;
        if (!pack_recognize(pack.value, key))
            continue;
        pack.key = arena_copy(arena, slice_of(key, sizeof(key)));
        buf_append(packs, &pack, sizeof(pack));
    }
}

/* Get a packed value from a sorted list of packs. Returns false if the value is missing or
 * damaged. */
static bool find_member(const struct buf *packs, const struct pack_ref *ref,
                        struct remaining_row *row)
{
    const struct remaining_row wanted = {.key = ref->pack};
    if (packs->n == 0)
        return false;
    const struct remaining_row *pack =
        bsearch(&wanted, packs->p, packs->n / sizeof(wanted), sizeof(wanted), compare_rows);
    return pack && pack_value(pack->value, ref, &row->value) &&
           stored_row(row->key, row->value, &row->value) == RC_OK;
}

/* Verify the checksum of each salvaged revision. If its row only points into a pack (pack.h), first
 * get the value from there. */
static void check_revisions(struct search *s, struct remaining_table *t)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf recognized = {0};
    if (s->free) /* without the free list, the search would also find outdated packs */
        search_packs(s, &arena, &recognized);
    size_t packs = max_u64(sort_rows(&s->packs), sort_rows(&recognized));
    t->expected -= min_u64(t->expected, packs);
    struct remaining_row *rows = (void *)s->rows.p;
    for (size_t i = 0; i < s->rows.n / sizeof(*rows); i++) {
        struct remaining_row *row = &rows[i];
        struct pack_ref ref;
        if (pack_ref_parse(row->key, row->value, &ref))
            row->damaged =
                !find_member(&s->packs, &ref, row) && !find_member(&recognized, &ref, row);
        else
            row->damaged = stored_row(row->key, row->value, &row->value) != RC_OK;
    }
    buf_fini(&s->packs);
}

static void find_rows(struct search *s, struct remaining_table *t)
{
    struct btree tree = commit_tree(&s->commit, s->table);
    uint32_t format = s->commit.tables.format;
    s->rows = (struct buf){0};
    t->name = tree.name;
    t->expected = tree.record.rows;
    if (tree.record.root == 0)
        t->damaged = format == 0 || format >= store_table_formats[s->table];
    else
        t->damaged = btree_scan(&tree, (struct slice){0}, add_row, s) != RC_OK;
    if (t->damaged && s->free) {
        buf_clear(&s->rows);
        buf_clear(&s->packs);
    }
    /* If the table is damaged, scan the file's pages for its rows. If the free list is unreadable
     * too, only table `key` is scanned. The scan then also finds deleted rows, and in other tables
     * these could bring back a removed user or permission. */
    if (t->damaged && (s->free || s->table == TABLE_KEY))
        search_pages(s);
    if (s->table == TABLE_KEY)
        check_revisions(s, t);
    t->n = sort_rows(&s->rows);
    t->rows = (void *)s->rows.p;
}

static uint64_t find_id(const struct commit *c, const char *key)
{
    struct btree own = commit_tree(c, OWN_TREE);
    struct slice value;
    bool intact = btree_get(&own, slice_str(key), &value) == RC_OK &&
                  row_unseal(TABLE_OWN, slice_str(key), value, &value) &&
                  value.n == sizeof(uint64_t);
    return intact ? load_u64(value.p) : 0;
}

static void find_owner(const struct commit *c, struct remains *r)
{
    r->member_id = find_id(c, KEY_MEMBER);
    r->cluster_id = r->member_id ? find_id(c, KEY_CLUSTER) : 0;
    if (r->cluster_id == 0)
        r->member_id = 0;
}

static enum rc read_open_file(int fd, const char *path, const char *scratch, struct remains *r,
                              struct err *err)
{
    struct storage ignored = {0};
    struct err why = {0};
    uint8_t head[DBFILE_HEADER_BYTES] = {0};
    struct dbfile_header first;
    if (flock(fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK)
        return err_set(err, RC_LOCKED, "%s is in use by another process: stop that process", path);
    bool wiped = dbfile_read(fd, head, sizeof(head), 0) == RC_OK && load_u64(head + PAGE_HEAD) == 0;
    enum rc rc = verify_file(fd, path, false, &why);
    if (rc == RC_FOREIGN && !wiped)
        return err_set(err, rc, "%s is not a moat database, so --salvage cannot read it", path);
    if (rc == RC_VERSION)
        return err_set(err, rc, "%s", why.text);
    /* `unexplained` stays set if verification failed, but no table is found damaged below. The
     * tables may then belong to an earlier commit, so the result is flagged as outdated. */
    bool unexplained = rc != RC_OK;
    rc = map_copy(fd, scratch, r);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot copy %s to %s: %s", path, scratch, rc_text(rc));
    uint32_t page_bytes = dbfile_find_second_header(fd);
    if (page_bytes == 0)
        page_bytes = dbfile_parse_header(&ignored, head, 0, &first) == RC_OK
                         ? (uint32_t)first.page_bytes
                         : dbfile_guess_page_bytes(fd, r->copy_bytes / BLOCK_BYTES);
    if (page_bytes == 0)
        page_bytes = BLOCK_BYTES;
    struct search s = {.commit.file = {.storage = &ignored,
                                       .map = {r->copy, r->copy_bytes},
                                       .pages = r->copy_bytes / page_bytes}};
    find_commit(&s, r, page_bytes);
    find_owner(&s.commit, r);
    for (s.table = 0; s.table < TABLE_COUNT; s.table++) {
        uint64_t root = s.commit.tables.records[s.table].root;
        find_rows(&s, &r->tables[s.table]);
        unexplained &= !r->tables[s.table].damaged;
        r->outdated |=
            s.free && root <= s.commit.tables.header.last_page && page_is_marked(s.free, root);
    }
    r->outdated |= unexplained;
    free(s.free);
    if (r->outdated && r->tables[TABLE_KEY].n + r->tables[TABLE_META].n == 0)
        return err_set(err, RC_CORRUPT, "%s has no readable revision: restore a backup", path);
    return RC_OK;
}

enum rc remains_read(const char *path, const char *scratch, struct remains *r, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, rc_of_errno(errno), "cannot open %s: %s", path,
                       rc_text(rc_of_errno(errno)));
    enum rc rc = read_open_file(fd, path, scratch, r, err);
    close(fd);
    return rc;
}

void remains_fini(struct remains *r)
{
    for (size_t t = 0; t < TABLE_COUNT; t++)
        free(r->tables[t].rows);
    if (r->copy)
        munmap(r->copy, r->copy_bytes);
    *r = (struct remains){0};
}
