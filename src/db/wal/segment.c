#include "db/wal/segment.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/wal/access.h"

#include <stdlib.h>

void segments_init(struct segments *s, struct env *env, const char *dir, uint64_t segment_bytes)
{
    *s = (struct segments){
        .env = env,
        .dir = mem_strdup(dir),
        .segment_bytes = segment_bytes ? wal_align(segment_bytes) : WAL_FIRST_BYTES,
        .next_batch = 1,
    };
    must(s->segment_bytes > WAL_HEADER_BYTES + WAL_HEAD_BYTES);
    s->next_bytes = s->segment_bytes_max = s->segment_bytes;
    rng_seed(&s->rng, rng_u64(env->rng));
    s->lock = mem_alloc(sizeof(*s->lock));
    must(mtx_init(s->lock, mtx_plain) == thrd_success);
}

void segment_free(struct segment *seg)
{
    if (!seg)
        return;
    file_close(seg->file);
    free(seg);
}

void segments_fini(struct segments *s)
{
    for (size_t i = 0; i < s->n; i++)
        segment_free(s->v[i]);
    for (size_t i = 0; i < SPARES_MAX; i++)
        file_close(s->spares[i].file);
    appender_fini(&s->appender);
    file_close(s->direct);
    file_close(s->lock_file);
    offset_index_fini(&s->offset_index);
    free(s->v);
    free(s->unopened);
    free(s->dir);
    mtx_destroy(s->lock);
    free(s->lock);
}

char *segments_path(const struct segments *s, const char *name)
{
    return mem_printf("%s/%s", s->dir, name);
}

char *segments_path_seq(const struct segments *s, uint64_t seq)
{
    char name[WAL_NAME_BYTES];
    wal_segment_name(seq, name);
    return segments_path(s, name);
}

struct segment *segments_last(const struct segments *s)
{
    return s->n ? s->v[s->n - 1] : NULL;
}

static void lock(const struct segments *s)
{
    must(mtx_lock(s->lock) == thrd_success);
}

static void unlock(const struct segments *s)
{
    must(mtx_unlock(s->lock) == thrd_success);
}

void segments_push(struct segments *s, struct segment *seg)
{
    lock(s);
    must(s->n == 0 || seg->header.seq == s->v[s->n - 1]->header.seq + 1);
    if (s->n == s->cap) {
        s->cap = s->cap ? s->cap * 2 : 4;
        s->v = mem_realloc(s->v, s->cap * sizeof(struct segment *));
    }
    s->v[s->n++] = seg;
    s->disk_bytes += seg->header.size;
    unlock(s);
}

/* Return the header for a new segment. Its `size` field is a minimum, which create() may
 * increase. */
static struct wal_header next_header(struct segments *s)
{
    const struct segment *last = segments_last(s);
    return (struct wal_header){
        .cluster_id = s->cluster_id,
        .member_id = s->member_id,
        .seq = last ? last->header.seq + 1 : 1,
        .salt = rng_u64(&s->rng),
        .size = s->segment_bytes,
        .batch = s->next_batch,
        .hard = s->hard,
        .prev_end = last ? last->end : 0,
    };
}

/* Sync a batch that was just written, and record when the sync began. */
static enum rc sync_batch(struct segments *s, struct file *f)
{
    s->sync_begun_ns = env_now_ns(s->env);
    return wal_file_sync(s->env, f);
}

/* Direct the following batch writes to this segment, starting at offset `end`. */
static enum rc open_appender(struct segments *s, const struct segment *seg, const char *path,
                             uint64_t end)
{
    file_close(s->direct);
    if (disk_open(s->env->disk, path, DISK_DIRECT, &s->direct, NULL) != RC_OK)
        s->direct = NULL; /* not every file system supports direct I/O */
    struct file *f = s->direct ? s->direct : seg->file;
    return appender_open(&s->appender, s->env, f, seg->file, &seg->header, end);
}

static enum rc fill(struct segments *s, struct segment *seg, const char *path,
                    const struct batch *b)
{
    enum rc rc = open_appender(s, seg, path, 0);
    if (rc == RC_OK && b)
        rc = appender_write(&s->appender, b, seg->header.batch);
    if (rc == RC_OK)
        rc = sync_batch(s, s->appender.file);
    seg->end = s->appender.end;
    return rc;
}

/* Choose the size of the next segment. Each segment costs additional syncs and a file descriptor,
 * so a busy or long log gets larger segments. */
static void choose_next_bytes(struct segments *s)
{
    uint64_t now = env_now_ns(s->env);
    bool busy = s->created_ns > 0 && now - s->created_ns < (uint64_t)WAL_GROWTH_MS * NS_PER_MS;
    bool grows = (busy && !s->small) || s->n > WAL_GROWTH_SEGMENTS;
    s->next_bytes = grows ? min_u64(2 * s->next_bytes, s->segment_bytes_max) : s->segment_bytes;
    s->created_ns = now;
}

/* Create a segment from a spare (preallocated) file: write the header and the batch, sync the file,
 * rename it, and sync the directory. */
static enum rc create(struct segments *s, struct wal_header header, struct batch *b,
                      struct err *err)
{
    uint64_t body = b ? batch_body_bytes(b) : 0;
    uint64_t need = WAL_HEADER_BYTES + wal_batch_span(body);
    int slot = segments_spare_slot(s, true);
    if (slot < 0)
        slot = 0;
    enum rc rc = segments_make_spare(s, slot, need > header.size ? need : header.size, err);
    if (rc != RC_OK)
        return rc;
    struct spare *spare = &s->spares[slot];
    header.size = spare->size;
    struct segment *seg = mem_zalloc(sizeof(*seg));
    *seg = (struct segment){.header = header, .file = spare->file};
    AUTO(mem_free_at) char *from = segments_path(s, segments_spare_name((size_t)slot));
    AUTO(mem_free_at) char *to = segments_path_seq(s, header.seq);
    rc = fill(s, seg, from, b);
    if (rc != RC_OK) {
        free(seg);
        return err_set(err, rc, "write %s: %s", from, rc_text(rc));
    }
    rc = wal_rename(s->env, from, to, err);
    if (rc != RC_OK) {
        free(seg);
        return rc;
    }
    segments_set_spare(s, slot, (struct spare){0});
    segments_push(s, seg);
    choose_next_bytes(s);
    return wal_dir_sync(s->env, s->dir, err);
}

enum rc segments_begin(struct segments *s, uint64_t first_index, uint64_t prev_term, uint32_t flags,
                       struct err *err)
{
    struct wal_header header = next_header(s);
    header.flags = flags;
    header.first_index = first_index;
    header.prev_term = prev_term;
    header.prev_end = 0;
    enum rc rc = create(s, header, NULL, err);
    if (rc != RC_OK)
        return rc;
    lock(s);
    s->live = s->trimmed = s->n - 1;
    offset_index_fini(&s->offset_index);
    s->readable = first_index;
    unlock(s);
    return RC_OK;
}

static enum rc append(struct segments *s, struct segment *seg, struct batch *b, struct err *err)
{
    enum rc rc = RC_OK;
    if (s->appender.header.seq != seg->header.seq) {
        AUTO(mem_free_at) char *path = segments_path_seq(s, seg->header.seq);
        rc = open_appender(s, seg, path, seg->end);
    }
    if (rc == RC_OK)
        rc = appender_write(&s->appender, b, s->next_batch);
    if (rc == RC_OK)
        rc = sync_batch(s, s->appender.file);
    if (rc == RC_OK)
        return RC_OK;
    AUTO(mem_free_at) char *path = segments_path_seq(s, seg->header.seq);
    return err_set(err, rc, "cannot write %s at offset %llu: %s", path,
                   (unsigned long long)seg->end, rc_text(rc));
}

enum rc segments_write(struct segments *s, struct batch *b, struct err *err)
{
    struct segment *last = segments_last(s);
    must(last != NULL);
    uint64_t span = wal_batch_span(batch_body_bytes(b));
    uint64_t at = last->end;
    bool fits = append_fits(&last->header, at, span) && b->first_index >= last->header.first_index;
    bool leaves = segments_damage(s).seq == last->header.seq && segments_has_spare(s);
    enum rc rc;
    if (fits && !leaves) {
        rc = append(s, last, b, err);
    } else {
        struct wal_header header = next_header(s);
        header.first_index = b->first_index;
        header.prev_term = b->prev_term;
        at = WAL_HEADER_BYTES;
        rc = create(s, header, b, err);
    }
    if (rc != RC_OK)
        return rc;
    s->next_batch++;
    s->hard = b->hard;
    last = segments_last(s);
    lock(s);
    last->end = s->appender.end;
    batch_record_positions(b, &s->offset_index, last->header.seq, at);
    unlock(s);
    return RC_OK;
}

/* Find the oldest segment that must be kept if only the entries after `index` are needed. Returns
 * its position in s->v. The caller holds the lock. */
static size_t oldest_needed(const struct segments *s, uint64_t index)
{
    size_t oldest = s->trimmed;
    for (size_t i = oldest + 1; i < s->n; i++)
        if (s->v[i]->header.first_index <= index + 1)
            oldest = i;
    return oldest;
}

void segments_skip(struct segments *s, uint64_t index)
{
    lock(s);
    s->live = oldest_needed(s, index);
    unlock(s);
}

bool segments_void(struct segments *s, uint64_t index)
{
    lock(s);
    s->trimmed = oldest_needed(s, index);
    if (s->live < s->trimmed)
        s->live = s->trimmed;
    if (s->live < s->n)
        offset_index_trim(&s->offset_index, s->v[s->live]->header.seq);
    bool some = s->trimmed > 0;
    unlock(s);
    return some;
}

/* Return true if the oldest segment is no longer part of the log and no reader is using it. The
 * caller holds the lock. */
static bool oldest_is_removable(const struct segments *s)
{
    return s->trimmed > 0 && s->v[0]->readers == 0;
}

bool segments_can_remove(const struct segments *s)
{
    lock(s);
    bool removable = oldest_is_removable(s);
    unlock(s);
    return removable;
}

/* Take the oldest segment off the list if it can be removed. */
static struct segment *take_void(struct segments *s)
{
    struct segment *seg = NULL;
    lock(s);
    if (oldest_is_removable(s)) {
        seg = s->v[0];
        s->n--;
        s->live--;
        s->trimmed--;
        memmove(s->v, s->v + 1, s->n * sizeof(struct segment *));
        s->disk_bytes -= seg->header.size;
    }
    unlock(s);
    return seg;
}

static enum rc remove_one(struct segments *s, struct segment *seg, struct err *err)
{
    AUTO(mem_free_at) char *path = segments_path_seq(s, seg->header.seq);
    int slot = segments_spare_slot(s, false);
    enum rc rc;
    if (segments_want_spare(s, seg->header.size) && !seg->damaged) {
        AUTO(mem_free_at) char *to = segments_path(s, segments_spare_name((size_t)slot));
        rc = wal_rename(s->env, path, to, err);
        if (rc == RC_OK) {
            segments_set_spare(s, slot, (struct spare){seg->file, seg->header.size});
            seg->file = NULL;
        }
    } else {
        rc = wal_unlink(s->env, path, err);
        if (rc == RC_NOT_FOUND && seg->damaged)
            rc = RC_OK;
    }
    segment_free(seg);
    if (rc != RC_OK)
        return rc == RC_NO_SPACE ? RC_IO : rc;
    return wal_dir_sync(s->env, s->dir, err);
}

/* Delete the old segment files that recovery never opened, because it had stopped at a missing or
 * unreadable segment. The files can be deleted in any order. After a crash, recovery would stop at
 * that same segment again, before it reaches them. */
static void remove_unopened(struct segments *s)
{
    for (; s->unopened_n > 0; s->unopened_n--) {
        AUTO(mem_free_at) char *path = segments_path_seq(s, s->unopened[s->unopened_n - 1]);
        (void)wal_unlink(s->env, path, NULL); /* on failure, the next start finds the file again */
    }
}

enum rc segments_remove(struct segments *s, size_t max, struct err *err)
{
    enum rc rc = RC_OK;
    if (s->unopened_n > 0 && segments_can_remove(s))
        remove_unopened(s);
    struct segment *seg;
    for (size_t i = 0; i < max && rc == RC_OK && (seg = take_void(s)) != NULL; i++)
        rc = remove_one(s, seg, err);
    return rc == RC_OK ? segments_drop_spares(s, err) : rc;
}

enum rc segments_find(struct segments *s, uint64_t index, struct segments_found *out)
{
    enum rc rc = RC_OK;
    lock(s);
    const struct wal_position *m = NULL;
    uint64_t stop = 0;
    if (index >= s->readable)
        rc = RC_END;
    else
        m = offset_index_find(&s->offset_index, index, &stop);
    if (rc == RC_OK && !m)
        rc = RC_NOT_FOUND;
    if (m) {
        must(m->seq >= s->v[0]->header.seq);
        size_t i = (size_t)(m->seq - s->v[0]->header.seq);
        must(i >= s->live && i < s->n);
        s->v[i]->readers++;
        *out = (struct segments_found){
            .segment = s->v[i],
            .wal_position = *m,
            .stop = stop < s->readable ? stop : s->readable,
            .end = s->v[i]->end,
        };
    }
    unlock(s);
    return rc;
}

void segments_unpin(struct segments *s, struct segment *seg)
{
    lock(s);
    must(seg->readers > 0);
    seg->readers--;
    unlock(s);
}

uint64_t segments_pin_from(struct segments *s, uint64_t seq, struct segments_found *out)
{
    lock(s);
    uint64_t first = s->v[s->live]->header.seq;
    uint64_t newest = s->v[s->n - 1]->header.seq;
    must(seq <= newest);
    struct segment *seg = s->v[s->live + (seq > first ? seq - first : 0)];
    seg->readers++;
    *out = (struct segments_found){.segment = seg, .end = seg->end};
    unlock(s);
    return newest;
}

void segments_mark_damaged(struct segments *s, struct segment *seg, uint64_t at)
{
    lock(s);
    seg->damaged = true;
    seg->damaged_at = at;
    unlock(s);
}

struct wal_damage segments_damage(const struct segments *s)
{
    struct wal_damage d = {.trim_index = UINT64_MAX};
    lock(s);
    for (size_t i = s->n; i > 0 && d.seq == 0; i--) {
        const struct segment *seg = s->v[i - 1];
        if (seg->damaged) {
            d.seq = seg->header.seq;
            d.at = seg->damaged_at;
        } else if (seg->header.first_index <= d.trim_index) {
            d.trim_index = seg->header.first_index - 1;
        }
    }
    unlock(s);
    return d;
}

uint64_t segments_index_beyond(const struct segments *s, uint64_t bytes)
{
    lock(s);
    size_t i = s->n - 1;
    for (uint64_t kept = 0; i > s->trimmed && kept < bytes; i--)
        kept += s->v[i - 1]->header.size;
    uint64_t index = i > s->trimmed ? s->v[i]->header.first_index - 1 : 0;
    unlock(s);
    return index;
}

uint64_t segments_first_index(const struct segments *s)
{
    lock(s);
    uint64_t first = s->v[s->live]->header.first_index;
    unlock(s);
    return first;
}

uint64_t segments_readable(const struct segments *s)
{
    lock(s);
    uint64_t next = s->readable;
    unlock(s);
    return next;
}

void segments_set_readable(struct segments *s, uint64_t next_index)
{
    lock(s);
    s->readable = next_index;
    unlock(s);
}

uint64_t segments_disk_bytes(const struct segments *s)
{
    lock(s);
    uint64_t bytes = s->disk_bytes + s->spare_bytes;
    unlock(s);
    return bytes;
}
