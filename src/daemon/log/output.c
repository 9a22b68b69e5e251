#include "daemon/log/output.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/env/env.h"
#include "core/os/journal.h"
#include "net/io/workers.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

struct log_output {
    /* Once the writer thread has started, only that thread uses these four fields. */
    struct log_output_options opt;
    char *path;
    struct rotate rotate;
    uint64_t unreported; /* dropped lines that have not been reported in the log yet */

    bool started;
    pthread_t thread;
    atomic_bool busy; /* the thread has unfinished work; changed only under the mutex */
    atomic_bool reopens;
    atomic_int reopen_error;
    _Atomic uint64_t dropped;

    pthread_mutex_t mutex; /* protects the fields below; never held during a write */
    pthread_cond_t changed;
    struct buf queue;  /* for each line: u8 level, u32 length, text */
    uint64_t overflow; /* number of lines dropped since the last line in `queue` */
    bool closing;
};

/* ---- Functions that run on the writer thread ---- */

static bool send_line(struct log_output *o, enum log_level level, struct slice line)
{
    if (o->opt.is_journal)
        return journal_send(o->opt.fd, level, line) || fd_write_all(STDERR_FILENO, line) == RC_OK;
    if (rotate_is_due(&o->rotate, line.n)) {
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        o->opt.fd = rotate_now(&o->rotate, o->opt.fd, now);
    }
    o->rotate.bytes += line.n;
    return fd_write_all(o->opt.fd, line) == RC_OK;
}

static void report_dropped(struct log_output *o)
{
    AUTO(buf_fini) struct buf line = {0};
    if (o->unreported == 0)
        return;
    const struct log_pair pairs[3] = {{"lines", U64(o->unreported)},
                                      {"why", STR("this log output was blocked, slow or failing")}};
    log_format(&line, o->opt.style, LOG_WARN, "server.log_lines_dropped", pairs);
    if (send_line(o, LOG_WARN, buf_slice(&line)))
        o->unreported = 0;
}

static void reopen_if_asked(struct log_output *o)
{
    if (!atomic_exchange(&o->reopens, false))
        return;
    int fd = rotate_open_file(o->path);
    if (fd < 0) {
        o->reopen_error = errno;
        return;
    }
    close(o->opt.fd);
    o->opt.fd = fd;
    rotate_begin(&o->rotate, fd);
}

static void write_line(struct log_output *o, enum log_level level, struct slice line)
{
    reopen_if_asked(o);
    report_dropped(o);
    if (!send_line(o, level, line)) {
        o->unreported++;
        o->dropped++;
    }
}

/* Write all queued lines. Call with the mutex held; it is released during the writes. */
static void write_queue(struct log_output *o)
{
    AUTO(buf_fini) struct buf batch = o->queue;
    uint64_t overflow = o->overflow;
    o->queue = (struct buf){0};
    o->overflow = 0;
    pthread_mutex_unlock(&o->mutex);
    reopen_if_asked(o);
    for (struct rd r = {.in = buf_slice(&batch)}; r.in.n > 0;) {
        enum log_level level = rd_u8(&r);
        write_line(o, level, rd_bytes(&r, rd_u32(&r)));
    }
    o->unreported += overflow;
    report_dropped(o);
    pthread_mutex_lock(&o->mutex);
}

static void *run(void *arg)
{
    struct log_output *o = arg;
    pthread_mutex_lock(&o->mutex);
    while (o->queue.n > 0 || !o->closing) {
        if (o->queue.n > 0 || o->reopens) {
            write_queue(o);
            continue;
        }
        o->busy = false;
        pthread_cond_broadcast(&o->changed);
        pthread_cond_wait(&o->changed, &o->mutex);
    }
    pthread_mutex_unlock(&o->mutex);
    rotate_stop(&o->rotate);
    pthread_mutex_lock(&o->mutex);
    o->busy = false;
    pthread_cond_broadcast(&o->changed);
    pthread_mutex_unlock(&o->mutex);
    return NULL;
}

/* ---- Functions that run on the logging thread ---- */

struct log_output *log_output_open(const struct log_output_options *opt)
{
    struct log_output *o = mem_alloc(sizeof(*o));
    *o = (struct log_output){.opt = *opt,
                             .path = opt->path ? mem_strdup(opt->path) : NULL,
                             .rotate = {.rotated = opt->keep, .bytes_max = opt->rotate_bytes},
                             .mutex = PTHREAD_MUTEX_INITIALIZER,
                             .changed = PTHREAD_COND_INITIALIZER};
    o->rotate.rotated.path = opt->rotate_bytes > 0 ? o->path : NULL;
    rotate_begin(&o->rotate, opt->fd);
    return o;
}

int log_output_start(struct log_output *o)
{
    int errnum = rotate_start(&o->rotate);
    if (errnum == 0)
        errnum = io_thread_start(&o->thread, run, o, "moat-log");
    o->started = errnum == 0;
    return errnum;
}

bool log_output_write(struct log_output *o, enum log_level level, struct slice line)
{
    if (!o->started) {
        write_line(o, level, line);
        return true;
    }
    pthread_mutex_lock(&o->mutex);
    bool was_busy = atomic_exchange(&o->busy, true);
    if (o->queue.n < LOG_OUTPUT_QUEUE_BYTES_MAX) {
        buf_append_u8(&o->queue, (uint8_t)level);
        buf_append_u32(&o->queue, (uint32_t)line.n);
        buf_append_slice(&o->queue, line);
    } else {
        o->overflow++;
        o->dropped++;
    }
    pthread_mutex_unlock(&o->mutex);
    pthread_cond_broadcast(&o->changed);
    return !was_busy;
}

void log_output_reopen(struct log_output *o)
{
    pthread_mutex_lock(&o->mutex);
    o->reopens = true;
    pthread_mutex_unlock(&o->mutex);
    pthread_cond_broadcast(&o->changed);
}

int log_output_take_error(struct log_output *o)
{
    return atomic_exchange(&o->reopen_error, 0);
}

uint64_t log_output_dropped(const struct log_output *o)
{
    return o->dropped;
}

bool log_output_is_idle(const struct log_output *o)
{
    return !o->busy;
}

void log_output_wait(struct log_output *o, uint64_t until_ns)
{
    const struct timespec until = {(time_t)(until_ns / NS_PER_S), (long)(until_ns % NS_PER_S)};
    int errnum = 0;
    pthread_mutex_lock(&o->mutex);
    while (o->busy && errnum == 0)
        errnum = pthread_cond_clockwait(&o->changed, &o->mutex, CLOCK_MONOTONIC, &until);
    pthread_mutex_unlock(&o->mutex);
}

void log_output_close(struct log_output *o, uint64_t until_ns)
{
    if (o->started) {
        pthread_mutex_lock(&o->mutex);
        o->closing = true;
        o->busy = true;
        pthread_cond_broadcast(&o->changed);
        pthread_mutex_unlock(&o->mutex);
        log_output_wait(o, until_ns);
        if (o->busy) {
            pthread_detach(o->thread);
            return;
        }
        pthread_join(o->thread, NULL);
    }
    rotate_stop(&o->rotate);
    if (o->opt.fd > STDERR_FILENO)
        close(o->opt.fd);
    free(o->path);
    free(o);
}
