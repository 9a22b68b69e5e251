/* catch_up - the progress of a joining member, as the metrics moat_catch_up_* report it.
 *
 * A member is joining until it has published its client URLs, so nobody else can ask it. The member
 * that sends the data therefore reports the progress too. */
#ifndef MOAT_WIRE_CATCH_UP_H
#define MOAT_WIRE_CATCH_UP_H

#include "core/base/buf.h"

struct catch_up {
    uint64_t id;
    struct slice name; /* empty if the member has not announced it */
    bool from_log;     /* the amounts count log entries, and not a snapshot's bytes */
    uint64_t received;
    uint64_t size;      /* 0 while the sender prepares the snapshot */
    uint64_t left_s;    /* an estimate; 0 if there is none */
    uint64_t stalled_s; /* time since the last progress; 0 unless that time is too long */
    uint64_t bytes;     /* transferred so far, also if the amounts count entries */
};

/* Append the metrics of n members. Appends nothing if n is 0. */
void catch_up_write_metrics(const struct catch_up *v, size_t n, struct buf *out);
/* Find a member in the text of a metrics page. The name points into the page. */
bool catch_up_find(struct slice page, uint64_t id, struct catch_up *out);
/* Append a text such as "receiving the snapshot: 38 MB of 150 MB (25%, about 23 s left)". */
void catch_up_describe(const struct catch_up *c, struct buf *out);

#endif
