/* sample - a small audit log in a file in memory, for the tests of this folder. */
#ifndef TEST_SERVER_AUDIT_SAMPLE_H
#define TEST_SERVER_AUDIT_SAMPLE_H

#include "core/base/fd.h"
#include "core/base/must.h"
#include "server/audit/tail.h"

#include <sys/mman.h>

#define SAMPLE_LINES 5

/* A start marker, a put, and a transaction of three puts. ends[i] is the end after line i. */
static inline void sample_make(struct buf *text, struct audit_end ends[SAMPLE_LINES])
{
    const struct audit_position places[SAMPLE_LINES] = {
        audit_position_after(0), {4, 1, 1}, {7, 1, 3}, {7, 2, 3}, {7, 3, 3}};
    struct audit_end end = {0};
    for (size_t i = 0; i < SAMPLE_LINES; i++) {
        AUTO(buf_fini) struct buf json = {0};
        struct audit_record r = {.time = SLICE_LIT("2026-01-05T09:30:00.120Z"), .at = places[i]};
        r.change.op = slice_str(i == 0 ? AUDIT_START : "put");
        r.change.key = slice_str(i == 0 ? "" : "/a}");
        audit_record_encode(&r, &json);
        chain_log_format_line(end.hash, buf_slice(&json), text);
        end.size = text->n;
        end.at = places[i];
        ends[i] = end;
    }
}

static inline int sample_file(struct slice content)
{
    int fd = memfd_create("audit", MFD_CLOEXEC);
    must(fd >= 0 && fd_write_all(fd, content) == RC_OK);
    return fd;
}

#endif
