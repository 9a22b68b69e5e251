#include "db/mvcc/checkpoint.h"

#include "core/base/crc32c.h"
#include "core/base/must.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/mvcc/history.h"
#include "db/mvcc/inner.h"

#define MAGIC          "moatindx"
#define FORMAT         1u
#define CRC_LEN        4
#define BLOCK_HEAD_LEN 8 /* length and checksum */
/* a key's version must be below this value to fit in the in-memory index */
#define VERSION_LIMIT ((uint64_t)1 << 62)

enum tag { TAG_END, TAG_KEY, TAG_PUT, TAG_LATER_PUT, TAG_TOMBSTONE, TAG_DISCARD };

/* ---- Encoding ---- */

void checkpoint_begin(struct checkpoint_encoder *e, const struct checkpoint_header *h)
{
    must(e->out.n == 0);
    e->revision = h->revision;
    buf_append_slice(&e->out, SLICE_LIT(MAGIC));
    buf_append_u32(&e->out, FORMAT);
    buf_append_u64(&e->out, h->cluster_id);
    buf_append_u64(&e->out, h->member_id);
    buf_append_u64(&e->out, h->id);
    buf_append_u64(&e->out, (uint64_t)h->revision);
    e->crc = crc32c(0, buf_slice(&e->out));
    buf_append_u32(&e->out, e->crc);
}

static void encode_key(struct checkpoint_encoder *e, struct slice key)
{
    uint8_t head[1 + 3 * VARINT_MAX] = {TAG_KEY};
    size_t shared = 0;
    while (shared < key.n && shared < e->key.n && key.p[shared] == e->key.p[shared])
        shared++;
    uint8_t *end = store_varint(head + 1, (uint64_t)e->lease_of(e->arg, key));
    end = store_varint(store_varint(end, shared), key.n - shared);
    buf_append(&e->out, head, (size_t)(end - head));
    buf_append_slice(&e->out, slice_skip(key, shared));
    e->key.n = shared;
    buf_append_slice(&e->key, slice_skip(key, shared));
    e->last = (struct revision){0};
}

/* Encode a put or a tombstone. If compaction removed the earlier puts of the key, `base` holds
 * their count and the key's create_revision. Otherwise it is NULL. */
static void encode_record(struct checkpoint_encoder *e, const struct record *r,
                          const struct record *base)
{
    uint8_t bytes[1 + 5 * VARINT_MAX];
    bytes[0] = r->kind == RECORD_TOMBSTONE ? TAG_TOMBSTONE : base ? TAG_LATER_PUT : TAG_PUT;
    uint8_t *end = store_varint(bytes + 1, (uint64_t)(r->main - e->last.main));
    end = store_varint(end, r->sub);
    if (r->kind == RECORD_PUT)
        end = store_varint(end, r->note);
    if (base)
        end = store_varint(store_varint(end, (uint64_t)base->main), history_base_puts(base) + 1);
    buf_append(&e->out, bytes, (size_t)(end - bytes));
    e->last = (struct revision){r->main, r->sub};
}

struct step {
    struct checkpoint_encoder *e;
    size_t left; /* revisions or skipped keys that this step may still process */
    size_t bytes;
    bool stopped;
};

static bool stop_at(struct step *s, struct slice key)
{
    buf_clear(&s->e->next);
    buf_append_slice(&s->e->next, key);
    s->stopped = true;
    return false;
}

/* Write a tag that makes the loader discard the partly encoded key. Encoding one key's revisions
 * can take several steps, and a compaction between two steps can remove the last revision that was
 * encoded. It may then have removed later revisions too. The key would have a gap that the loader
 * cannot detect. */
static void discard_key(struct checkpoint_encoder *e)
{
    buf_append_u8(&e->out, TAG_DISCARD);
    e->partial = false;
}

static bool encode_history(void *arg, struct slice key, const struct history *h)
{
    struct step *s = arg;
    struct checkpoint_encoder *e = s->e;
    size_t n = 0;
    size_t i = 0;
    const struct record *r = history_records(h, &n);
    if (e->partial && slice_eq(key, buf_slice(&e->key)) && history_find(h, e->last, &i))
        i++;
    else if (e->partial)
        discard_key(e);
    if (s->left == 0)
        return stop_at(s, key);
    s->left--;
    for (bool first = true; i < n; i++, first = false) {
        const struct record *base = r[i].kind == RECORD_BASE ? &r[i++] : NULL;
        if (r[i].main > e->revision)
            break;
        if (!first && s->left == 0)
            return stop_at(s, key);
        if (!e->partial)
            encode_key(e, key);
        e->partial = true;
        encode_record(e, &r[i], base);
        s->left = e->out.n >= s->bytes ? 0 : s->left - !first;
    }
    e->partial = false;
    return true;
}

bool checkpoint_step(struct checkpoint_encoder *e, const struct kv *kv, size_t revisions,
                     size_t bytes)
{
    must(!kv->open && revisions > 0);
    struct step s = {.e = e, .left = revisions, .bytes = bytes};
    if (!e->block_open) {
        e->block_open = true;
        e->block = e->out.n;
        buf_append_u64(&e->out, 0);
    }
    index_walk(kv->index, buf_slice(&e->next), encode_history, &s);
    if (s.stopped)
        return false;
    if (e->partial)
        discard_key(e);
    buf_append_u8(&e->out, TAG_END);
    return true;
}

void checkpoint_seal(struct checkpoint_encoder *e)
{
    must(e->block_open);
    struct slice records = slice_skip(buf_slice(&e->out), e->block + BLOCK_HEAD_LEN);
    must(records.n <= UINT32_MAX);
    e->crc = crc32c(e->crc, records);
    store_u32(e->out.p + e->block, (uint32_t)records.n);
    store_u32(e->out.p + e->block + 4, e->crc);
    e->block_open = false;
}

void checkpoint_encoder_fini(struct checkpoint_encoder *e)
{
    buf_fini(&e->out);
    buf_fini(&e->next);
    buf_fini(&e->key);
    *e = (struct checkpoint_encoder){0};
}

/* ---- Loading ---- */

struct change {
    struct revision rev;
    bool tombstone;
    uint32_t size;
    int64_t create_main;
    int64_t version;
};

struct loader {
    struct kv *kv;
    int64_t revision;  /* the checkpoint's revision */
    int64_t compacted; /* the database's compaction revision */
    struct buf key;
    int64_t lease;
    bool in_key;
    struct history history;
    /* The key's most recently read revision, or zeros. It is not in `history` yet, because only the
     * next revision shows whether a compaction has removed it. */
    struct change held;
    bool ended;
};

/* Add the revision that was read last (l->held) to the key's history. Returns false if the revision
 * contradicts that history.
 *
 * A revision that compaction has made obsolete is skipped. Its row may still be in the database,
 * but the background deletion of compacted rows removes every row that is not in the index. */
static bool keep_held(struct loader *l, const struct change *next)
{
    const struct change *c = &l->held;
    if (c->rev.main == 0 ||
        (c->tombstone ? c->rev.main < l->compacted : next && next->rev.main <= l->compacted))
        return true;
    if (!c->tombstone)
        return history_restore_put(&l->history, c->rev, c->create_main, c->version, c->size) ==
               RC_OK;
    history_tombstone(&l->history, c->rev);
    return true;
}

static void forget_key(struct loader *l)
{
    history_fini(&l->history);
    l->held = (struct change){0};
    l->in_key = false;
}

static bool end_key(struct loader *l)
{
    bool ok = keep_held(l, NULL);
    bool leased = l->lease != 0 && history_alive(&l->history);
    if (ok && !history_empty(&l->history))
        ok = index_adopt(l->kv->index, buf_slice(&l->key), &l->history);
    if (ok && leased)
        l->kv->lease_ops->named(l->kv->lease_arg, buf_slice(&l->key), l->lease);
    forget_key(l);
    return ok;
}

static bool load_key(struct loader *l, struct rd *r)
{
    if (!end_key(l))
        return false;
    l->lease = (int64_t)rd_varint(r);
    uint64_t shared = rd_varint(r);
    struct slice rest = rd_bytes(r, rd_varint(r));
    if (shared > l->key.n)
        return false;
    l->key.n = shared;
    buf_append_slice(&l->key, rest);
    l->in_key = true;
    return true;
}

static bool load_change(struct loader *l, struct rd *r, enum tag tag)
{
    const struct change *before = &l->held;
    bool alive = before->rev.main != 0 && !before->tombstone;
    uint64_t distance = rd_varint(r);
    uint64_t sub = rd_varint(r);
    uint64_t size = tag == TAG_TOMBSTONE ? 0 : rd_varint(r);
    if (!l->in_key || distance > (uint64_t)(l->revision - before->rev.main) || sub > UINT32_MAX ||
        size > INDEX_SIZE_MAX)
        return false;
    struct change c = {.rev = {before->rev.main + (int64_t)distance, (int64_t)sub},
                       .tombstone = tag == TAG_TOMBSTONE,
                       .size = (uint32_t)size};
    uint64_t create_main = (uint64_t)(alive ? before->create_main : c.rev.main);
    uint64_t version = alive ? (uint64_t)before->version + 1 : 1;
    if (tag == TAG_LATER_PUT) {
        create_main = rd_varint(r);
        version = rd_varint(r);
    }
    if (c.rev.main == 0 || revision_cmp(c.rev, before->rev) <= 0 ||
        create_main > (uint64_t)c.rev.main || version >= VERSION_LIMIT || !keep_held(l, &c))
        return false;
    c.create_main = (int64_t)create_main;
    c.version = (int64_t)version;
    l->held = c;
    return true;
}

static enum rc load_records(struct loader *l, struct slice records)
{
    struct rd r = {.in = records};
    bool ok = true;
    while (ok && !l->ended && !r.failed && r.in.n > 0) {
        uint8_t tag = rd_u8(&r);
        l->ended = tag == TAG_END;
        if (tag == TAG_END)
            ok = end_key(l);
        else if (tag == TAG_KEY)
            ok = load_key(l, &r);
        else if (tag == TAG_DISCARD)
            forget_key(l);
        else
            ok = tag <= TAG_TOMBSTONE && load_change(l, &r, (enum tag)tag);
    }
    return ok && rd_done(&r) == RC_OK ? RC_OK : RC_CORRUPT;
}

static enum rc read_exactly(struct file *f, void *p, size_t n, uint64_t at)
{
    size_t got = 0;
    enum rc rc = n > 0 ? file_pread(f, p, n, at, &got) : RC_OK;
    return rc == RC_OK && got < n ? RC_CORRUPT : rc;
}

static enum rc read_header(struct file *f, struct checkpoint_header *out, uint32_t *crc)
{
    uint8_t bytes[CHECKPOINT_HEADER_LEN];
    enum rc rc = read_exactly(f, bytes, sizeof(bytes), 0);
    if (rc != RC_OK)
        return rc;
    struct rd r = {.in = slice_of(bytes, sizeof(bytes))};
    struct checkpoint_header h;
    if (!slice_eq(rd_bytes(&r, sizeof(MAGIC) - 1), SLICE_LIT(MAGIC)))
        return RC_CORRUPT;
    if (rd_u32(&r) != FORMAT)
        return RC_VERSION;
    h.cluster_id = rd_u64(&r);
    h.member_id = rd_u64(&r);
    h.id = rd_u64(&r);
    h.revision = (int64_t)rd_u64(&r);
    *crc = rd_u32(&r);
    if (*crc != crc32c(0, slice_of(bytes, sizeof(bytes) - CRC_LEN)) || h.revision < 1 ||
        h.revision == INT64_MAX)
        return RC_CORRUPT;
    *out = h;
    return RC_OK;
}

enum rc checkpoint_read_header(struct file *f, struct checkpoint_header *out)
{
    uint32_t crc = 0;
    return read_header(f, out, &crc);
}

static enum rc load_blocks(struct loader *l, struct file *f, uint32_t crc)
{
    AUTO(buf_fini) struct buf block = {0};
    uint64_t at = CHECKPOINT_HEADER_LEN;
    uint64_t size = 0;
    enum rc rc = file_size(f, &size);
    while (rc == RC_OK && !l->ended) {
        uint8_t head[BLOCK_HEAD_LEN];
        rc = read_exactly(f, head, sizeof(head), at);
        if (rc != RC_OK)
            return rc;
        size_t n = load_u32(head);
        at += sizeof(head);
        if (at + n > size)
            return RC_CORRUPT;
        buf_reserve(&block, n);
        rc = read_exactly(f, block.p, n, at);
        if (rc != RC_OK)
            return rc;
        at += n;
        crc = crc32c(crc, slice_of(block.p, n));
        rc = crc == load_u32(head + 4) ? load_records(l, slice_of(block.p, n)) : RC_CORRUPT;
    }
    return rc == RC_OK && at != size ? RC_CORRUPT : rc;
}

static bool detach_key(void *arg, struct slice key, const struct history *h)
{
    const struct kv *kv = arg;
    (void)h;
    kv->lease_ops->named(kv->lease_arg, key, 0);
    return true;
}

enum rc checkpoint_load(struct kv *kv, struct file *f, const struct kv_marks *marks,
                        uint64_t *newer_bytes)
{
    struct checkpoint_header h = {0};
    uint32_t crc = 0;
    enum rc rc = read_header(f, &h, &crc);
    if (rc != RC_OK)
        return rc;
    if (h.revision > marks->revision || h.revision < marks->compacted)
        return RC_INVALID;
    struct loader l = {.kv = kv, .revision = h.revision, .compacted = marks->compacted};
    rc = load_blocks(&l, f, crc);
    forget_key(&l);
    buf_fini(&l.key);
    if (rc == RC_OK)
        rc = kv_restore_after(kv, marks, h.revision, newer_bytes);
    if (rc != RC_OK) {
        index_walk(kv->index, (struct slice){0}, detach_key, kv);
        index_free(kv->index);
        kv->index = index_new();
    }
    return rc;
}
