/* log_limit - rate limits for log lines that a client can trigger without limit.
 *
 * A log_window counts the events of one second. A log_bucket allows a burst and then a steady rate.
 * A log_limit counts the events of each user and method, and logs the totals from a timer. */
#ifndef MOAT_CORE_ENV_LOG_LIMIT_H
#define MOAT_CORE_ENV_LOG_LIMIT_H

#include "core/base/buf.h"
#include "core/base/timers.h"
#include "core/env/env.h"

#define LOG_WINDOW_NS NS_PER_S
#define LOG_LIMIT_NS  (10ull * NS_PER_S)
/* maximum (user, method) pairs that are counted separately; further pairs share one count */
#define LOG_LIMIT_KINDS 256u

struct log_window {
    uint64_t until_ns;
    uint64_t count;
    uint64_t previous; /* number of events in the most recent earlier second that had events */
};

/* Count an event. Returns the number of events so far in the current second of the clock. */
uint64_t log_window_add(struct log_window *w, uint64_t now_ns);
/* Count an event, for log lines that must be at least one second apart. Returns 0 if the caller
 * must not log now, and otherwise the number of events since the previous line. */
uint64_t log_window_due(struct log_window *w, uint64_t now_ns);

struct log_bucket {
    uint64_t full_ms; /* the time at which a whole burst is allowed again */
};

/* Return true if the caller may log a line: burst lines at once, then one line per every_ms. */
bool log_bucket_take(struct log_bucket *b, uint64_t now_ms, uint64_t every_ms, uint64_t burst);

struct log_limit {
    struct env *env;
    const char *event;
    /* The caller may set the next two fields after log_limit_init. */
    const char *method_field; /* the name of the field for the method; initially "method" */
    const char *action;       /* if not NULL, the value of the field "action" in each total */
    /* active while there are unlogged counts, or (user, method) pairs to remove */
    struct timer tick;
    struct log_limit_kind {
        struct buf user;
        const char *method;
        uint64_t more; /* the number of events that have not been reported yet */
    } kinds[LOG_LIMIT_KINDS];
    size_t n;
    uint64_t others;
};

void log_limit_init(struct log_limit *r, struct env *env, const char *event);
void log_limit_fini(struct log_limit *r); /* logs the counts that have not been reported yet */

/* Count an event. Returns true for the first event of this user and method, and the caller then
 * logs that event. Further events are only counted, and their number is logged every LOG_LIMIT_NS.
 * The string `method` must remain valid. */
bool log_limit_first(struct log_limit *r, struct slice user, const char *method);

#endif
