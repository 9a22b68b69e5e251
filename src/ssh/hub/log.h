/* log - the hub's log: plain lines in sshd's format, written to standard error, a file or
 * syslog. */
#ifndef MOAT_SSH_HUB_LOG_H
#define MOAT_SSH_HUB_LOG_H

#include "core/base/log.h"
#include "core/env/log_limit.h"
#include "ssh/hub/options.h"

#define HUB_LOG_LINE_MAX 2048
/* maximum log lines per second about unauthenticated clients, and about each key's denials */
#define HUB_LOG_LINES_PER_S 200u

struct hub_log {
    struct log events; /* adapter for library code that logs through struct log */
    unsigned level;    /* SSHCONF_LEVEL_… */
    int fd;
    bool to_syslog;
    /* descriptor that passes startup errors to the waiting parent process; otherwise -1 */
    int starter;
};

MUST_USE enum rc hub_log_open(struct hub_log *l, const struct hub_options *opt, int starter,
                              struct err *err);
void hub_log_close(struct hub_log *l);

/* Log one line. Unprintable characters are escaped. */
void hub_log(struct hub_log *l, unsigned level, const char *fmt, ...) PRINTF(3, 4);
#define HUB_ERROR(l, ...)   hub_log(l, SSHCONF_LEVEL_ERROR, __VA_ARGS__)
#define HUB_INFO(l, ...)    hub_log(l, SSHCONF_LEVEL_INFO, __VA_ARGS__)
#define HUB_VERBOSE(l, ...) hub_log(l, SSHCONF_LEVEL_VERBOSE, __VA_ARGS__)

void hub_log_notes(struct hub_log *l, const struct sshconf_notes *notes);
/* Rate-limit a log line that a client can trigger cheaply. Returns false if the caller must skip
 * the line because HUB_LOG_LINES_PER_S is reached. The first skipped line in each second logs a
 * notice. */
bool hub_log_allow(struct hub_log *l, struct log_window *ratelimit);

#endif
