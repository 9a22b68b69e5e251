/* logger - writes log events, either as JSON lines in etcd's format (zap) or as plain text.
 *
 * Each line is written with a single write() per output, so lines from several processes do not
 * interleave. A line that cannot be written is dropped and counted: a full log disk must not stop
 * the server. After logger_start, a blocked output does not stop the server either (output.h). */
#ifndef MOAT_DAEMON_LOG_LOGGER_H
#define MOAT_DAEMON_LOG_LOGGER_H

#include "core/base/buf.h"
#include "core/base/err.h"
#include "core/base/log.h"
#include "daemon/log/rotated.h"

#define LOGGER_OUTPUTS_MAX 8
#define LOGGER_JOURNAL     "systemd/journal"
/* The caller waits until its line is written, so that kill -9 or a crash rarely loses a line. It
 * waits at most this long in each second, and never for an output that has a backlog. */
#define LOGGER_WAIT_MS 10u
/* How long logger_fini and abort() wait for an output to write its queued lines. */
#define LOGGER_FLUSH_MS 2000u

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
    struct log_output *outputs[LOGGER_OUTPUTS_MAX];
    size_t output_n;
    uint64_t second_ns; /* when the current second of LOGGER_WAIT_MS began */
    uint64_t waited_ns; /* in that second */
    struct buf line;
};

/* Returns true if a log output names a file, rather than a standard stream or the journal. */
bool logger_is_file(const char *output);
/* Open the log outputs. A line that the journal does not accept goes to standard error instead. */
MUST_USE enum rc logger_open(struct logger *l, const struct logger_options *opt, struct err *err);
/* Open the outputs once more and log the error that stopped the server, as a JSON line of this
 * level. Does nothing unless opt->json or opt->as_etcd is set. */
void logger_failure(const struct logger_options *opt, enum log_level level, const char *sentence);
/* Give each output a thread, start to delete and compress rotated files, and handle SIGABRT. From
 * now on, the logger must not move, and a forked process must not use it. */
MUST_USE enum rc logger_start(struct logger *l, struct err *err);
/* Reopen the log files by name when the next line is written, and return their number. If a file
 * cannot be reopened, the logger keeps the old descriptor and logs a warning. */
size_t logger_reopen(struct logger *l);
void logger_metrics(const struct logger *l, struct buf *out);
void logger_fini(struct logger *l);

#endif
