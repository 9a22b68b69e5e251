/* logger - writes log events, either as JSON lines in etcd's format (zap) or as plain text.
 *
 * Each line is written with a single write() per output, so lines from several processes do not
 * interleave. Write errors are ignored: a full log disk must not stop the server. */
#ifndef MOAT_DAEMON_LOG_LOGGER_H
#define MOAT_DAEMON_LOG_LOGGER_H

#include "core/base/buf.h"
#include "core/base/err.h"
#include "core/base/log.h"
#include "daemon/log/rotate.h"

#define LOGGER_OUTPUTS_MAX 8
#define LOGGER_JOURNAL     "systemd/journal"

struct logger_options {
    enum log_level level;
    bool json;
    /* Set when the program runs under the name etcd. JSON lines then have the key "caller", and
     * fatal errors and cluster ID mismatches are written as JSON even in a text log. */
    bool as_etcd;
    /* Each output is "stderr", "stdout", LOGGER_JOURNAL or the path of a file to append to. With no
     * outputs, the log goes to standard error. The strings must outlive the logger. */
    char *const *outputs;
    size_t output_n;
    bool rotates; /* rotate the log file; exactly one output must be a file */
    uint64_t rotate_bytes;
    struct rotated keep; /* which rotated files are kept; its path is ignored */
};

struct logger {
    struct log log;
    struct logger_options opt;
    int fds[LOGGER_OUTPUTS_MAX];
    size_t fd_n;
    unsigned journals;    /* bit i is set if fds[i] is a socket to the systemd journal */
    struct rotate rotate; /* rotation state of the file fds[rotate_at] */
    size_t rotate_at;
    struct buf line;
};

/* Returns true if a log output names a file, rather than a standard stream or the journal. */
bool logger_is_file(const char *output);
/* Open the log outputs. A line that the journal does not accept goes to standard error instead. */
MUST_USE enum rc logger_open(struct logger *l, const struct logger_options *opt, struct err *err);
/* Open the outputs once more and log the error that stopped the server, as a JSON line of this
 * level. Does nothing unless opt->json or opt->as_etcd is set. */
void logger_failure(const struct logger_options *opt, enum log_level level, const char *sentence);
/* Set the worker threads that delete and compress rotated files. Pass NULL before the workers are
 * freed. The logger must not move while it has workers. */
void logger_workers(struct logger *l, struct workers *workers);
/* Reopen the log files by name, and return how many were reopened. If a file cannot be reopened,
 * the logger keeps the old descriptor and logs a warning. */
size_t logger_reopen(struct logger *l);
void logger_fini(struct logger *l);

#endif
