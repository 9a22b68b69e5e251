/* lines - splits what a descriptor delivers into lines of at most AUDIT_RECORD_MAX bytes. */
#ifndef MOAT_SERVER_AUDIT_LINES_H
#define MOAT_SERVER_AUDIT_LINES_H

#include "core/base/buf.h"
#include "core/base/rc.h"

struct audit_lines {
    int fd; /* not owned */
    /* Why the last line was not returned: RC_END, RC_LIMIT, or RC_IO with errno set. */
    enum rc rc;
    struct buf bytes;
    size_t used; /* bytes that were returned as lines */
};

void audit_lines_fini(struct audit_lines *l);

/* Get the next complete line, without its newline. It is valid until the next call. */
MUST_USE bool audit_lines_next(struct audit_lines *l, struct slice *line);
/* Return the bytes that were read after the last complete line. */
struct slice audit_lines_rest(const struct audit_lines *l);
/* Forget those bytes. */
void audit_lines_drop(struct audit_lines *l);

#endif
