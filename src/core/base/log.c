#include "core/base/log.h"

#include "core/base/cc.h"
#include "core/base/must.h"

void log_event(struct log *log, enum log_level level, const char *event,
               const struct log_pair *pairs)
{
    if (log && level >= log->level)
        log->write(log, level, event, pairs);
}

uint64_t log_sparse_count(struct log_sparse *s, uint64_t now_ns)
{
    uint64_t count = ++s->count;
    if (now_ns < s->next_ns)
        return 0;
    *s = (struct log_sparse){.next_ns = now_ns + LOG_SPARSE_NS};
    return count;
}

const char *log_level_name(enum log_level level)
{
    static const char *const names[] = {"debug", "info", "warn", "error", "panic", "fatal"};
    must(level < ARRAY_LEN(names));
    return names[level];
}
