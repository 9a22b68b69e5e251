#include "server/audit/lines.h"

#include "server/audit/record.h"

#include <errno.h>
#include <unistd.h>

#define READ_BYTES (64u << 10)

void audit_lines_fini(struct audit_lines *l)
{
    buf_fini(&l->bytes);
}

static enum rc read_more(struct audit_lines *l)
{
    ssize_t n;
    if (l->used > 0)
        buf_consume(&l->bytes, l->used);
    l->used = 0;
    if (l->bytes.n > AUDIT_RECORD_MAX)
        return RC_LIMIT;
    buf_reserve(&l->bytes, READ_BYTES);
    do
        n = read(l->fd, l->bytes.p + l->bytes.n, READ_BYTES);
    while (n < 0 && errno == EINTR);
    if (n <= 0)
        return n == 0 ? RC_END : RC_IO;
    l->bytes.n += (size_t)n;
    return RC_OK;
}

bool audit_lines_next(struct audit_lines *l, struct slice *line)
{
    for (size_t searched = 0; !slice_has_byte(slice_skip(audit_lines_rest(l), searched), '\n');) {
        searched = audit_lines_rest(l).n;
        l->rc = read_more(l);
        if (l->rc != RC_OK)
            return false;
    }
    *line = slice_before(audit_lines_rest(l), '\n');
    l->used += line->n + 1;
    return true;
}

struct slice audit_lines_rest(const struct audit_lines *l)
{
    return slice_skip(buf_slice(&l->bytes), l->used);
}

void audit_lines_drop(struct audit_lines *l)
{
    l->used = l->bytes.n;
}
