/* format - turns a log event into a line: JSON in etcd's format (zap), or plain text. */
#ifndef MOAT_DAEMON_LOG_FORMAT_H
#define MOAT_DAEMON_LOG_FORMAT_H

#include "core/base/buf.h"
#include "core/base/log.h"

/* etcd's text that starts the error message for a member of another cluster. */
#define LOG_CLUSTER_MISMATCH "cluster ID mismatch"

/* logger_options describes the fields. */
struct log_style {
    bool json;
    bool as_etcd;
};

/* Append the line, with the current time and a newline. May be called on any thread. */
void log_format(struct buf *out, struct log_style style, enum log_level level, const char *event,
                const struct log_pair *pairs);

#endif
