/* chain_log - an append-only file of what a CA did: lines that nobody can change unnoticed.
 *
 * A line is a hash, a space and JSON. The hash is the SHA-256, in hexadecimal, of the hash in the
 * line before (of nothing in the first one) and the JSON. Who changes, adds or removes a line would
 * have to renew all hashes behind it; who has noted one elsewhere can tell that by it.
 *
 * What was appended is on disk. An append that was cut off leaves a line without an end, which
 * counts for nothing. */
#ifndef MOAT_CORE_OS_CHAIN_LOG_H
#define MOAT_CORE_OS_CHAIN_LOG_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

#define CHAIN_LOG_HASH_LEN  64
#define CHAIN_LOG_BYTES_MAX (512u << 20) /* of the file, which is read at once */
#define CHAIN_LOG_WAIT_MS   30000        /* for another process that writes */

enum chain_log_mode { CHAIN_LOG_READ, CHAIN_LOG_WRITE, CHAIN_LOG_CREATE };

struct chain_log {
    char *path;
    int fd; /* -1: for reading only */
    size_t lines;
    off_t bytes;                       /* of these lines */
    char hash[CHAIN_LOG_HASH_LEN + 1]; /* of the last line */
};

/* Takes the JSON of a line, which it may not keep; a failure ends the reading. */
typedef enum rc chain_log_line_fn(void *arg, struct slice json, struct err *err);

/* Pass each line on. For writing it belongs to this process alone, until it is closed. RC_CORRUPT:
 * a line is not what was written; RC_LOCKED: another process would not let go of it. */
MUST_USE enum rc chain_log_open(struct chain_log *r, const char *path, enum chain_log_mode mode,
                                chain_log_line_fn *line, void *arg, struct err *err);
/* A failure leaves the record as it was. */
MUST_USE enum rc chain_log_append(struct chain_log *r, struct slice json, struct err *err);
void chain_log_close(struct chain_log *r); /* {0} is fine */

/* The chain alone, for other files of this form. hash is that of the line before ("": none), and
 * becomes this line's. The first appends the line; the second checks one, given without its end. */
void chain_log_format_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice json, struct buf *out);
bool chain_log_verify_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice line,
                           struct slice *json);

#endif
