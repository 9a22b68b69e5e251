/* fault - fault injection: named points at which a test can make a call fail. */
#ifndef MOAT_CORE_ENV_FAULT_H
#define MOAT_CORE_ENV_FAULT_H

#include <stdbool.h>
#include <stddef.h>

struct faults {
    bool (*hit)(struct faults *f, const char *point);
};

static inline bool fault_hit(struct faults *f, const char *point)
{
    return f && f->hit(f, point);
}

#endif
