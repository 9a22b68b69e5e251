/* chain_log - an append-only, tamper-evident log file, used to record what a CA has done.
 *
 * Each line consists of a hash, a space and JSON. The hash is the hexadecimal SHA-256 of the
 * previous line's hash (empty for the first line) and the JSON. Changing, adding or removing a line
 * changes all later hashes, so a hash that was saved elsewhere reveals the change.
 *
 * A line is on disk when the append returns. An interrupted append leaves a line without a newline,
 * which is ignored. */
#ifndef MOAT_CORE_OS_CHAIN_LOG_H
#define MOAT_CORE_OS_CHAIN_LOG_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

#define CHAIN_LOG_HASH_LEN  64
#define CHAIN_LOG_BYTES_MAX (512u << 20) /* maximum size of the file, which is read whole */
#define CHAIN_LOG_WAIT_MS   30000        /* how long to wait for another process's lock */

enum chain_log_mode { CHAIN_LOG_READ, CHAIN_LOG_WRITE, CHAIN_LOG_CREATE };

struct chain_log {
    char *path;
    int fd; /* -1 if opened read-only */
    size_t lines;
    off_t bytes;                       /* total size of the complete lines */
    char hash[CHAIN_LOG_HASH_LEN + 1]; /* hash of the last line */
};

/* Called with the JSON of each line, which is valid only during the call. An error stops the
 * reading. */
typedef enum rc chain_log_line_fn(void *arg, struct slice json, struct err *err);

/* Open the log and call `line` for each line. A log opened for writing is locked until it is
 * closed. Returns RC_CORRUPT if a hash does not match, and RC_LOCKED if another process holds the
 * lock for too long. */
MUST_USE enum rc chain_log_open(struct chain_log *r, const char *path, enum chain_log_mode mode,
                                chain_log_line_fn *line, void *arg, struct err *err);
/* Append a line and sync it. On failure, the log is unchanged. */
MUST_USE enum rc chain_log_append(struct chain_log *r, struct slice json, struct err *err);
void chain_log_close(struct chain_log *r); /* accepts a zeroed struct */

/* Format or verify one line of a hash-chained log, for other files that use this format. On entry,
 * `hash` is the hash of the previous line, or "" for the first line; it is updated to this line's
 * hash. The line to verify is passed without its newline. */
void chain_log_format_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice json, struct buf *out);
bool chain_log_verify_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice line,
                           struct slice *json);

#endif
