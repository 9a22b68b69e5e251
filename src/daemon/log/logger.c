#include "daemon/log/logger.h"

#include "core/os/journal.h"
#include "core/text/json_write.h"
#include "core/text/time_text.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define CLUSTER_MISMATCH "cluster ID mismatch"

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

static void append_text_value(struct buf *b, const struct log_value *v)
{
    if (v->kind == LOG_KIND_NS)
        append_duration(b, v->u);
    else if (v->kind == LOG_KIND_HEX)
        buf_printf(b, "%" PRIx64, v->u);
    else if (v->kind == LOG_KIND_STR && !needs_quotes(v->s))
        buf_append(b, v->s.p, v->s.n < JSON_LOG_LINE_MAX ? v->s.n : JSON_LOG_LINE_MAX);
    else
        json_put_value(&(struct json_writer){b, JSON_LOG}, NULL, *v);
}

static void append_time(struct buf *b)
{
    struct timespec now;
    char text[TIME_TEXT_MAX];
    clock_gettime(CLOCK_REALTIME, &now);
    time_text(now.tv_sec, "%FT%T", text, sizeof(text));
    buf_printf(b, "%s.%06ldZ", text, now.tv_nsec / 1000);
}

static void format_json(struct logger *l, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    struct json_writer w = json_begin(&l->line, JSON_LOG);
    JSON_PUT(&w, "level", STR(log_level_name(level)));
    buf_append_u8(json_next(&w, "ts"), '"');
    append_time(w.out);
    buf_append_u8(w.out, '"');
    if (l->opt.as_etcd) /* parsers of etcd's log require the key */
        JSON_PUT(&w, "caller", STR("moat"));
    JSON_PUT(&w, "msg", STR(event));
    for (; pairs->name; pairs++) {
        if (pairs->value.kind != LOG_KIND_NS) {
            json_put_value(&w, pairs->name, pairs->value);
            continue;
        }
        buf_append_u8(json_next(&w, pairs->name), '"');
        append_duration(w.out, pairs->value.u);
        buf_append_u8(w.out, '"');
    }
    json_finish_line(&w);
}

static void format_text(struct buf *b, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    append_time(b);
    buf_printf(b, "  %-5s  %s", log_level_name(level), event);
    for (; pairs->name; pairs++) {
        buf_printf(b, "  %s=", pairs->name);
        append_text_value(b, &pairs->value);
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

void logger_failure(const struct logger_options *opt, enum log_level level, const char *sentence)
{
    const struct logger_options json = {.level = level,
                                        .json = true,
                                        .as_etcd = opt->as_etcd,
                                        .outputs = opt->outputs,
                                        .output_n = opt->output_n};
    struct logger l;
    if ((!opt->as_etcd && !opt->json) || logger_open(&l, &json, &(struct err){0}) != RC_OK)
        return;
    struct log_pair pairs[3] = {{"error", STR(sentence)}};
    if (strncmp(sentence, CLUSTER_MISMATCH, strlen(CLUSTER_MISMATCH)) == 0) {
        pairs[0].value = STR(CLUSTER_MISMATCH);
        pairs[1] = (struct log_pair){"why", STR(sentence)};
    }
    log_event(&l.log, level, "server.failed", pairs);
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
