#include "db/lmdb/pack_plan.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/rd.h"

#include <stdlib.h>
#include <string.h>

/* Bytes that a row needs in a leaf besides its value, including its 2-byte offset. */
#define ROW_OVERHEAD  (NODE_HEAD + 2 + REVISION_KEY_LEN)
#define MEMBERS_MAX   ((size_t)3 * PACK_PAGES_MAX)
#define SLOTS_PER_KEY 32u

/* ---- Choosing values ---- */

/* Return the space that LMDB uses for a value of more than a third of a page. */
static size_t space_of(size_t page, size_t bytes)
{
    if (2 * (ROW_OVERHEAD + bytes) <= page - PAGE_HEAD)
        return page / 2;
    return (PAGE_HEAD + bytes + page - 1) / page * page;
}

static bool is_wasteful(size_t page, size_t bytes)
{
    return (space_of(page, bytes) - bytes) * PACK_WASTE_DIVISOR > space_of(page, bytes);
}

static bool is_candidate(size_t page, const struct storage_op *op)
{
    return op->value.n > page / 3 && op->table == TABLE_KEY && op->key.n == REVISION_KEY_LEN &&
           is_wasteful(page, op->value.n);
}

struct candidate {
    struct storage_op *op;
    bool superseded; /* the batch has a later revision of the same key */
};

/* Set `superseded` for each value whose key is written again later in the same batch. The next
 * compaction deletes these values, so they are kept in separate packs (rows that hold several
 * values, see pack.h). In a mixed pack, deleting them would force the other values to move. The
 * flag is only a hint, so hash collisions are ignored. */
static void mark_superseded(struct candidate *v, size_t n)
{
    size_t slots = SLOTS_PER_KEY * n + 1;
    AUTO(mem_free_at) uint32_t *later = mem_calloc(slots, sizeof(*later));
    for (size_t i = n; i-- > 0;) {
        struct rd r = {.in = slice_skip(v[i].op->value, 1)}; /* skip the tag of KeyValue.key */
        uint32_t hash = crc32c(1, rd_bytes(&r, rd_varint(&r)));
        v[i].superseded = later[hash % slots] == hash;
        later[hash % slots] = hash;
    }
}

/* Choose the values to store together with v[0] in one pack (pack.h), and return their count. Add
 * values until the pack wastes little space. If it never does, choose the count that saves the
 * most. Returns 0 if packing saves nothing. */
static size_t choose_members(size_t page, const struct candidate *v, size_t n,
                             struct storage_op *members[MEMBERS_MAX])
{
    size_t count = 0;
    size_t bytes = 0;
    size_t unpacked = 0;
    size_t best_count = 0;
    size_t best_saving = 0;
    for (size_t i = 0; i < n && count < MEMBERS_MAX; i++) {
        if (v[i].superseded != v[0].superseded)
            continue;
        members[count++] = v[i].op;
        bytes += v[i].op->value.n;
        unpacked += space_of(page, v[i].op->value.n);
        size_t size = pack_header_len(count) + bytes;
        size_t packed = space_of(page, size);
        if (packed > PACK_PAGES_MAX * page)
            break;
        if (unpacked <= packed + best_saving)
            continue;
        best_count = count;
        best_saving = unpacked - packed;
        if (!is_wasteful(page, size))
            break;
    }
    return best_count;
}

/* ---- Packing ---- */

static void add(struct buf *list, struct storage_op op)
{
    buf_append(list, &op, sizeof(op));
}

/* Combine the values of `members` into one row, called a pack, and return the operation that writes
 * it. Each original operation then writes only a reference into the pack. */
static struct storage_op make_pack(struct arena *arena, struct storage_op **members, size_t n)
{
    uint8_t keys[MEMBERS_MAX][REVISION_KEY_LEN];
    uint8_t *key = arena_alloc(arena, PACK_KEY_LEN);
    uint8_t *header = arena_alloc(arena, pack_header_len(n));
    struct slice *parts = arena_alloc(arena, (1 + n) * sizeof(*parts));
    for (size_t i = 0; i < n; i++)
        memcpy(keys[i], members[i]->key.p, REVISION_KEY_LEN);
    pack_key_store(slice_of(keys, n * REVISION_KEY_LEN), key);
    parts[0] = slice_of(header, pack_header_len(n));

    struct pack_ref ref = {.pack = slice_of(key, PACK_KEY_LEN), .at = (uint32_t)parts[0].n};
    for (size_t i = 0; i < n; i++) {
        uint8_t *stored = arena_alloc(arena, PACK_REF_LEN);
        parts[1 + i] = members[i]->value;
        ref.n = (uint32_t)members[i]->value.n;
        pack_ref_store(members[i]->key, &ref, stored);
        members[i]->value = slice_of(stored, PACK_REF_LEN);
        ref.at += ref.n;
    }
    pack_header_store(ref.pack, slice_of(keys, n * REVISION_KEY_LEN), header);
    return (struct storage_op){.table = TABLE_KEY,
                               .change = members[0]->change,
                               .key = ref.pack,
                               .value.n = ref.at,
                               .parts = parts};
}

/* Add the operations in `list` to the plan. Where it saves space, combine the values of operations
 * of type `kind` into shared rows (packs). */
static void add_packed(struct pack_plan *p, size_t page, struct buf *list, enum storage_change kind)
{
    struct storage_op *ops = (void *)list->p;
    size_t n = list->n / sizeof(*ops);
    AUTO(mem_free_at) struct candidate *candidates = mem_calloc(n + 1, sizeof(*candidates));
    size_t left = 0;
    for (size_t i = 0; i < n; i++)
        if (ops[i].change == kind && is_candidate(page, &ops[i]))
            candidates[left++].op = &ops[i];
    mark_superseded(candidates, left);

    const struct candidate *next = candidates;
    for (size_t i = 0; i < n; i++) {
        struct storage_op *members[MEMBERS_MAX];
        size_t count = 0;
        if (next->op == &ops[i]) {
            /* Check again: an earlier iteration may have moved this value into a pack, leaving only
             * a small reference. */
            count = is_candidate(page, next->op) ? choose_members(page, next, left, members) : 0;
            next++;
            left--;
        }
        if (count == 0) {
            add(&p->list, ops[i]);
            continue;
        }
        struct storage_op pack = make_pack(&p->arena, members, count);
        add(&p->list, ops[i]);
        add(&p->list, pack);
        p->packs = true;
    }
}

/* ---- Deleting members ---- */

/* A value that is stored in a pack (pack.h), and that the batch deletes or replaces. */
struct removal {
    struct slice pack;
    struct slice key;
};

static int compare_removals(const void *a, const void *b)
{
    const struct removal *x = a;
    const struct removal *y = b;
    int order = slice_cmp(x->pack, y->pack);
    return order ? order : slice_cmp(x->key, y->key);
}

static enum rc find_removals(const struct btree *t, const struct storage_op *ops, size_t n,
                             struct buf *removals)
{
    for (size_t i = 0; i < n && t->record.run_pages > 0; i++) {
        struct slice stored;
        struct pack_ref ref;
        if (ops[i].table != TABLE_KEY || ops[i].change == STORAGE_APPEND)
            continue;
        enum rc rc = btree_get(t, ops[i].key, &stored);
        if (rc == RC_OK && pack_ref_parse(ops[i].key, stored, &ref))
            buf_append(removals, &(struct removal){ref.pack, ops[i].key}, sizeof(struct removal));
        else if (rc != RC_OK && rc != RC_NOT_FOUND)
            return rc;
    }
    return RC_OK;
}

/* For each value that remains in a pack after `removals`, add a put to `moves` that stores the
 * value again. `removals` must be sorted. The values keep their checksums, so moving a damaged
 * value does not hide the damage. */
static enum rc find_remaining(const struct btree *t, struct slice pack_key,
                              const struct removal *removals, size_t n, struct buf *moves)
{
    struct slice pack;
    struct slice keys;
    if (btree_get(t, pack_key, &pack) != RC_OK || !pack_header_parse(pack_key, pack, &keys))
        return pack_report(t, pack_key);
    for (; keys.n > 0; keys = slice_skip(keys, REVISION_KEY_LEN)) {
        struct storage_op put = {
            .table = TABLE_KEY, .change = STORAGE_PUT, .key = slice_of(keys.p, REVISION_KEY_LEN)};
        const struct removal member = {pack_key, put.key};
        if (bsearch(&member, removals, n, sizeof(member), compare_removals))
            continue;
        enum rc rc = pack_get(t, put.key, &put.value);
        if (rc == RC_OK)
            add(moves, put);
        else if (rc != RC_NOT_FOUND)
            return rc;
    }
    return RC_OK;
}

/* A pack (a row that holds several values) is never modified. To remove a value, delete its whole
 * pack and move the remaining values to new packs. */
static enum rc plan_removals(struct pack_plan *p, const struct btree *t, struct buf *list,
                             bool may_move)
{
    AUTO(buf_fini) struct buf moves = {0};
    struct removal *removals = (void *)list->p;
    size_t n = list->n / sizeof(*removals);
    qsort(removals, n, sizeof(*removals), compare_removals);
    for (size_t i = 0; i < n; i++) {
        struct slice pack = removals[i].pack;
        if (i > 0 && slice_eq(pack, removals[i - 1].pack))
            continue;
        enum rc rc = find_remaining(t, pack, removals, n, &moves);
        if (rc != RC_OK)
            return rc;
        if (may_move || moves.n == 0)
            add(&p->list,
                (struct storage_op){.table = TABLE_KEY, .change = STORAGE_DELETE, .key = pack});
        else
            buf_clear(&moves);
    }
    p->packs = p->packs || moves.n > 0;
    add_packed(p, t->page_bytes, &moves, STORAGE_PUT);
    return RC_OK;
}

/* ---- The plan ---- */

enum rc pack_plan(const struct btree *keys, const struct storage_op *ops, size_t n, bool may_pack,
                  struct pack_plan *out)
{
    AUTO(buf_fini) struct buf removals = {0};
    AUTO(buf_fini) struct buf copy = {0};
    bool has_candidates = false;
    for (size_t i = 0; i < n && may_pack && !has_candidates; i++)
        has_candidates = is_candidate(keys->page_bytes, &ops[i]);
    pack_plan_fini(out);
    *out = (struct pack_plan){.ops = ops, .n = n};
    enum rc rc = find_removals(keys, ops, n, &removals);
    if (rc != RC_OK || (!has_candidates && removals.n == 0))
        return rc;

    buf_append(has_candidates ? &copy : &out->list, ops, n * sizeof(*ops));
    add_packed(out, keys->page_bytes, &copy, STORAGE_APPEND);
    if (removals.n > 0)
        rc = plan_removals(out, keys, &removals, may_pack);
    out->ops = (const void *)out->list.p;
    out->n = out->list.n / sizeof(*ops);
    return rc;
}

void pack_plan_fini(struct pack_plan *p)
{
    buf_fini(&p->list);
    arena_fini(&p->arena);
}
