#include "ssh/hub/log.h"

#include "core/base/fd.h"
#include "core/base/text.h"
#include "core/os/clock.h"
#include "net/io/address.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define SYSLOG_PATH "/dev/log"
enum { SYSLOG_AUTH = 4 << 3, SYSLOG_ERROR = 3, SYSLOG_INFO = 6 }; /* RFC 3164 4.1.1 */

static void on_event(struct log *events, enum log_level level, const char *event,
                     const struct log_pair *pairs)
{
    AUTO(buf_fini) struct buf line = {0};
    buf_append_str(&line, event);
    for (const struct log_pair *p = pairs; p->name; p++) {
        buf_printf(&line, " %s=", p->name);
        if (p->value.kind == LOG_KIND_STR)
            buf_append_slice(&line, p->value.s);
        else
            buf_printf(&line, "%" PRId64, p->value.i);
    }
    hub_log(CONTAINER_OF(events, struct hub_log, events),
            level > LOG_INFO ? SSHCONF_LEVEL_ERROR : SSHCONF_LEVEL_INFO, "%.*s", (int)line.n,
            (const char *)line.p);
}

enum rc hub_log_open(struct hub_log *l, const struct hub_options *opt, int starter, struct err *err)
{
    *l = (struct hub_log){{LOG_INFO, on_event}, SSHCONF_LEVEL_INFO, STDERR_FILENO, false, starter};
    if (opt->log_file) {
        l->fd = open(opt->log_file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    } else if (opt->log_to_stderr || (opt->foreground && access(SYSLOG_PATH, W_OK) != 0)) {
        l->starter = -1;
    } else {
        l->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        l->to_syslog = true;
    }
    if (l->fd >= 0)
        return RC_OK;
    return err_set(err, rc_of_errno(errno), "Couldn't open logfile %s: %s",
                   opt->log_file ? opt->log_file : SYSLOG_PATH, strerrordesc_np(errno));
}

void hub_log_close(struct hub_log *l)
{
    if (l->fd > STDERR_FILENO)
        close(l->fd);
}

/* Send a line to syslog. Unlike syslog(3), this function never blocks. */
static void to_syslog(const struct hub_log *l, bool is_error, const char *line)
{
    static const struct io_sockaddr to = {.un = {AF_UNIX, SYSLOG_PATH}};
    AUTO(buf_fini) struct buf message = {0};
    buf_printf(&message, "<%d>moat-hub[%d]: %s",
               SYSLOG_AUTH | (is_error ? SYSLOG_ERROR : SYSLOG_INFO), getpid(), line);
    (void)sendto(l->fd, message.p, message.n, MSG_NOSIGNAL, &to.any, sizeof(to.un));
}

void hub_log(struct hub_log *l, unsigned level, const char *fmt, ...)
{
    char text[HUB_LOG_LINE_MAX];
    char line[HUB_LOG_LINE_MAX];
    bool is_error = level <= SSHCONF_LEVEL_ERROR;
    va_list args;
    if (level > l->level)
        return;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    text_show(slice_str(text), line, sizeof(line));
    if (l->to_syslog)
        to_syslog(l, is_error, line);
    size_t n = strlen(line);
    line[n++] = '\n';
    if (!l->to_syslog) /* ignore write errors: a full disk must not stop the hub */
        (void)!fd_write_all(l->fd, slice_of(line, n));
    if (is_error && l->starter >= 0)
        (void)!fd_write_all(l->starter, slice_of(line, n));
}

void hub_log_notes(struct hub_log *l, const struct sshconf_notes *notes)
{
    static const char *const weights[SSHCONF_SEVERITIES] = {"note", "warning", "error"};
    char where[SSHCONF_WHERE_MAX];
    for (const struct sshconf_note *n = notes->first; n; n = n->next)
        hub_log(l, n->severity == SSHCONF_NOTE ? SSHCONF_LEVEL_INFO : SSHCONF_LEVEL_ERROR,
                "%s: %s: %s", sshconf_where(n->at, where), weights[n->severity], n->text);
}

bool hub_log_allow(struct hub_log *l, struct log_window *ratelimit)
{
    uint64_t count = log_window_add(ratelimit, os_clock_now_ns());
    if (count == HUB_LOG_LINES_PER_S + 1)
        HUB_INFO(l, "Suppressing similar log messages for the rest of this second.");
    return count <= HUB_LOG_LINES_PER_S;
}
