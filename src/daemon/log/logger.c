#include "daemon/log/logger.h"

#include "core/os/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LOG_LINE_MAX     (16u << 10) /* bytes; a longer value is cut */
#define CLUSTER_MISMATCH "cluster ID mismatch"

/* RFC 8259 7. Bytes that are not UTF-8 pass as they are: a log shows what came. */
static void append_json_string(struct buf *b, struct slice s)
{
    buf_append_u8(b, '"');
    for (size_t i = 0; i < s.n && b->n < LOG_LINE_MAX; i++) {
        uint8_t c = s.p[i];
        if (c == '"' || c == '\\')
            buf_printf(b, "\\%c", c);
        else if (c == '\n')
            buf_append_str(b, "\\n");
        else if (c < 0x20 || c == 0x7f)
            buf_printf(b, "\\u%04x", c);
        else
            buf_append_u8(b, c);
    }
    buf_append_u8(b, '"');
}

static void append_duration(struct buf *b, uint64_t ns)
{
    if (ns >= 1000000000u)
        buf_printf(b, "%.3fs", (double)ns / 1e9);
    else if (ns >= 1000000u)
        buf_printf(b, "%.3fms", (double)ns / 1e6);
    else
        buf_printf(b, "%.1fus", (double)ns / 1e3);
}

/* A value that could be mistaken for a pair or a line, or that would control a terminal, is printed
 * as a quoted string. */
static bool needs_quotes(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] == '"' || s.p[i] == '=' || s.p[i] == 0x7f)
            return true;
    return s.n == 0;
}

static void append_value(struct buf *b, const struct log_value *v, bool json)
{
    switch (v->kind) {
    case LOG_KIND_STR:
        if (json || needs_quotes(v->s))
            append_json_string(b, v->s);
        else
            buf_append(b, v->s.p, v->s.n < LOG_LINE_MAX ? v->s.n : LOG_LINE_MAX);
        return;
    case LOG_KIND_U64:
        buf_printf(b, "%" PRIu64, v->u);
        return;
    case LOG_KIND_I64:
        buf_printf(b, "%" PRId64, v->i);
        return;
    case LOG_KIND_HEX:
        buf_printf(b, json ? "\"%" PRIx64 "\"" : "%" PRIx64, v->u);
        return;
    case LOG_KIND_BOOL:
        buf_append_str(b, v->u ? "true" : "false");
        return;
    case LOG_KIND_NS:
        if (json)
            buf_append_u8(b, '"');
        append_duration(b, v->u);
        if (json)
            buf_append_u8(b, '"');
        return;
    }
}

static void append_time(struct buf *b)
{
    struct timespec now;
    struct tm utc;
    char text[32];
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &utc);
    buf_printf(b, "%s.%06ldZ", text, now.tv_nsec / 1000);
}

static void format_json(struct logger *l, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    struct buf *b = &l->line;
    buf_printf(b, "{\"level\":\"%s\",\"ts\":\"", log_level_name(level));
    append_time(b);
    if (l->opt.as_etcd) /* parsers of etcd's log require the key */
        buf_append_str(b, "\",\"caller\":\"moat");
    buf_append_str(b, "\",\"msg\":");
    append_json_string(b, slice_str(event));
    for (; pairs->name; pairs++) {
        buf_printf(b, ",\"%s\":", pairs->name);
        append_value(b, &pairs->value, true);
    }
    buf_append_str(b, "}\n");
}

static void format_text(struct buf *b, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    append_time(b);
    buf_printf(b, "  %-5s  %s", log_level_name(level), event);
    for (; pairs->name; pairs++) {
        buf_printf(b, "  %s=", pairs->name);
        append_value(b, &pairs->value, false);
    }
    buf_append_u8(b, '\n');
}

/* JSON is etcd's default, so start scripts look for these two kinds of line in that form without
 * asking for it. Bitnami's script would wait for them without a time limit. */
static bool is_awaited_as_json(enum log_level level, const struct log_pair *pairs)
{
    for (; pairs->name; pairs++)
        if (pairs->value.kind == LOG_KIND_STR && strcmp(pairs->name, "error") == 0 &&
            slice_eq(pairs->value.s, SLICE_LIT(CLUSTER_MISMATCH)))
            return true;
    return level == LOG_FATAL;
}

static void write_event(struct log *log, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    struct logger *l = CONTAINER_OF(log, struct logger, log);
    buf_clear(&l->line);
    if (l->opt.json || (l->opt.as_etcd && is_awaited_as_json(level, pairs)))
        format_json(l, level, event, pairs);
    else
        format_text(&l->line, level, event, pairs);
    if (rotate_is_due(&l->rotate, l->line.n)) {
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        l->fds[l->rotate_at] = rotate_now(&l->rotate, l->fds[l->rotate_at], now);
    }
    l->rotate.bytes += l->line.n;
    for (size_t i = 0; i < l->fd_n; i++) {
        bool is_journal = l->journals >> i & 1;
        if (is_journal && journal_send(l->fds[i], level, buf_slice(&l->line)))
            continue;
        ssize_t n = write(is_journal ? STDERR_FILENO : l->fds[i], l->line.p, l->line.n);
        (void)n;
    }
}

static int open_file(const char *path)
{
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
}

static enum rc open_output(struct logger *l, const char *name, struct err *err)
{
    if (l->fd_n == LOGGER_OUTPUTS_MAX)
        return err_set(err, RC_LIMIT, "--log-outputs: at most %d outputs are allowed",
                       LOGGER_OUTPUTS_MAX);
    bool is_journal = strcmp(name, LOGGER_JOURNAL) == 0;
    int fd = -1;
    if (strcmp(name, "stderr") == 0)
        fd = STDERR_FILENO;
    else if (strcmp(name, "stdout") == 0)
        fd = STDOUT_FILENO;
    else
        fd = is_journal ? journal_open() : open_file(name);
    if (fd < 0 && is_journal)
        return err_set(err, rc_of_errno(errno),
                       "--log-outputs=%s: can't find journal at " JOURNAL_SOCKET
                       " (%s). Use --log-outputs=stderr",
                       name, strerrordesc_np(errno));
    if (fd < 0)
        return err_set(err, rc_of_errno(errno), "--log-outputs: cannot open %s: %s", name,
                       strerrordesc_np(errno));
    l->journals |= (unsigned)is_journal << l->fd_n;
    l->fds[l->fd_n++] = fd;
    return RC_OK;
}

bool logger_is_file(const char *output)
{
    return strcmp(output, "stderr") != 0 && strcmp(output, "stdout") != 0 &&
           strcmp(output, LOGGER_JOURNAL) != 0;
}

enum rc logger_open(struct logger *l, const struct logger_options *opt, struct err *err)
{
    *l = (struct logger){.log = {.level = opt->level, .write = write_event}, .opt = *opt};
    if (opt->output_n == 0)
        return open_output(l, "stderr", err);
    for (size_t i = 0; i < opt->output_n; i++) {
        enum rc rc = open_output(l, opt->outputs[i], err);
        if (rc != RC_OK) {
            logger_fini(l);
            return rc;
        }
        if (!opt->rotates || !logger_is_file(opt->outputs[i]))
            continue;
        l->rotate = (struct rotate){.rotated = opt->keep, .bytes_max = opt->rotate_bytes};
        l->rotate.rotated.path = opt->outputs[i];
        l->rotate_at = i;
        rotate_begin(&l->rotate, l->fds[i]);
    }
    return RC_OK;
}

void logger_fatal(const struct logger_options *opt, const char *sentence)
{
    const struct logger_options fatal = {.level = LOG_FATAL,
                                         .json = true,
                                         .as_etcd = opt->as_etcd,
                                         .outputs = opt->outputs,
                                         .output_n = opt->output_n};
    struct logger l;
    if ((!opt->as_etcd && !opt->json) || logger_open(&l, &fatal, &(struct err){0}) != RC_OK)
        return;
    struct log_pair pairs[3] = {{"error", STR(sentence)}};
    if (strncmp(sentence, CLUSTER_MISMATCH, strlen(CLUSTER_MISMATCH)) == 0) {
        pairs[0].value = STR(CLUSTER_MISMATCH);
        pairs[1] = (struct log_pair){"why", STR(sentence)};
    }
    log_event(&l.log, LOG_FATAL, "server.failed", pairs);
    logger_fini(&l);
}

void logger_workers(struct logger *l, struct workers *workers)
{
    if (!workers) {
        rotate_stop(&l->rotate);
    } else if (l->rotate.rotated.path) {
        l->rotate.workers = workers;
        rotate_tidy(&l->rotate);
    }
}

size_t logger_reopen(struct logger *l)
{
    char *const *outputs = l->opt.outputs;
    size_t opened = 0;
    for (size_t i = 0; i < l->opt.output_n; i++) {
        if (!logger_is_file(outputs[i]))
            continue;
        int fd = open_file(outputs[i]);
        if (fd < 0) {
            log_warn(&l->log, "server.log_not_reopened", "file", STR(outputs[i]), "why",
                     STR(strerrordesc_np(errno)));
            continue;
        }
        close(l->fds[i]);
        l->fds[i] = fd;
        if (l->rotate.rotated.path && l->rotate_at == i)
            rotate_begin(&l->rotate, fd);
        opened++;
    }
    return opened;
}

void logger_fini(struct logger *l)
{
    for (size_t i = 0; i < l->fd_n; i++)
        if (l->fds[i] > STDERR_FILENO)
            close(l->fds[i]);
    buf_fini(&l->line);
    *l = (struct logger){0};
}
