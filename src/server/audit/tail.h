/* tail - finds out where an existing audit log ends, without reading the whole file, and removes
 * what a crash left incomplete.
 *
 * A power loss can leave holes anywhere after the last sync. The checkpoint, which is stored in the
 * database with each batch, says where that was, so only the lines after it are read. */
#ifndef MOAT_SERVER_AUDIT_TAIL_H
#define MOAT_SERVER_AUDIT_TAIL_H

#include "core/os/chain_log.h"
#include "server/audit/record.h"

/* The end of a log. */
struct audit_end {
    uint64_t size;                     /* of the file up to the end of the last line */
    struct audit_position at;          /* of the last line */
    char hash[CHAIN_LOG_HASH_LEN + 1]; /* of the last line; empty if there is none */
};

/* The row META_AUDIT (docs/internals/formats/store.md). */
struct audit_checkpoint {
    uint64_t cluster;
    uint64_t member;
    uint64_t index;       /* the log has every change up to this entry */
    struct audit_end end; /* the log is durable up to here */
};

void audit_checkpoint_encode(const struct audit_checkpoint *c, uint8_t row[CHANGES_ROW_BYTES]);
MUST_USE bool audit_checkpoint_decode(struct slice row, struct audit_checkpoint *out);

struct audit_tail {
    struct audit_end end; /* hash is empty if the file has no line */
    bool continues;       /* the file contains the checkpoint's line, or was begun after it */
    bool is_marker;       /* the last line is a marker */
    uint64_t cluster;     /* from the last line if it is a marker, or else from the first line */
    uint64_t member;      /* likewise */
    uint64_t torn_bytes;  /* bytes after end.size, which the caller must remove */
};

/* Read the end of the file. `known` may be NULL. Returns RC_FOREIGN if the file is not an audit log
 * of a server, and RC_IO with errno set if it cannot be read. */
MUST_USE enum rc audit_tail_read(int fd, const struct audit_checkpoint *known,
                                 struct audit_tail *out);

/* Look among the rotated files of `path` for the one that continues the checkpoint. If there is
 * one, repair and sync it, and return its end. */
MUST_USE bool audit_tail_of_rotated(const char *path, const struct audit_checkpoint *known,
                                    struct audit_end *out);

#endif
