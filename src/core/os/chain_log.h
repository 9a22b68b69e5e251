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
/* Take a shared lock, which waits for the current writer and blocks writers until the returned
 * descriptor is closed. Returns -1 if the log cannot be locked. */
MUST_USE int chain_log_lock_shared(const char *path);
/* Append a line and sync it. On failure, the log is unchanged. */
MUST_USE enum rc chain_log_append(struct chain_log *r, struct slice json, struct err *err);
void chain_log_close(struct chain_log *r); /* accepts a zeroed struct */

/* Format or verify one line of a hash-chained log, for other files that use this format. On entry,
 * `hash` is the hash of the previous line, or "" for the first line; it is updated to this line's
 * hash. The line to verify is passed without its newline. */
void chain_log_format_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice json, struct buf *out);
bool chain_log_verify_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice line,
                           struct slice *json);

/* Format a line in place, for a writer of many lines: call chain_log_begin_line, append the JSON to
 * out, and pass the returned offset to chain_log_end_line. d is from digest_begin, and is reused.
 */
struct digest;
size_t chain_log_begin_line(struct buf *out);
void chain_log_end_line(struct digest *d, char hash[CHAIN_LOG_HASH_LEN + 1], size_t start,
                        struct buf *out);

/* Split a line without verifying it. Returns false if the line does not begin with a hash. */
MUST_USE bool chain_log_split_line(struct slice line, struct slice *hash, struct slice *json);
/* Return the offset after the last newline before `at`, 0 if there is none, or -1 if the file
 * cannot be read. */
off_t chain_log_line_start(int fd, off_t at);

/* The next two functions let a reader that follows a file detect log rotation.
 *
 * Return true if the file's first bytes have changed since the last call. `first` stores these
 * bytes, and must initially be zero. Comparing sizes would miss a file that was truncated and has
 * grown again. */
bool chain_log_was_emptied(int fd, char first[CHAIN_LOG_HASH_LEN]);
/* Return true if `path` now refers to a non-empty file other than `fd`. */
bool chain_log_was_renamed(int fd, const char *path);

#endif
