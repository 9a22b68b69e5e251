/* write_times - the durations of the WAL's last writes, including their syncs. */
#ifndef MOAT_DB_WAL_WRITE_TIMES_H
#define MOAT_DB_WAL_WRITE_TIMES_H

#include "core/base/compare.h"

struct write_times {
    uint64_t ns[3]; /* newest first */
    uint64_t ended_ns;
};

static inline void write_times_add(struct write_times *t, uint64_t begun_ns, uint64_t ended_ns)
{
    *t = (struct write_times){{ended_ns - begun_ns, t->ns[0], t->ns[1]}, ended_ns};
}

/* The median ignores a single slow write. */
static inline uint64_t write_times_median(const struct write_times *t)
{
    return max_u64(min_u64(t->ns[0], t->ns[1]), min_u64(max_u64(t->ns[0], t->ns[1]), t->ns[2]));
}

#endif
