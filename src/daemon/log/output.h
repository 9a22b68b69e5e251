/* output - one destination of the log: a file, a standard stream or the journal.
 *
 * At first, the caller writes each line itself. After log_output_start, the output's own thread
 * writes, rotates and reopens, so a blocked output stops neither the caller nor another output. */
#ifndef MOAT_DAEMON_LOG_OUTPUT_H
#define MOAT_DAEMON_LOG_OUTPUT_H

#include "daemon/log/format.h"
#include "daemon/log/rotate.h"

/* Size of the queue. The thread may hold as much again. Further lines are dropped. */
#define LOG_OUTPUT_QUEUE_BYTES_MAX (1u << 20)

struct log_output_options {
    int fd;           /* closed with the output, unless it is a standard stream */
    const char *path; /* NULL unless fd is a file; copied */
    bool is_journal;
    uint64_t rotate_bytes; /* 0: the file is never rotated */
    struct rotated keep;   /* its path is ignored */
    struct log_style style;
};

struct log_output;

struct log_output *log_output_open(const struct log_output_options *opt);
/* Start the output's threads. Returns 0 or an errno value. */
int log_output_start(struct log_output *o);
/* Write or queue a line. Returns true if the output had no unfinished work before this call. */
bool log_output_write(struct log_output *o, enum log_level level, struct slice line);
/* Open the file again by name, when the next line is written. */
void log_output_reopen(struct log_output *o);
/* Return the errno value of a reopening that has failed since the last call, or 0. */
int log_output_take_error(struct log_output *o);
/* Return the number of lines that did not fit in the queue, or could not be written. */
uint64_t log_output_dropped(const struct log_output *o);
/* Return true if the output has no unfinished work. May be called in a signal handler. */
bool log_output_is_idle(const struct log_output *o);
/* Wait until the output is idle, but not beyond this time of os_clock_now_ns. */
void log_output_wait(struct log_output *o, uint64_t until_ns);
/* Write the queued lines, and free the output. If the output is still blocked at until_ns, its
 * thread and its memory remain until the process exits. */
void log_output_close(struct log_output *o, uint64_t until_ns);

#endif
