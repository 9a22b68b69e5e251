#include "db/wal/recover.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/wal/access.h"
#include "db/wal/cursor.h"
#include "db/wal/read.h"
#include "db/wal/tail.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEGMENTS_MAX 65536 /* maximum segment files; a trimmed log has far fewer */

#define WHAT_TO_DO                                                                                 \
    "; restore this member from a snapshot, or from its own database: moat etcdutl snapshot "      \
    "restore DIR/moat/db --salvage --data-dir NEW"

/* The files in the WAL directory. */
struct listing {
    uint64_t *seqs;
    size_t n;
    size_t cap;
    bool spare[SPARES_MAX];
    bool too_many;
    char etcds[DISK_NAME_MAX + 1]; /* name of an etcd WAL file; empty if there is none */
};

static void listing_fini(struct listing *l)
{
    free(l->seqs);
}

static void list_name(void *arg, const char *name)
{
    struct listing *l = arg;
    uint64_t seq;
    if (wal_name_is_etcds(name))
        (void)snprintf(l->etcds, sizeof(l->etcds), "%s", name);
    for (size_t i = 0; i < SPARES_MAX; i++)
        l->spare[i] = l->spare[i] || strcmp(name, segments_spare_name(i)) == 0;
    if (!wal_segment_name_parse(name, &seq))
        return;
    if (l->n == SEGMENTS_MAX) {
        l->too_many = true;
        return;
    }
    if (l->n == l->cap) {
        l->cap = l->cap ? l->cap * 2 : 16;
        l->seqs = mem_realloc(l->seqs, l->cap * sizeof(*l->seqs));
    }
    l->seqs[l->n++] = seq;
}

static enum rc list_dir(struct segments *s, struct listing *l, struct err *err)
{
    enum rc rc = disk_list(s->env->disk, s->dir, list_name, l, err);
    if (rc != RC_OK)
        return rc;
    if (l->etcds[0] && !s->beside_etcd)
        return err_set(err, RC_FOREIGN,
                       "%s/%s is an etcd WAL file, which moat cannot open directly: save a "
                       "snapshot from etcd, load it with \"moat import\" into an empty data "
                       "directory, and start with that directory",
                       s->dir, l->etcds);
    if (l->too_many)
        return err_set(err, RC_LIMIT, "%s contains more than %d WAL segments", s->dir,
                       SEGMENTS_MAX);
    if (l->n > 0)
        qsort(l->seqs, l->n, sizeof(*l->seqs), compare_u64);
    return RC_OK;
}

/* List the WAL directory, or create it if it is missing. The parent directory is synced later, just
 * before the first segment is created. */
static enum rc enter_dir(struct segments *s, struct listing *l, struct err *err)
{
    struct err absent = {0};
    enum rc rc = list_dir(s, l, &absent);
    if (rc == RC_OK)
        return rc;
    if (rc != RC_NOT_FOUND || s->read_only)
        return err_set(err, rc, "%s", absent.text);
    rc = disk_mkdir(s->env->disk, s->dir, err);
    return rc == RC_EXISTS ? RC_OK : rc;
}

static enum rc take_lock(struct segments *s, struct err *err)
{
    AUTO(mem_free_at) char *path = segments_path(s, "lock");
    enum rc rc =
        wal_open_file(s->env, path, s->read_only ? DISK_READ : DISK_CREATE, &s->lock_file, err);
    if (rc != RC_OK)
        return rc;
    rc = file_lock(s->lock_file);
    if (rc == RC_LOCKED)
        return err_set(
            err, rc,
            "another process is using %s: stop that process, or use another data directory",
            s->dir);
    /* A read-only caller ignores other lock errors, because NFS refuses the lock on a read-only
     * descriptor. */
    return rc == RC_OK || s->read_only ? RC_OK : err_set(err, rc, "lock %s: %s", path, rc_text(rc));
}

static enum rc sync_parent(struct segments *s, struct err *err)
{
    AUTO(mem_free_at) char *parent = mem_strdup(s->dir);
    size_t n = strlen(parent);
    while (n > 1 && parent[n - 1] == '/')
        parent[--n] = 0;
    char *slash = strrchr(parent, '/');
    if (!slash)
        return wal_dir_sync(s->env, ".", err);
    slash[slash == parent] = 0;
    return wal_dir_sync(s->env, parent, err);
}

/* Open the spare files (preallocated files for future segments) that an earlier run left. Delete
 * those that are unusable or not needed. */
static enum rc adopt_spares(struct segments *s, const struct listing *l, struct err *err)
{
    for (size_t i = 0; i < SPARES_MAX; i++) {
        if (!l->spare[i])
            continue;
        AUTO(mem_free_at) char *path = segments_path(s, segments_spare_name(i));
        struct file *f = NULL;
        uint64_t size = 0;
        enum rc rc = wal_open_file(s->env, path, 0, &f, NULL);
        if (rc == RC_OK)
            rc = file_size(f, &size);
        if (rc == RC_OK && segments_want_spare(s, size)) {
            segments_set_spare(s, (int)i, (struct spare){f, size});
            continue;
        }
        file_close(f);
        rc = wal_unlink(s->env, path, err);
        if (rc != RC_OK)
            return rc;
    }
    return RC_OK;
}

static enum rc validate_header(const struct segments *s, const char *path, uint64_t seq,
                               const struct wal_header *h, struct err *err)
{
    if (h->seq != seq)
        return err_set(err, RC_CORRUPT,
                       "%s was renamed: its header says WAL segment %016" PRIx64
                       " instead" WHAT_TO_DO,
                       path, h->seq);
    if (h->cluster_id != s->cluster_id || h->member_id != s->member_id)
        return err_set(err, RC_FOREIGN,
                       "%s belongs to member %" PRIx64 " of cluster %" PRIx64
                       ", not to member %" PRIx64 " of cluster %" PRIx64
                       ": use that member's name and flags, or another data directory; if `moat "
                       "recover take` was interrupted here, run it again",
                       path, h->member_id, h->cluster_id, s->member_id, s->cluster_id);
    return RC_OK;
}

static enum rc fail_to_read(const char *path, enum rc rc, struct err *err)
{
    return err_set(err, rc, "read %s: %s" WHAT_TO_DO, path, rc_text(rc));
}

static enum rc read_header(struct segments *s, struct segment *seg, const char *path, uint64_t seq,
                           struct err *err)
{
    AUTO(buf_fini) struct buf block = {0};
    uint64_t size = 0;
    enum rc rc = file_size(seg->file, &size);
    if (rc == RC_OK)
        rc = wal_file_pread(s->env, seg->file, &block, WAL_HEADER_BYTES, 0);
    if (rc != RC_OK)
        return fail_to_read(path, rc, err);
    rc = block.n == WAL_HEADER_BYTES ? wal_header_parse(block.p, &seg->header) : RC_CORRUPT;
    if (rc == RC_VERSION)
        return err_set(
            err, rc,
            "%s has WAL format %" PRIu32
            ", but this moat supports formats up to %d: run the newer version that wrote it",
            path, seg->header.version, WAL_FORMAT_VERSION);
    if (rc != RC_OK)
        return err_set(err, rc, "the header of %s is damaged" WHAT_TO_DO, path);
    if (size < seg->header.size || seg->header.size < WAL_HEADER_BYTES + WAL_HEAD_BYTES)
        return err_set(err, RC_CORRUPT,
                       "%s has %" PRIu64 " bytes and should have %" PRIu64 WHAT_TO_DO, path, size,
                       seg->header.size);
    return validate_header(s, path, seq, &seg->header, err);
}

static enum rc open_segment(struct segments *s, uint64_t seq, struct segment **out, struct err *err)
{
    AUTO(mem_free_at) char *path = segments_path_seq(s, seq);
    struct segment *seg = mem_zalloc(sizeof(*seg));
    struct err why = {0};
    enum rc rc = wal_open_file(s->env, path, s->read_only ? DISK_READ : 0, &seg->file, &why);
    if (rc == RC_OK)
        rc = read_header(s, seg, path, seq, err);
    else
        err_set(err, rc, "%s%s", why.text, rc == RC_IO ? WHAT_TO_DO : "");
    if (rc == RC_OK) {
        *out = seg;
        return RC_OK;
    }
    segment_free(seg);
    return rc;
}

/* Return true if this error from opening a segment means that the file is damaged. Two examples of
 * errors that are not damage: the process has run out of file descriptors, or the segment has
 * another member's ID or another format. The operator must correct the latter. */
static bool is_damage(enum rc rc)
{
    return rc == RC_CORRUPT || rc == RC_IO || rc == RC_NOT_FOUND || rc == RC_PERMISSION;
}

/* Segment `seq` is missing or cannot be opened. Start the segment list with a placeholder that is
 * marked as damaged, so that the segment is reported and later removed like any other damaged one.
 * The files of older segments are recorded in s->unopened, and are deleted at the same time. */
static void push_unopened(struct segments *s, const struct listing *l, uint64_t seq)
{
    struct segment *seg = mem_alloc(sizeof(*seg));
    *seg = (struct segment){.header.seq = seq, .damaged = true};
    segments_push(s, seg);
    s->unopened = mem_calloc(l->n, sizeof(*s->unopened));
    for (size_t i = 0; i < l->n && l->seqs[i] < seq; i++)
        s->unopened[s->unopened_n++] = l->seqs[i];
}

/* Open the segment files from newest to oldest. Stop after a segment with the flag
 * WAL_SEGMENT_RESET, which makes all older segments obsolete.
 *
 * Then find the log's first segment, which is the one with the lowest first index. If several have
 * that index, choose the newest. Any older segments are obsolete too, and exist only because their
 * removal was interrupted. */
static enum rc open_segments(struct segments *s, const struct listing *l, struct err *err)
{
    struct segment **found = mem_calloc(l->n, sizeof(struct segment *));
    struct err why = {0};
    enum rc rc = RC_OK;
    size_t i = l->n; /* index in l->seqs of the oldest segment opened so far */
    while (rc == RC_OK && i > 0 && !(i < l->n && (found[i]->header.flags & WAL_SEGMENT_RESET))) {
        if (i < l->n && l->seqs[i - 1] + 1 != l->seqs[i])
            rc = err_set(&why, RC_CORRUPT, "WAL segment %016" PRIx64 " is missing in %s" WHAT_TO_DO,
                         l->seqs[i] - 1, s->dir);
        else
            rc = open_segment(s, l->seqs[i - 1], &found[i - 1], &why);
        i -= rc == RC_OK;
    }
    size_t start = i;
    for (size_t k = i; k < l->n; k++)
        if (found[k]->header.first_index <= found[start]->header.first_index)
            start = k;
    if (is_damage(rc) && i < l->n && found[start]->header.first_index - 1 <= s->optional_index) {
        push_unopened(s, l, l->seqs[i] - 1);
        /* The list now starts with a placeholder for the damaged segment. The sequence numbers in
         * the list must be consecutive, so keep every opened segment. segments_recover decides
         * later where the log begins. */
        start = i;
        rc = RC_OK;
    }
    for (size_t k = i; k < l->n; k++) {
        if (rc == RC_OK && k >= start)
            segments_push(s, found[k]);
        else
            segment_free(found[k]);
    }
    free(found);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

/* Delete the segment files that are older than the log's first segment. Delete the oldest first,
 * and sync the directory after each, so that a crash leaves no gap in the sequence numbers. */
static enum rc remove_void(struct segments *s, const struct listing *l, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < l->n && l->seqs[i] < s->v[0]->header.seq; i++) {
        AUTO(mem_free_at) char *path = segments_path_seq(s, l->seqs[i]);
        rc = wal_unlink(s->env, path, err);
        if (rc == RC_OK)
            rc = wal_dir_sync(s->env, s->dir, err);
    }
    return rc;
}

static enum rc take_entry(struct segments *s, const struct segment *seg, struct recovered *out,
                          const struct wal_entry *e, const struct wal_position *where)
{
    if (e->index < seg->header.first_index || e->index > out->next_index)
        return RC_CORRUPT;
    offset_index_add(&s->offset_index, where);
    terms_put(&out->terms, e->index, e->term);
    out->next_index = e->index + 1;
    return RC_OK;
}

/* Return true if the segment with header `h` is a valid continuation of the log that has been read
 * so far. */
static bool joins(const struct segments *s, const struct wal_header *h, const struct recovered *out)
{
    return h->batch == s->next_batch && h->first_index >= s->v[s->live]->header.first_index &&
           h->first_index <= out->next_index &&
           h->prev_term == terms_at(&out->terms, h->first_index - 1);
}

/* Read all entries and hard states of a segment, up to seg->end. Any invalid data before that
 * offset is an error. */
static enum rc replay(struct segments *s, struct segment *seg, struct recovered *out,
                      struct err *err)
{
    AUTO(mem_free_at) char *path = segments_path_seq(s, seg->header.seq);
    const struct wal_header *h = &seg->header;
    out->hard = h->hard;
    struct cursor c;
    cursor_init(&c, s->env, seg->file, h);
    c.end = seg->end;
    struct wal_item item;
    struct wal_position where;
    enum rc rc;
    while ((rc = cursor_item(&c, &item, &where)) == RC_OK) {
        if (item.kind == WAL_ITEM_HARD_STATE)
            out->hard = item.hard;
        else if (take_entry(s, seg, out, &item.entry, &where) != RC_OK)
            break;
    }
    if (rc == RC_OK || (rc == RC_END && c.part != 0))
        rc = RC_CORRUPT;
    s->next_batch = c.batch;
    uint64_t at = c.at;
    cursor_fini(&c);
    if (is_damage(rc))
        segments_mark_damaged(s, seg, at);
    if (rc == RC_CORRUPT)
        return err_set(err, rc, "%s is damaged at offset %" PRIu64 WHAT_TO_DO, path, at);
    return rc == RC_END ? RC_OK : fail_to_read(path, rc, err);
}

/* Check that segment i is consistent with the previous and the next segment. If two segments do not
 * match, the older one is marked as damaged. */
static enum rc check_neighbors(struct segments *s, size_t i, const struct recovered *out,
                               struct err *err)
{
    struct segment *seg = s->v[i];
    if (seg->end > seg->header.size) {
        segments_mark_damaged(s, seg, 0);
        return err_set(err, RC_CORRUPT,
                       "the header of WAL segment %016" PRIx64 " in %s is invalid" WHAT_TO_DO,
                       seg->header.seq + 1, s->dir);
    }
    if (joins(s, &seg->header, out))
        return RC_OK;
    if (i > s->live)
        segments_mark_damaged(s, s->v[i - 1], 0);
    AUTO(mem_free_at) char *path = segments_path_seq(s, seg->header.seq);
    return err_set(err, RC_CORRUPT, "%s does not continue the previous WAL segment" WHAT_TO_DO,
                   path);
}

/* Erase any torn batch at the end of the log, and make everything that was read durable. */
static enum rc repair_and_sync_tail(struct segments *s, const struct tail *t, struct err *err)
{
    struct segment *last = segments_last(s);
    enum rc rc = tail_rewrite(s->env, last, t);
    if (rc == RC_OK)
        rc = tail_clear(s->env, last, t);
    if (rc == RC_OK)
        rc = wal_file_sync(s->env, last->file);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot sync the newest WAL segment in %s: %s", s->dir,
                       rc_text(rc));
    return wal_dir_sync(s->env, s->dir, err);
}

static enum rc replay_all(struct segments *s, struct recovered *out, struct err *err)
{
    struct segment *last = segments_last(s);
    AUTO(mem_free_at) char *path = segments_path_seq(s, last->header.seq);
    struct tail tail;
    struct err damage = {0};
    enum rc rc = tail_find(s->env, last, path, &tail, &damage);
    if (rc != RC_OK)
        return err_set(err, rc, "%s%s", damage.text, is_damage(rc) ? WHAT_TO_DO : "");
    const struct wal_header *first = &s->v[s->live]->header;
    terms_init(&out->terms, first->first_index - 1, first->prev_term);
    out->next_index = first->first_index;
    s->next_batch = first->batch;
    for (size_t i = s->live; i < s->n && rc == RC_OK; i++) {
        struct segment *seg = s->v[i];
        seg->end = seg == last ? tail.end : s->v[i + 1]->header.prev_end;
        rc = check_neighbors(s, i, out, err);
        if (rc == RC_OK)
            rc = replay(s, seg, out, err);
    }
    if (rc != RC_OK)
        return rc;
    s->hard = out->hard;
    s->readable = out->next_index;
    out->torn = tail.dirty > tail.end;
    return s->read_only ? RC_OK : repair_and_sync_tail(s, &tail, err);
}

/* Read the segments, skipping damaged ones whose entries the database already has. Skipping cannot
 * lose the Raft hard state (term and vote), because the header of every segment has a copy. */
static enum rc replay_needed(struct segments *s, struct recovered *out, struct err *err)
{
    struct err why = {0};
    enum rc rc = RC_OK;
    size_t tried = SIZE_MAX;
    for (;;) { /* after a failure, try again if the damaged segment can be skipped */
        struct wal_damage d = segments_damage(s);
        if (d.seq != 0 && d.trim_index <= s->optional_index)
            segments_skip(s, max_u64(d.trim_index, s->stored_index));
        if (s->live == tried)
            return err_set(err, rc, "%s", why.text);
        tried = s->live;
        why = (struct err){0};
        offset_index_fini(&s->offset_index);
        rc = replay_all(s, out, &why);
        if (rc == RC_OK)
            return rc;
    }
}

static enum rc segments_recover(struct segments *s, uint64_t skip, struct recovered *out,
                                struct err *err)
{
    AUTO(listing_fini) struct listing l = {0};
    enum rc rc = enter_dir(s, &l, err);
    if (rc == RC_OK && !s->unlocked)
        rc = take_lock(s, err);
    /* List the directory again, because another process may have changed the log before it released
     * the lock. */
    l.n = 0;
    if (rc == RC_OK)
        rc = list_dir(s, &l, err);
    if (rc == RC_OK && l.n > 0)
        rc = open_segments(s, &l, err);
    if (rc == RC_OK && !s->read_only)
        rc = adopt_spares(s, &l, err);
    if (rc != RC_OK)
        return rc;
    if (l.n > 0) {
        uint64_t old = min_u64(segments_index_beyond(s, WAL_START_BYTES), s->stored_index);
        segments_skip(s, max_u64(skip, old));
        rc = replay_needed(s, out, err);
        return rc == RC_OK && !s->read_only && s->v[0]->file ? remove_void(s, &l, err) : rc;
    }
    if (s->read_only)
        return err_set(err, RC_NOT_FOUND, "%s contains no write-ahead log (WAL)", s->dir);
    out->created = true;
    out->next_index = 1;
    terms_init(&out->terms, 0, 0);
    rc = sync_parent(s, err);
    return rc == RC_OK ? segments_begin(s, 1, 0, 0, err) : rc;
}

struct visitor {
    void (*visit)(void *arg, const struct wal_entry *e);
    void *arg;
};

static bool visit_one(void *arg, const struct wal_entry *e)
{
    const struct visitor *v = arg;
    v->visit(v->arg, e);
    return true;
}

enum rc wal_recover(struct segments *s, const struct wal_options *opt, struct recovered *rec,
                    struct wal_recovered *found, struct err *err)
{
    s->cluster_id = opt->cluster_id;
    s->member_id = opt->member_id;
    s->stored_index = opt->stored_index;
    /* Recovery may skip a damaged segment if its last index is at most optional_index. The last
     * index of the newest segment is taken to be UINT64_MAX. Keep optional_index below that value,
     * so that the newest segment is never skipped. */
    s->optional_index = min_u64(max_u64(opt->optional_index, opt->stored_index), UINT64_MAX - 1);
    enum rc rc = segments_recover(s, opt->skip_index, rec, err);
    if (rc != RC_OK)
        return rc;
    uint64_t first = segments_first_index(s);
    *found = (struct wal_recovered){
        .hard = rec->hard,
        .first_index = first,
        .next_index = rec->next_index,
        .prev_term = terms_at(&rec->terms, first - 1),
        .last_term = terms_at(&rec->terms, rec->next_index - 1),
        .created = rec->created,
        .torn = rec->torn,
    };
    return RC_OK;
}

enum rc wal_visit_recovered(struct segments *s, const struct wal_options *opt, uint64_t from,
                            void (*visit)(void *arg, const struct wal_entry *e), struct err *err)
{
    uint64_t first = segments_first_index(s);
    struct visitor v = {.visit = visit, .arg = opt->arg};
    enum rc rc = segments_visit(s, from > first ? from : first, visit_one, &v);
    if (rc == RC_END)
        return RC_OK;
    return err_set(err, rc, "cannot reread the WAL in %s: %s", opt->dir, rc_text(rc));
}

enum rc wal_inspect(const struct wal_options *opt, uint64_t from,
                    void (*visit)(void *arg, const struct wal_entry *e),
                    struct wal_recovered *found, struct err *err)
{
    struct segments s;
    struct recovered rec = {0};
    segments_init(&s, opt->env, opt->dir, 0);
    s.read_only = true;
    s.unlocked = opt->unlocked;
    enum rc rc = wal_recover(&s, opt, &rec, found, err);
    if (rc == RC_OK)
        rc = wal_visit_recovered(&s, opt, from, visit, err);
    terms_fini(&rec.terms);
    segments_fini(&s);
    return rc;
}
