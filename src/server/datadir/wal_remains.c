#include "server/datadir/wal_remains.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "db/wal/cursor.h"

#include <stdlib.h>

struct reading {
    struct env *env;
    const char *dir;
    uint64_t after;
    struct wal_remains *out;
};

static void note_segment(void *seqs, const char *name)
{
    uint64_t seq;
    if (wal_segment_name_parse(name, &seq))
        buf_append(seqs, &seq, sizeof(seq));
}

/* Returns NULL if the file or its header cannot be read. */
static struct file *open_segment(const struct reading *r, uint64_t seq, struct wal_header *h)
{
    char name[WAL_NAME_BYTES];
    uint8_t block[WAL_HEADER_BYTES];
    struct file *f = NULL;
    size_t got = 0;
    wal_segment_name(seq, name);
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", r->dir, name);
    if (disk_open(r->env->disk, path, DISK_READ, &f, NULL) != RC_OK)
        return NULL;
    if (file_pread(f, block, sizeof(block), 0, &got) == RC_OK && got == sizeof(block) &&
        wal_header_parse(block, h) == RC_OK && h->seq == seq)
        return f;
    file_close(f);
    return NULL;
}

/* Drop the entries from `index` on. A new leader has overwritten them, because they were never
 * committed. */
static void truncate_at(struct wal_remains *w, uint64_t index)
{
    while (w->n > 0 && w->v[w->n - 1].index >= index)
        w->n--;
    w->maybe_replaced = w->n > 0 ? min_u64(w->maybe_replaced, w->v[w->n - 1].index) : 0;
}

static void add_entry(const struct reading *r, struct wal_entry e)
{
    struct wal_remains *w = r->out;
    truncate_at(w, e.index);
    if (w->skipped && w->n > 0 && w->v[w->n - 1].term != e.term)
        w->maybe_replaced = w->v[w->n - 1].index;
    w->skipped = false;
    if (e.index <= r->after) {
        w->term = e.index == r->after ? e.term : 0;
        return;
    }
    if (w->n == w->cap) {
        w->cap = w->cap ? w->cap * 2 : 16;
        w->v = mem_realloc(w->v, w->cap * sizeof(*w->v));
    }
    e.body = arena_copy(&w->arena, e.body);
    w->v[w->n++] = e;
}

/* Load the whole segment into the cursor page by page, so that a bad sector loses only one page.
 * Returns false if a page was unreadable. */
static bool load_segment(struct cursor *c)
{
    uint8_t *bytes = buf_extend(&c->window, c->end);
    bool complete = true;
    for (uint64_t at = 0; at < c->end; at += WAL_PAGE_BYTES) {
        size_t n = min_u64(WAL_PAGE_BYTES, c->end - at);
        size_t got = 0;
        if (file_pread(c->file, bytes + at, n, at, &got) != RC_OK)
            got = 0;
        memset(bytes + at + got, 0, n - got);
        complete &= got == n;
    }
    return complete;
}

/* Move the cursor forward to the next record that begins a batch (a group of records that were
 * written together). Returns false if there is none. Sets *damaged if any valid record follows,
 * because the WAL then does not simply end here. */
static bool find_next_batch(struct cursor *c, bool *damaged)
{
    for (uint64_t at = c->at; at + WAL_HEAD_BYTES <= c->end; at += WAL_ALIGN) {
        struct wal_head head;
        if (!wal_head_parse(wal_seed(c->header, at), c->window.p + at, &head) ||
            head.batch < c->batch)
            continue;
        *damaged = true;
        if (head.part == 0 && at > c->at) {
            c->at = at;
            c->begun = false;
            c->left = (struct slice){0};
            return true;
        }
    }
    return false;
}

static void read_segment(const struct reading *r, struct file *f, const struct wal_header *h)
{
    struct wal_remains *w = r->out;
    struct cursor c;
    struct wal_item item;
    w->cluster_id = h->cluster_id;
    w->member_id = h->member_id;
    truncate_at(w, h->first_index);
    if (h->first_index == r->after + 1)
        w->term = h->prev_term;
    cursor_init(&c, r->env, f, h);
    bool complete = load_segment(&c);
    do {
        w->skipped |= w->damaged_end;
        w->damaged_end = !complete;
        while (cursor_item(&c, &item, NULL) == RC_OK)
            if (item.kind != WAL_ITEM_HARD_STATE)
                add_entry(r, item.entry);
    } while (find_next_batch(&c, &w->damaged_end));
    cursor_fini(&c);
}

void wal_remains_read(struct env *env, const char *dir, uint64_t after, struct wal_remains *out)
{
    const struct reading r = {env, dir, after, out};
    AUTO(buf_fini) struct buf names = {0};
    struct wal_header h;
    *out = (struct wal_remains){0};
    if (disk_list(env->disk, dir, note_segment, &names, NULL) != RC_OK || names.n == 0)
        return;
    uint64_t *seqs = (void *)names.p;
    size_t n = names.n / sizeof(*seqs);
    size_t first = n;
    qsort(seqs, n, sizeof(*seqs), compare_u64);
    out->exists = true;
    while (first > 0 && !out->reaches_back) {
        struct file *f = open_segment(&r, seqs[--first], &h);
        out->reaches_back = f && h.first_index <= after + 1;
        bool is_reset = f && h.flags & WAL_SEGMENT_RESET;
        file_close(f);
        if (is_reset)
            break;
    }
    for (size_t i = first; i < n; i++) {
        struct file *f = open_segment(&r, seqs[i], &h);
        out->skipped |= i > first && seqs[i] != seqs[i - 1] + 1;
        if (f)
            read_segment(&r, f, &h);
        else
            out->damaged_end = true;
        file_close(f);
    }
}

void wal_remains_fini(struct wal_remains *w)
{
    free(w->v);
    arena_fini(&w->arena);
    *w = (struct wal_remains){0};
}
