/* record - the JSON object in one line of the server's audit log
 * (docs/internals/formats/server-audit.md). */
#ifndef MOAT_SERVER_AUDIT_RECORD_H
#define MOAT_SERVER_AUDIT_RECORD_H

#include "core/base/arena.h"
#include "db/state/changes.h"

/* Maximum length of a line that is read. A line can hold two keys, and a byte can take six. */
#define AUDIT_RECORD_MAX (256u << 20)
#define AUDIT_TIME_LEN   24 /* 2026-01-05T09:30:00.120Z */

/* The operations of markers, which are the lines that describe the log itself. */
#define AUDIT_START "start"
#define AUDIT_GAP   "gap"

/* A place in the sequence of changes, which is the same on every member. */
struct audit_position {
    uint64_t index; /* of the Raft entry */
    uint32_t part;  /* number of the change in its entry, from 1 */
    uint32_t parts; /* number of changes in the entry */
};

struct audit_record {
    struct slice time; /* RFC 3339; empty to leave it out */
    /* In a marker: the position after which the following lines continue. */
    struct audit_position at;
    uint64_t revision;
    struct slice user;
    struct state_change change;
    /* Only in markers, whose change.member is the member that writes the log: */
    uint64_t cluster;
    uint64_t from;        /* the first index of a gap; 0 if the indexes begin again */
    struct slice follows; /* hash of the last line of the previous file */
};

/* Remembers the text of the last second that was formatted. {0} is a valid value. */
struct audit_clock {
    uint64_t second;
    char text[AUDIT_TIME_LEN + 1];
};

/* Format a time in milliseconds since 1970. The result points into c. */
struct slice audit_time_text(struct audit_clock *c, uint64_t ms);

/* Append the record as a JSON object. Equal records give equal text. */
void audit_record_encode(const struct audit_record *r, struct buf *out);
/* Parse a record, ignoring unknown fields. The slices point into json or the arena. Returns
 * RC_MALFORMED if the text is not a record. */
MUST_USE enum rc audit_record_decode(struct slice json, struct arena *arena,
                                     struct audit_record *out);

bool audit_record_is_marker(const struct audit_record *r);
bool audit_record_is_gap(const struct audit_record *r);

/* Compare two positions by index and part; the result is like memcmp's. */
int audit_position_cmp(struct audit_position a, struct audit_position b);
/* Return the position after all changes of an entry. */
struct audit_position audit_position_after(uint64_t index);
/* Return the first index that has changes after the position. */
uint64_t audit_position_next_index(struct audit_position p);

#endif
