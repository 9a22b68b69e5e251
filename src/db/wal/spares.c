#include "db/wal/spares.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/wal/access.h"
#include "db/wal/segment.h"

const char *segments_spare_name(size_t slot)
{
    static const char *const names[SPARES_MAX] = {"spare.0", "spare.1", "spare.2", "spare.3",
                                                  "spare.4", "spare.5", "spare.6", "spare.7"};
    must(slot < SPARES_MAX);
    return names[slot];
}

int segments_spare_slot(const struct segments *s, bool filled)
{
    for (int i = 0; i < SPARES_MAX; i++)
        if ((s->spares[i].file != NULL) == filled)
            return i;
    return -1;
}

bool segments_has_spare(const struct segments *s)
{
    return segments_spare_slot(s, true) >= 0;
}

/* Decide whether to keep a file of this size as a "spare", for reuse as a future segment. If there
 * is no other spare, even a file above the maximum segment size is kept, because the disk may be
 * too full to create a new one. */
bool segments_want_spare(const struct segments *s, uint64_t size)
{
    if (size < s->segment_bytes || segments_spare_slot(s, false) < 0)
        return false;
    return !segments_has_spare(s) ||
           (size <= s->segment_bytes_max && s->spare_bytes + size <= 2 * s->segment_bytes_max);
}

void segments_set_spare(struct segments *s, int slot, struct spare spare)
{
    s->spare_bytes += spare.size - s->spares[slot].size;
    s->spares[slot] = spare;
}

/* While disk space is short (s->lean), the WAL may keep only two full-size files, counting both
 * segments and preallocated spare files. Return true if adding `more` files would exceed that
 * limit. */
static bool exceeds_lean_limit(const struct segments *s, size_t more)
{
    size_t files = more;
    for (size_t i = 0; i < s->n; i++)
        files += s->v[i]->header.size >= s->segment_bytes;
    for (size_t i = 0; i < SPARES_MAX; i++)
        files += s->spares[i].file != NULL;
    return s->lean && files > 2;
}

enum rc segments_make_spare(struct segments *s, int slot, uint64_t size, struct err *err)
{
    struct spare *spare = &s->spares[slot];
    if (spare->file && spare->size >= size)
        return RC_OK;
    if (!spare->file && exceeds_lean_limit(s, 1)) {
        err_set(
            err, RC_NO_SPACE,
            "cannot extend the WAL in %s: the remaining disk space is reserved for the database",
            s->dir);
        return RC_NO_SPACE;
    }
    AUTO(mem_free_at) char *path = segments_path(s, segments_spare_name((size_t)slot));
    struct file *f = spare->file;
    enum rc rc = f ? RC_OK : wal_open_file(s->env, path, DISK_CREATE, &f, err);
    if (rc != RC_OK)
        return rc;
    rc = wal_file_allocate(s->env, f, size);
    if (rc == RC_OK)
        rc = wal_file_sync(s->env, f);
    if (rc != RC_OK) {
        err_set(err, rc, "cannot allocate %llu bytes for %s: %s", (unsigned long long)size, path,
                rc_text(rc));
        /* Undo a partial allocation: it is useless, and space may be short. */
        if (!spare->file)
            file_close(f);
        enum rc undone =
            spare->file ? file_truncate(f, spare->size) : wal_unlink(s->env, path, NULL);
        return rc == RC_NO_SPACE && undone != RC_OK ? undone : rc;
    }
    segments_set_spare(s, slot, (struct spare){f, size});
    return RC_OK;
}

static enum rc prepare_next(struct segments *s, struct err *err)
{
    struct err why = {0};
    int slot = segments_has_spare(s) ? segments_spare_slot(s, true) : 0;
    enum rc rc = s->lean ? RC_NO_SPACE : segments_make_spare(s, slot, s->next_bytes, &why);
    if (rc == RC_NO_SPACE && (s->lean || s->next_bytes > s->segment_bytes))
        return segments_make_spare(s, slot, s->segment_bytes, err);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

enum rc segments_prepare(struct segments *s, struct err *err)
{
    enum rc rc = prepare_next(s, err);
    if (rc != RC_OK || segments_last(s)->header.size >= s->segment_bytes ||
        s->spare_bytes > s->spares[segments_spare_slot(s, true)].size)
        return rc;
    /* The WAL needs two full-size files to keep working on a full disk. The newest segment is too
     * small to be reused as one of them, so preallocate a second spare file. */
    struct err why = {0};
    rc = segments_make_spare(s, segments_spare_slot(s, false), s->segment_bytes, &why);
    return rc == RC_OK || rc == RC_NO_SPACE ? RC_OK : err_set(err, rc, "%s", why.text);
}

enum rc segments_drop_spares(struct segments *s, struct err *err)
{
    enum rc rc = RC_OK;
    while (rc == RC_OK && exceeds_lean_limit(s, 0) && segments_has_spare(s)) {
        int slot = segments_spare_slot(s, true);
        AUTO(mem_free_at) char *path = segments_path(s, segments_spare_name((size_t)slot));
        file_close(s->spares[slot].file);
        segments_set_spare(s, slot, (struct spare){0});
        rc = wal_unlink(s->env, path, err);
    }
    return rc;
}
