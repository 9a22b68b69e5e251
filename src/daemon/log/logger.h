/* logger - writes log events: as JSON lines like etcd's (zap), or as text for people.
 *
 * Each line is one write() per output, so the lines of several processes do not mix. An output that
 * fails is ignored: a full disk for the log must not stop the server. */
#ifndef MOAT_DAEMON_LOG_LOGGER_H
#define MOAT_DAEMON_LOG_LOGGER_H

#include "core/base/buf.h"
#include "core/base/err.h"
#include "core/base/log.h"
#include "daemon/log/rotate.h"
#include "etcd/conf/conf.h"

#define LOGGER_OUTPUTS_MAX 8

struct logger {
    struct log log;
    bool json;
    /* The program runs under the name etcd: JSON has the key "caller", and fatal errors and cluster
     * ID mismatches are JSON in any format. */
    bool as_etcd;
    int fds[LOGGER_OUTPUTS_MAX];
    size_t fd_n;
    unsigned journals;    /* bit i: fds[i] is a socket to systemd's journal */
    struct rotate rotate; /* of fds[rotate_at], if it has a path */
    size_t rotate_at;
    struct buf line;
};

/* Open the outputs: "stderr", "stdout", "systemd/journal", or a file to append to. A line that the
 * journal does not get goes to standard error. */
MUST_USE enum rc logger_init(struct logger *l, enum log_level level, bool json,
                             char *const *outputs, size_t output_n, struct err *err);
/* Rotate the one output that is a file (rotate.h), whose path lives as long as the logger. */
void logger_rotate(struct logger *l, char *const *outputs, size_t output_n,
                   const struct rotate *rotate);
/* Open the logger, with rotation, as the configuration says. conf must outlive it. */
MUST_USE enum rc logger_open(struct logger *l, const struct conf *conf, struct err *err);
/* Log the error that has ended the server as a JSON line of level "fatal", to conf's outputs. Does
 * nothing if the log is text for people, who get the sentence on standard error. */
void logger_fatal(const struct conf *conf, const char *sentence);
/* Set the workers that look after old files; NULL: there are none any more. The logger must not
 * move meanwhile. */
void logger_workers(struct logger *l, struct workers *workers);
/* Reopen the log files under their names. If that fails for a file, the old one is used further and
 * a line says so. Returns how many were reopened. */
size_t logger_reopen(struct logger *l, char *const *outputs, size_t output_n);
void logger_fini(struct logger *l);

#endif
