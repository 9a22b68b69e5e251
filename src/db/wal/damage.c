#include "db/wal/damage.h"

#include "core/base/mem.h"
#include "db/wal/cursor.h"
#include "db/wal/segment.h"

static enum rc check_header(struct cursor *c)
{
    struct slice block = {0};
    struct wal_header found;
    uint64_t size = 0;
    enum rc rc = file_size(c->file, &size);
    if (rc == RC_OK)
        rc = cursor_fetch(c, 0, WAL_HEADER_BYTES, &block);
    if (rc != RC_OK)
        return rc;
    bool intact = size >= c->header->size && block.n == WAL_HEADER_BYTES &&
                  wal_header_parse(block.p, &found) == RC_OK && found.salt == c->header->salt;
    return intact ? RC_OK : RC_CORRUPT;
}

/* Verify about `bytes` bytes of records, starting at file offset *at, and advance *at past them.
 * Returns RC_END at the end of the segment. */
static enum rc check_records(struct cursor *c, uint64_t *at, size_t bytes)
{
    enum rc rc = *at == 0 ? check_header(c) : RC_OK;
    if (rc != RC_OK)
        return rc;
    if (*at > 0) {
        c->at = *at;
        c->begun = false;
    }
    struct wal_head head;
    for (uint64_t stop = c->at + bytes; rc == RC_OK && c->at < stop;)
        rc = cursor_record(c, &head);
    *at = c->at;
    return rc;
}

/* Verify about `bytes` bytes of a segment, starting at offset *at. Open the file by name instead of
 * using the open descriptor, to check that the server could still open it after a restart. */
static enum rc check_segment(struct segments *s, const struct segments_found *found, uint64_t *at,
                             size_t bytes)
{
    AUTO(mem_free_at) char *path = segments_path_seq(s, found->segment->header.seq);
    struct file *file = NULL;
    enum rc rc = disk_open(s->env->disk, path, DISK_READ | DISK_UNCACHED, &file, NULL);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return rc; /* an error such as too many open files is not damage */
    if (rc == RC_OK) {
        struct cursor c;
        cursor_init(&c, s->env, file, &found->segment->header);
        c.end = found->end;
        rc = check_records(&c, at, bytes);
        cursor_fini(&c);
        file_close(file);
    }
    if (rc != RC_OK && rc != RC_END)
        segments_mark_damaged(s, found->segment, *at);
    return rc == RC_OK ? RC_AGAIN : RC_END;
}

enum rc wal_check_step(struct wal *w, struct wal_check *check, size_t bytes)
{
    struct segments *s = wal_segments(w);
    struct segments_found found;
    uint64_t newest = segments_pin_from(s, check->seq, &found);
    if (check->last_seq == 0)
        check->last_seq = newest;
    /* The segment that was being checked has left the log since the last call. Start at the
     * beginning of the oldest remaining segment. */
    if (check->seq != found.segment->header.seq)
        check->at = 0;
    check->seq = found.segment->header.seq;
    enum rc rc = check_segment(s, &found, &check->at, bytes);
    segments_unpin(s, found.segment);
    if (rc == RC_END) {
        check->seq++;
        check->at = 0;
        rc = RC_AGAIN;
    }
    return check->seq > check->last_seq ? RC_OK : rc;
}

struct wal_damage wal_damage(struct wal *w)
{
    return segments_damage(wal_segments(w));
}
