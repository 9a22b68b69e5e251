/* log_limit - limits log lines that a client can cause as often as it likes.
 *
 * For each user and method the first line is written at once. Further ones are only counted, and
 * every LOG_LIMIT_NS one line with the same event name says how many "more" there were. */
#ifndef MOAT_CORE_ENV_LOG_LIMIT_H
#define MOAT_CORE_ENV_LOG_LIMIT_H

#include "core/base/buf.h"
#include "core/base/timers.h"
#include "core/env/env.h"

#define LOG_LIMIT_NS    (10ull * NS_PER_S)
#define LOG_LIMIT_KINDS 256u /* pairs of user and method; any others are counted together */

struct log_limit {
    struct env *env;
    const char *event;
    struct timer tick; /* runs while there are counts to report or pairs to forget */
    struct log_limit_kind {
        struct buf user;
        const char *method;
        uint64_t more; /* not reported yet */
    } kinds[LOG_LIMIT_KINDS];
    size_t n;
    uint64_t others;
};

void log_limit_init(struct log_limit *r, struct env *env, const char *event);
void log_limit_fini(struct log_limit *r); /* reports what is left */

/* Count one event. True: the caller writes the line. method must stay valid. */
bool log_limit_first(struct log_limit *r, struct slice user, const char *method);

#endif
