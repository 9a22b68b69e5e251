#include "server/audit/tail.h"

#include "core/base/wr.h"
#include "server/audit/lines.h"
#include "server/audit/rotated.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARKER_MAX 1024u /* the first line of a file is a marker, which is shorter than this */
#define ROW_HASH   48u   /* offset of the hash in the row */

_Static_assert(ROW_HASH + CHAIN_LOG_HASH_LEN <= CHANGES_ROW_BYTES, "the row holds a checkpoint");

void audit_checkpoint_encode(const struct audit_checkpoint *c, uint8_t row[CHANGES_ROW_BYTES])
{
    memset(row, 0, CHANGES_ROW_BYTES);
    store_u64(row, c->cluster);
    store_u64(row + 8, c->member);
    store_u64(row + 16, c->index);
    store_u64(row + 24, c->end.size);
    store_u64(row + 32, c->end.at.index);
    store_u32(row + 40, c->end.at.part);
    store_u32(row + 44, c->end.at.parts);
    memcpy(row + ROW_HASH, c->end.hash, CHAIN_LOG_HASH_LEN);
}

bool audit_checkpoint_decode(struct slice row, struct audit_checkpoint *out)
{
    if (row.n != CHANGES_ROW_BYTES)
        return false;
    *out = (struct audit_checkpoint){
        .cluster = load_u64(row.p),
        .member = load_u64(row.p + 8),
        .index = load_u64(row.p + 16),
        .end = {load_u64(row.p + 24),
                {load_u64(row.p + 32), load_u32(row.p + 40), load_u32(row.p + 44)}}};
    memcpy(out->end.hash, row.p + ROW_HASH, CHAIN_LOG_HASH_LEN);
    return true;
}

/* Make the line the tail's last one. Returns false if the line is not a record. */
static bool take_line(struct audit_tail *t, struct slice line, bool *follows)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct audit_record r;
    struct slice hash;
    struct slice json;
    t->end.size += line.n + 1;
    if (!chain_log_split_line(line, &hash, &json) || audit_record_decode(json, &arena, &r) != RC_OK)
        return false;
    memcpy(t->end.hash, hash.p, hash.n);
    t->end.at = r.at;
    t->is_marker = audit_record_is_marker(&r);
    if (t->is_marker) {
        t->cluster = r.cluster;
        t->member = r.change.member;
    }
    *follows = r.follows.n > 0;
    return true;
}

/* Read from t->end.size to the first sign of a crash: a hole, or a line without a newline. A line
 * that is damaged in another way stays in the file, where `moat audit verify` will find it. */
static enum rc scan(int fd, struct audit_tail *t)
{
    AUTO(audit_lines_fini) struct audit_lines s = {.fd = fd};
    if (lseek(fd, (off_t)t->end.size, SEEK_SET) < 0)
        return RC_IO;
    for (struct slice line; audit_lines_next(&s, &line) && !slice_has_byte(line, 0);)
        (void)take_line(t, line, &(bool){false});
    return s.rc == RC_IO ? RC_IO : RC_OK;
}

/* Return true if the file has the checkpoint's line at the checkpoint's offset. */
static bool has_line(int fd, const struct audit_end *end, uint64_t size)
{
    char hash[CHAIN_LOG_HASH_LEN];
    if (end->size == 0 || end->size > size ||
        chain_log_line_start(fd, (off_t)end->size) != (off_t)end->size)
        return false;
    off_t start = chain_log_line_start(fd, (off_t)end->size - 1);
    return pread(fd, hash, sizeof(hash), start) == (ssize_t)sizeof(hash) &&
           memcmp(hash, end->hash, sizeof(hash)) == 0;
}

/* Return true for what a crash can leave of a first line: zeros, or the beginning of a marker. */
static bool is_torn_marker(struct slice text)
{
    size_t i = 0;
    while (i < text.n && i < CHAIN_LOG_HASH_LEN && (text.p[i] == 0 || hex_digit(text.p[i]) >= 0))
        i++;
    return text.n < MARKER_MAX && (i == text.n || i == CHAIN_LOG_HASH_LEN) &&
           !slice_has_byte(text, '\n');
}

static enum rc read_lines(int fd, const struct audit_checkpoint *known, uint64_t size,
                          struct audit_tail *t)
{
    AUTO(audit_lines_fini) struct audit_lines s = {.fd = fd};
    struct slice first;
    bool follows = false;
    bool has_first = lseek(fd, 0, SEEK_SET) == 0 && audit_lines_next(&s, &first);
    if (s.rc == RC_IO)
        return RC_IO;
    if (!has_first)
        return is_torn_marker(audit_lines_rest(&s)) ? RC_OK : RC_FOREIGN;
    bool is_record = take_line(t, first, &follows);
    if (known && has_line(fd, &known->end, size)) {
        *t = (struct audit_tail){.end = known->end, .continues = true};
        return scan(fd, t);
    }
    if (!is_record)
        return RC_FOREIGN;
    /* The log was rotated after the last batch. */
    t->continues =
        known && follows && t->cluster == known->cluster && t->member == known->member &&
        audit_position_next_index(t->end.at) >= audit_position_next_index(known->end.at) &&
        t->end.at.index >= known->end.at.index;
    if (!t->continues) {
        off_t whole = chain_log_line_start(fd, (off_t)size);
        off_t last = whole > 0 ? chain_log_line_start(fd, whole - 1) : -1;
        if (last < 0)
            return RC_IO;
        t->end.size = (uint64_t)last;
    }
    return scan(fd, t);
}

enum rc audit_tail_read(int fd, const struct audit_checkpoint *known, struct audit_tail *out)
{
    struct audit_tail t = {0};
    struct stat st;
    if (fstat(fd, &st) != 0)
        return RC_IO;
    enum rc rc = read_lines(fd, known, (uint64_t)st.st_size, &t);
    if (rc != RC_OK)
        return rc;
    t.torn_bytes = (uint64_t)st.st_size > t.end.size ? (uint64_t)st.st_size - t.end.size : 0;
    *out = t;
    return RC_OK;
}

bool audit_tail_of_rotated(const char *path, const struct audit_checkpoint *known,
                           struct audit_end *out)
{
    AUTO(audit_names_fini) struct audit_names names = {0};
    bool found = false;
    audit_rotated_names(path, &names);
    for (size_t i = 0; i < names.n; i++) {
        struct audit_tail t;
        int fd = open(names.v[i], O_RDWR | O_CLOEXEC);
        if (fd < 0)
            continue;
        if (audit_tail_read(fd, known, &t) == RC_OK && t.continues &&
            (!found || audit_position_cmp(t.end.at, out->at) > 0) &&
            (t.torn_bytes == 0 || ftruncate(fd, (off_t)t.end.size) == 0) && fdatasync(fd) == 0) {
            *out = t.end;
            found = true;
        }
        close(fd);
    }
    return found;
}
